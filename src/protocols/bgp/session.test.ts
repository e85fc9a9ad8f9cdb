/** A session against a peer that follows a script. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { addressBytes, formatAddress } from "../ip/index.ts";
import { encodeBgpMessage, encodeNotification, notice } from "./message.ts";
import { shutdownData } from "./notice-text.ts";
import { decodeOpen, isNotice } from "./open-message.ts";
import { ip, peerOpen, talk } from "../../../test/support/bgp-talk.ts";
import { routeTo, sessionOptions } from "../../../test/support/bgp-session.ts";
import { encodeRoutes, type Route } from "./update-message.ts";

const route = (text: string, communities: number[] = []): Route => routeTo(text, { communities });
const web = route("203.0.113.5/32");

describe("a BGP session", () => {
  it("BGP-46, BGP-50, BGP-57, BGP-59: OPEN, KEEPALIVE, then routes, and afterwards only what changes", () => {
    const { session, step, said, connect, receive, pass } = talk();
    step({ kind: "routes", routes: [web, route("2001:db8:1::1/128")] });
    connect();
    assert.deepEqual(said(), ["open"]);
    receive(peerOpen(64513));
    assert.deepEqual(said(), ["keepalive"]);
    assert.equal(session.status().state, "open-confirm");
    receive(encodeBgpMessage("keepalive"));
    assert.deepEqual(said(), ["+203.0.113.5/32", "+2001:db8:1::1/128"]);
    step({ kind: "routes", routes: [web, route("2001:db8:1::1/128")] });
    assert.deepEqual(said(), []);
    step({ kind: "routes", routes: [route("203.0.113.5/32", [7]), route("203.0.113.6/32")] });
    assert.deepEqual(said(), ["+203.0.113.5/32", "+203.0.113.6/32", "-2001:db8:1::1/128"]);
    pass(10_000);
    assert.deepEqual(said(), ["keepalive"]);
  });

  it("BGP-121: a route with more communities than fit a message is withdrawn, and the status says so", () => {
    const { session, step, said, establish } = talk();
    step({ kind: "routes", routes: [web] });
    establish();
    said();
    const communities = Array.from({ length: 1013 }, (_, at) => at);
    step({ kind: "routes", routes: [route("203.0.113.5/32", communities)] });
    assert.deepEqual(said(), ["-203.0.113.5/32"]);
    assert.match(JSON.stringify(session.status()), /not sent: 1, as their communities do not fit/);
  });

  it("BGP-60: MP_REACH_NLRI is the first attribute", () => {
    const facts = {
      localAsn: 1,
      isInternal: false,
      hasLongAsn: true,
      nextHops: { 6: ip("2001:db8::1") },
    };
    const [update] = encodeRoutes([route("2001:db8:1::1/128", [7])], facts);
    assert.deepEqual([update?.[23], update?.[24]], [0x80, 14]);
  });

  it("BGP-47: a peer that falls silent is told so and given up after the hold time", () => {
    const { said, establish, pass, session, connects } = talk();
    establish();
    said();
    pass(29_000);
    assert.equal(session.status().state, "established");
    pass(1_500);
    assert.equal(said().at(-1), "notification 4/0");
    assert.match(session.status().lastError ?? "", /silent for 30 s/);
    assert.equal(connects(), 2);
  });

  it("BGP-56: without a hold time nothing is sent and nothing expires", () => {
    const { said, connect, receive, pass, session } = talk();
    connect();
    receive(peerOpen(64513, {}, 0), encodeBgpMessage("keepalive"));
    said();
    pass(3_600_000);
    assert.deepEqual(said(), []);
    assert.equal(session.status().state, "established");
  });

  it("BGP-53, BGP-81: another AS than expected is refused, and the user reads which", () => {
    for (const [peerAsn, asn, why] of [
      [64513, 64999, /has AS 64999, not 64513/],
      ["internal", 64513, /not an internal one/],
      ["external", 64512, /not an external one/],
    ] as const) {
      const { said, connect, receive, session } = talk({ peerAsn });
      connect();
      receive(peerOpen(asn));
      assert.deepEqual(said(), ["open", "notification 2/2"]);
      assert.match(session.status().lastError ?? "", why);
    }
    const { establish, session } = talk({ peerAsn: "external" });
    establish();
    assert.equal(session.status().state, "established");
  });

  it("BGP-45: a peer that ends each session at once makes no hot loop", () => {
    const { establish, step, pass, connects, timers } = talk();
    const waits: number[] = [];
    let nowMs = 0;
    for (let index = 0; index < 6; index++) {
      establish();
      step({ kind: "closed", why: "reset" });
      waits.push((timers.get("retry") ?? 0) - nowMs);
      nowMs = timers.get("retry") ?? 0;
      pass(waits.at(-1) ?? 0);
    }
    assert.deepEqual(waits, [1000, 2000, 3000, 3000, 3000, 3000]);
    assert.equal(connects(), 7);
  });

  it("BGP-51: offers less where the router refuses something, at once", () => {
    const { said, connect, receive, pass, logs, establish, session } = talk();
    connect();
    const ipv6 = new Uint8Array([1, 4, 0, 2, 0, 1]);
    receive(encodeNotification(notice(2, 7, ipv6)));
    assert.match(logs.join(), /trying again without IPv6/);
    pass(0);
    said();
    connect();
    receive(encodeNotification(notice(2, 4)));
    pass(0);
    establish({ families: [], asn: undefined });
    assert.equal(session.status().state, "established");
  });

  it("says why there is no session, in words", () => {
    const endings: [string, RegExp, (one: ReturnType<typeof talk>) => void][] = [
      ["timeout", /no answer.*a password is set/, ({ pass }) => pass(10_000)],
      [
        "closed before OPEN",
        /knows no neighbour 192\.0\.2\.10/,
        ({ connect, step }) => {
          connect();
          step({ kind: "closed", why: "reset" });
        },
      ],
      [
        "silence after OPEN",
        /ttl-security/,
        ({ connect, receive, pass }) => {
          connect();
          receive(peerOpen(64513));
          pass(10_000);
        },
      ],
      [
        "wrong AS",
        /does not expect AS 64512/,
        ({ connect, receive }) => {
          connect();
          receive(encodeNotification(notice(2, 2)));
        },
      ],
      [
        "hold time",
        /refuses a hold time of 9 s/,
        ({ connect, receive }) => {
          connect();
          receive(encodeNotification(notice(2, 6, new Uint8Array([0, 9]))));
        },
      ],
      [
        "shutdown",
        /switched off at 192\.0\.2\.1: "fibre work until 18h"/,
        ({ establish, receive }) => {
          establish();
          receive(encodeNotification(notice(6, 2, shutdownData("fibre work until 18h"))));
        },
      ],
      [
        "limit",
        /takes at most 3 prefixes, and 1 were sent/,
        ({ step, establish, receive }) => {
          step({ kind: "routes", routes: [web] });
          establish();
          receive(encodeNotification(notice(6, 1, new Uint8Array([0, 1, 1, 0, 0, 0, 3]))));
        },
      ],
      [
        "collision",
        /still has an earlier session with this node/,
        ({ connect, receive }) => {
          connect();
          receive(peerOpen(64513), encodeNotification(notice(6, 7)));
        },
      ],
    ];
    for (const [name, why, happen] of endings) {
      const one = talk({ hasPassword: true });
      happen(one);
      assert.match(one.session.status().lastError ?? "", why, name);
    }
  });

  it("collects changes while the peer does not read, and gives it up in the end", () => {
    const { establish, step, said, pass, session, receive } = talk();
    establish();
    said();
    step({ kind: "writable", isWritable: false });
    for (let index = 0; index < 100; index++) {
      step({ kind: "routes", routes: [route(`203.0.113.${index}/32`)] });
    }
    assert.deepEqual(said(), []);
    step({ kind: "writable", isWritable: true });
    assert.deepEqual(said(), ["+203.0.113.99/32"]);
    step({ kind: "writable", isWritable: false });
    for (let seconds = 0; seconds < 480; seconds += 20) {
      receive(encodeBgpMessage("keepalive"));
      pass(20_000);
    }
    assert.match(session.status().lastError ?? "", /has read nothing for minutes/);
  });

  it("BGP-58: shows which prefixes the router took, where it sends them back; sends all again when asked", () => {
    const { establish, step, receive, session, said } = talk();
    step({ kind: "routes", routes: [web, route("203.0.113.6/32")] });
    establish();
    said();
    const nextHops = { 4: ip("192.0.2.1") };
    const facts = { localAsn: 64513, isInternal: false, hasLongAsn: true, nextHops };
    receive(...encodeRoutes([web, route("198.51.100.0/24")], facts));
    assert.equal(session.status().prefixesTaken, 1);
    receive(encodeBgpMessage("routeRefresh", new Uint8Array([0, 1, 0, 1])));
    assert.deepEqual(said(), ["+203.0.113.5/32 +203.0.113.6/32"]);
  });

  it("BGP-72: IPv6 routes go only to a router that reads them", () => {
    const { establish, step, said, session } = talk();
    step({ kind: "routes", routes: [web, route("2001:db8:1::1/128")] });
    establish({ families: [4] });
    assert.deepEqual(said().slice(2), ["+203.0.113.5/32"]);
    assert.deepEqual([session.status().prefixesWanted, session.status().prefixesSent], [2, 1]);
  });

  it("BGP-73: IPv6 routes have the node's IPv6 address as next hop, or are left out with one warning", () => {
    const { establish, step, said, logs, receive } = talk();
    step({ kind: "routes", routes: [web, route("2001:db8:1::1/128")] });
    establish();
    assert.deepEqual(said().slice(2), ["+203.0.113.5/32", "+2001:db8:1::1/128"]);
    for (let session = 0; session < 2; session++) {
      step({ kind: "closed", why: "reset" });
      step({ kind: "timer", name: "retry" });
      step({ kind: "connected", local: { address: ip("192.0.2.10"), others: [] } });
      receive(peerOpen(64513), encodeBgpMessage("keepalive"));
      assert.deepEqual(said().slice(2), ["+203.0.113.5/32"]);
    }
    const warnings = logs.filter((text) => text.includes("IPv6 routes are left out"));
    assert.equal(warnings.length, 1);
  });

  it("BGP-43: a peer that takes the connection and says nothing is given up after 10 s", () => {
    const { connect, pass, said, session, connects } = talk();
    pass(6000);
    connect();
    pass(3999);
    assert.equal(session.status().state, "open-sent");
    pass(1);
    assert.notEqual(session.status().state, "open-sent");
    assert.match(session.status().lastError ?? "", /192\.0\.2\.1/);
    assert.equal(said()[0], "open");
    pass(120_000);
    assert.ok(connects() > 1);
  });

  it("BGP-35: has a router ID without an IPv4 address too, and a lower one for a router that refuses it", () => {
    const idOf = (open: Uint8Array): string => {
      const read = decodeOpen(open.subarray(19));
      assert.ok(!isNotice(read));
      return formatAddress(read.routerId);
    };
    for (const [nodeName, id, lower] of [
      ["node-1", "95.28.242.19", "95.28.242.19"],
      ["worker-a", "84.33.83.87", "84.33.83.87"],
      ["metallb-control-plane", "226.34.33.204", "2.34.33.204"],
    ] as const) {
      const { session } = talk({ nodeName });
      const offered = (): string => {
        const local = { address: ip("2001:db8::a"), others: [] };
        const open = session
          .step({ kind: "connected", local }, 0)
          .find((command) => command.kind === "send");
        return idOf(open?.bytes ?? new Uint8Array());
      };
      assert.equal(offered(), id);
      if (lower === id) continue;
      session.step({ kind: "received", bytes: encodeNotification(notice(2, 3)) }, 0);
      session.step({ kind: "timer", name: "retry" }, 0);
      assert.equal(offered(), lower);
    }
    const { connect, session } = talk({ routerId: ip("10.0.0.7") });
    connect();
    assert.equal(session.status().state, "open-sent");
  });

  it("BGP-76: with graceful restart the OPEN says so until there was a session, and all routes end with a mark", () => {
    const { connect, establish, offered, said, step } = talk({ restartSeconds: 120 });
    step({ kind: "routes", routes: [web] });
    const flags = [connect, establish].map((attempt) => {
      attempt();
      step({ kind: "closed", why: "reset" });
      step({ kind: "timer", name: "retry" });
      return offered().capabilities.gracefulRestart?.isRestarted;
    });
    establish();
    assert.deepEqual(
      [...flags, offered().capabilities.gracefulRestart?.isRestarted],
      [true, true, false],
    );
    assert.deepEqual(said().slice(-3), ["+203.0.113.5/32", "end of RIB", "end of RIB"]);
    step({ kind: "stop", notice: undefined });
    assert.deepEqual(said(), []);
  });

  it("BGP-59: End-of-RIB goes out for every agreed family, with graceful restart only", () => {
    const gracefulRestart = {
      isRestarted: false,
      isKeptAfterNotification: false,
      seconds: 120,
      families: [],
    };
    for (const [ours, theirs, marks] of [
      [{ restartSeconds: 120, families: [4] }, {}, 2],
      [{ restartSeconds: 120 }, { families: [6] }, 1],
      [{ restartSeconds: 120 }, { families: [] }, 1],
      [{}, { gracefulRestart }, 0],
      [{}, {}, 0],
    ] as const) {
      const { establish, said, step } = talk(ours);
      step({ kind: "routes", routes: [] });
      establish(theirs);
      assert.equal(said().filter((message) => message === "end of RIB").length, marks);
    }
  });

  it("BGP-73: routes follow the addresses of the interface, in the same session", () => {
    const { establish, step, said, lastUpdate } = talk();
    step({ kind: "routes", routes: [web, route("2001:db8:1::1/128")] });
    establish();
    said();
    const after = (...others: string[]): string[] => {
      step({ kind: "addresses", others: others.map(ip) });
      return said();
    };
    assert.deepEqual(after("2001:db8::a", "2001:db8::b"), []);
    assert.deepEqual(after("2001:db8::b"), ["+2001:db8:1::1/128"]);
    assert.ok(Buffer.from(lastUpdate()).includes(addressBytes(ip("2001:db8::b"))));
    assert.deepEqual(after(), ["-2001:db8:1::1/128"]);
    assert.deepEqual(after("2001:db8::c"), ["+2001:db8:1::1/128"]);
  });

  it("BGP-20: takes another keepalive time and other families while it runs", () => {
    const { establish, step, said, pass } = talk({ families: [4] });
    step({ kind: "routes", routes: [web, route("2001:db8:1::1/128")] });
    establish();
    said();
    step({ kind: "settings", settings: { ...sessionOptions, keepaliveSeconds: 2 } });
    pass(2000);
    assert.deepEqual(said(), ["+2001:db8:1::1/128", "keepalive", "keepalive"]);
    step({ kind: "settings", settings: { ...sessionOptions, families: [4] } });
    assert.deepEqual(said(), ["-2001:db8:1::1/128", "keepalive"]);
  });

  it("BGP-53: capability 65 of another length than 4 is refused, and a router with EVPN alone gets no IPv4 route", () => {
    const answerTo = (...capability: number[]): string[] => {
      const { connect, receive, said, step } = talk();
      const head = [4, 0xfc, 0x01, 0, 30, 10, 0, 0, 1, capability.length + 2, 2, capability.length];
      step({ kind: "routes", routes: [web] });
      connect();
      receive(encodeBgpMessage("open", new Uint8Array([...head, ...capability])));
      receive(encodeBgpMessage("keepalive"));
      return said().slice(1);
    };
    assert.deepEqual(answerTo(65, 2, 0xfc, 1), ["notification 2/0"]);
    assert.deepEqual(answerTo(65, 6, 0, 0, 0xfc, 1, 0, 0), ["notification 2/0"]);
    assert.deepEqual(answerTo(65, 4, 0, 0, 0xfc, 1), ["keepalive", "+203.0.113.5/32"]);
    assert.deepEqual(answerTo(1, 4, 0, 25, 0, 70), ["keepalive"]);
  });

  it("BGP-76: a router that has restarted gets the mark a moment after the routes", () => {
    const { connect, receive, said, step } = talk({ restartSeconds: 120 });
    step({ kind: "routes", routes: [web] });
    connect();
    const restart = { isRestarted: true, isKeptAfterNotification: false, seconds: 120 };
    const gracefulRestart = { ...restart, families: [] };
    receive(peerOpen(64513, { gracefulRestart }), encodeBgpMessage("keepalive"));
    step({ kind: "routes", routes: [web] });
    assert.equal(said().at(-1), "+203.0.113.5/32");
    step({ kind: "timer", name: "end-of-rib" });
    assert.deepEqual(said(), ["end of RIB", "end of RIB"]);
  });

  it("BGP-49: a peer that is removed is told so, and nothing follows", () => {
    const { establish, step, said, timers } = talk();
    establish();
    said();
    step({ kind: "stop", notice: notice(6, 3) });
    assert.deepEqual(said(), ["notification 6/3"]);
    assert.equal(timers.size, 0);
  });
});
