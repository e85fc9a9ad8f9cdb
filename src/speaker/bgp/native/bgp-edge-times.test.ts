/** The speaker's own BGP with played routers: its timers, status, metrics, events and BFD. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { ip } from "../../../../test/support/bgp-talk.ts";
import { loggedLines } from "../../../../test/support/logged-lines.ts";
import {
  announcementTo,
  linkWith,
  PlayedRouters,
  torPeer,
  unnumberedPeer,
} from "../../../../test/support/played-routers.ts";
import { throughTwoFaults } from "../../../../test/support/two-faults.ts";
import { SessionEvents } from "../../peering/session-events.ts";
import type { Peer } from "../../../model/config/index.ts";
import type { EventNote } from "../../../model/kube/index.ts";
import { Metrics } from "../../../platform/metrics/index.ts";
import type { InterfacePlan, NetworkInterface } from "../../../protocols/layer2/index.ts";
import type { SpeakerChange } from "../../core/speaker-observer.ts";
import { type BfdTask, SharedCounts } from "../bfd/bfd-messages.ts";
import { bgpMetrics } from "../metrics.ts";
import { BgpEdge } from "./bgp-edge.ts";
import { SharedSessions } from "./shared-sessions.ts";

const web = "203.0.113.5/32";
const dns = "203.0.113.6/32";
const eth0 = linkWith("eth0", ["192.0.2.10"], { subnets: ["192.0.2.0/24"] });
const eth1 = linkWith("eth1", ["198.51.100.10"]);
const bfdProfiles = new Map([["fast", { name: "fast", echoMode: false, passiveMode: false }]]);
const graceful = { gracefulRestart: true };

function edgeOf(context: TestContext) {
  const routers = new PlayedRouters(context);
  const { clock } = routers;
  const log = loggedLines();
  const metrics = new Metrics();
  const notes: EventNote[] = [];
  const edge = new BgpEdge({
    nodeName: "n1",
    logger: log.logger,
    metrics: metrics.add(bgpMetrics),
    reporter: { report: (note) => void notes.push(note as EventNote) },
  });
  const tell = async (change: object): Promise<void> => {
    edge.on(change as SpeakerChange);
    await clock.pass();
    await clock.pass();
  };
  const setPeers = (...peers: Peer[]) => tell({ kind: "peers", peers, bfdProfiles });
  const setLinks = (...all: NetworkInterface[]) =>
    tell({ kind: "interfaces", plan: { all } as unknown as InterfacePlan });
  /** A session that has one route, after the first pass. */
  const establish = async (more: Partial<Peer> = {}): Promise<void> => {
    await setLinks(eth0);
    edge.announce("shop/web", announcementTo("tor", web));
    await tell({ kind: "passed-all" });
    await setPeers(torPeer(more));
  };
  const addEarlierNode = () =>
    tell({ kind: "node", name: "n0", node: { metadata: { name: "n0" } } });
  const series = (): string[] => {
    edge.showMetrics();
    return metrics.expose().text.match(/(?<=^metallb_).*/gm) ?? [];
  };
  const lastError = () => edge.status()["tor"]?.lastError;
  const parts = { routers, clock, log, notes, edge, metrics };
  return { ...parts, tell, setPeers, setLinks, establish, addEarlierNode, series, lastError };
}

describe("what the speaker shows of its sessions", { timeout: 60_000 }, () => {
  it("a session has its state, age, routes and the router's capabilities", async (context) => {
    const { edge, clock, establish, routers } = edgeOf(context);
    await clock.pass(1000);
    await establish({ group: "rack" });
    await clock.pass(2999);
    assert.deepEqual(JSON.parse(JSON.stringify(edge.sessions())), {
      tor: {
        peer: "192.0.2.1:179",
        state: "established",
        prefixesWanted: 1,
        prefixesSent: 1,
        prefixesTaken: 0,
        holdSeconds: 0,
        forSeconds: 2,
        offers: ["IPv4", "IPv6"],
        group: "rack",
        sent: [web],
        taken: [],
      },
    });
    assert.deepEqual([edge.peersDown(), routers.last.hasNoDelay], [[], true]);
  });

  it("BGP-101, BGP-105: its metrics count each kind of message, and vanish with the peer", async (context) => {
    const { establish, series, setPeers, metrics } = edgeOf(context);
    await establish();
    const peer = 'peer="192.0.2.1:179"';
    const counts = {
      opens_sent: 1,
      opens_received: 1,
      notifications_sent: 0,
      updates_total_received: 0,
      keepalives_sent: 1,
      keepalives_received: 1,
      route_refresh_sent: 0,
      total_sent: 3,
      total_received: 2,
    };
    const gauges = [
      "session_up",
      "updates_total",
      "announced_prefixes_total",
      "pending_prefixes_total",
    ];
    assert.deepEqual(series(), [
      ...gauges.map((name) => `bgp_${name}{${peer}} 1`),
      ...Object.entries(counts).map(
        ([name, count]) => `bgp_${name}{${peer},vrf="default"} ${count}`,
      ),
    ]);
    await setPeers();
    assert.deepEqual(series(), []);
    for (const { name, help } of metrics.describe()) assert.match(help, /\w \w/, name);
  });

  it("BGP-90: a session that is cut causes a warning, and its return an event", async (context) => {
    const { establish, routers, clock, notes, edge, series, log } = edgeOf(context);
    await establish();
    routers.failure = "silent";
    routers.last.emit("error", Object.assign(new Error("read failed"), { code: "ECONNRESET" }));
    routers.last.destroy();
    assert.deepEqual([edge.peersDown(), series()[0]?.at(-1)], [["tor"], "0"]);
    assert.equal(log.lines.at(-1)?.["error"], "192.0.2.1:179 closed the session (reset)");
    routers.failure = undefined;
    await clock.pass(10_000);
    assert.deepEqual(
      notes.map(({ object, type, reason, message }) => [
        object.name,
        type,
        reason,
        message.split(": ").at(-1),
      ]),
      [
        ["n1", "Warning", "BGPSessionDown", "192.0.2.1:179 closed the session (reset)"],
        ["n1", "Normal", "BGPSessionUp", "the session is up again"],
      ],
    );
    routers.last.destroy();
    assert.match(notes.at(-1)!.message, /\(connection closed\)$/);
  });

  const from = "; this node connects from 192.0.2.10";
  const also = " and also has 198.51.100.10 (eth1)";
  const failures: [PlayedRouters["failure"], NetworkInterface[], Partial<Peer>, string][] = [
    ["ECONNREFUSED", [eth0], { ttlSecurityHops: 1 }, "nothing listens on its port"],
    ["ECONNREFUSED", [eth0, eth1], {}, `nothing listens on its port${from}${also}`],
    ["ETIMEDOUT", [eth0, eth1], {}, `no answer${from}${also}`],
    ["EHOSTUNREACH", [eth0], {}, `no machine answers for its address${from}`],
    [
      "ENETUNREACH",
      [],
      { ttlSecurityHops: 1 },
      `there is no route to it${from}; ttl-security is set, which the router needs too`,
    ],
    [
      "EACCES",
      [],
      { password: "x " },
      `connect: EACCES${from}; a password is set, which must be the same there (here it has white space at an end)`,
    ],
    [undefined, [], { source: { interface: "eth9" } }, "this node has no IPv4 address on eth9"],
  ];
  for (const [failure, links, more, why] of failures) {
    it(`BGP-90: an attempt that fails says: ${why}`, async (context) => {
      const { edge, routers, setLinks, setPeers, lastError } = edgeOf(context);
      routers.failure = failure;
      await setLinks(...links);
      await setPeers(torPeer(more));
      assert.equal(lastError(), `192.0.2.1:179: ${why}`);
      assert.equal(
        edge.status()["tor"]?.lastFailure,
        failure === "ECONNREFUSED" ? "refused" : "other",
      );
    });
  }

  it("an unnumbered peer is named by its interface", async (context) => {
    const { setPeers, lastError } = edgeOf(context);
    await setPeers(unnumberedPeer("absent9"));
    assert.equal(lastError(), "absent9:179: this node has no interface absent9");
  });

  it("BGP-10: peers with one router are named in a warning", async (context) => {
    const { setPeers, log } = edgeOf(context);
    await setPeers(torPeer(), torPeer({ name: "again" }), torPeer({ name: "other", port: 1179 }));
    const msg = "BGPPeers tor, again name one router: they share the session of tor";
    assert.deepEqual(
      log.lines.filter(({ op }) => op === "setPeers"),
      [{ level: "warn", op: "setPeers", peer: "tor", msg }],
    );
  });
});

describe("when routes are sent", { timeout: 60_000 }, () => {
  it("BGP-50, BGP-76: the first pass gathers for 50 ms, and counts as over after a minute", async (context) => {
    const { edge, clock, routers, setPeers } = edgeOf(context);
    await setPeers(torPeer(graceful));
    edge.announce("shop/web", announcementTo("tor", web));
    await clock.pass(49);
    assert.deepEqual(routers.last.heard, ["open"]);
    await clock.pass(59_950);
    assert.deepEqual(routers.last.heard, ["open", `+${web}`]);
    await clock.pass(1);
    assert.deepEqual(routers.last.heard.slice(2), ["end of RIB", "end of RIB"]);
    assert.equal(routers.last.packets.length, 4, "the messages of one step share a packet");
  });

  it("BGP-50: changes that keep coming do not put the first message off", async (context) => {
    const { edge, clock, routers, setPeers } = edgeOf(context);
    await setPeers(torPeer());
    for (const last of [1, 2, 3, 4, 5]) {
      edge.announce(`shop/s${last}`, announcementTo("tor", `203.0.113.${last}/32`));
      await clock.pass(10);
    }
    assert.equal(routers.last.heard.join().match(/203/g)?.length, 5);
  });

  it("BGP-50: 2000 changes are sent without waiting for more", async (context) => {
    const { edge, establish } = edgeOf(context);
    await establish();
    const sentAfter = (at: number) => {
      edge.announce(`shop/s${at}`, announcementTo("tor", `198.18.${at >> 8}.${at & 255}/32`));
      return edge.status()["tor"]?.prefixesSent;
    };
    const sent = Array.from({ length: 2001 }, (_, at) => sentAfter(at));
    assert.deepEqual(sent.slice(1998), [1, 2001, 2001]);
    edge.close();
  });

  it("BGP-20: after a renaming the router keeps its routes for a minute at most", async (context) => {
    const { clock, establish, routers, setPeers } = edgeOf(context);
    await establish();
    await setPeers(torPeer({ name: "rack" }));
    await clock.pass(30_000);
    await setPeers(torPeer({ name: "row" }));
    await clock.pass(29_999);
    assert.deepEqual(routers.last.heard, ["open", `+${web}`]);
    await clock.pass(1);
    assert.deepEqual([routers.last.heard.at(-1), clock.pendingMs], [`-${web}`, []]);
  });

  it("BGP-20: a later renaming has a whole minute, whatever earlier ones had left", async (context) => {
    const { edge, clock, establish, routers, setPeers, tell } = edgeOf(context);
    await establish();
    for (const name of ["rack", "row"]) await setPeers(torPeer({ name }));
    edge.announce("shop/web", announcementTo("row", web));
    await tell({ kind: "passed-all" });
    await clock.pass(30_000);
    await setPeers(torPeer());
    await clock.pass(59_999);
    assert.deepEqual(routers.last.heard, ["open", `+${web}`]);
  });

  it("BGP-50: changes wait while the router does not read", async (context) => {
    const { edge, clock, establish, routers } = edgeOf(context);
    await establish();
    routers.last.writableNeedDrain = true;
    edge.announce("shop/dns", announcementTo("tor", dns));
    await clock.pass();
    edge.withdraw("shop/web");
    await clock.pass();
    assert.equal(routers.last.heard.at(-1), `+${dns}`);
    routers.last.writableNeedDrain = false;
    routers.last.emit("drain");
    assert.equal(routers.last.heard.at(-1), `-${web}`);
  });

  it("BGP-78: the speaker waits before its end only if a router has routes to move", async (context) => {
    const { edge, clock, establish, setPeers } = edgeOf(context);
    await setPeers(torPeer());
    assert.equal((await clock.timed(edge.leave(false, 700), 1000))[1], 0);
    await establish();
    assert.equal((await clock.timed(edge.leave(false, 700), 1000))[1], 700);
  });

  it("BGP-78: at its end it says why, and leaves no timer, session or attempt", async (context) => {
    const { edge, clock, routers, setPeers } = edgeOf(context);
    await setPeers(torPeer());
    routers.failure = "silent";
    await setPeers(torPeer(), torPeer({ name: "other", port: 1179 }));
    edge.close();
    await clock.pass();
    assert.match(String(routers.connections[0]?.packets.at(-1)), /the speaker of this node stops$/);
    assert.deepEqual(
      [routers.connections.map(({ isClosed }) => isClosed), clock.pendingMs, edge.status()],
      [[true, true], [], {}],
    );
  });
});

describe("edits of a peer and of the node's addresses", { timeout: 60_000 }, () => {
  it("BGP-125: a reset waits for the node's turn, which later edits of selectors do not put off", async (context) => {
    const { clock, establish, routers, setPeers, addEarlierNode, log } = edgeOf(context);
    await establish();
    await addEarlierNode();
    await setPeers(torPeer({ holdTimeSeconds: 9 }));
    const msg = "the edit of BGPPeer tor needs a new session: nodes take turns, this one in 8 s";
    assert.deepEqual(log.lines.at(-1), {
      level: "info",
      op: "setPeers",
      peer: "192.0.2.1:179",
      msg,
    });
    await clock.pass(7999);
    await setPeers(torPeer({ holdTimeSeconds: 9, nodeSelectors: [[], []] }));
    assert.equal(routers.connections.length, 1);
    await clock.pass(1);
    await clock.pass(20_000);
    assert.deepEqual(
      routers.connections.map(({ heard }) => heard),
      [
        ["open", `+${web}`, "notification 6/6"],
        ["open", `+${web}`],
      ],
    );
  });

  it("BGP-125: each reset waits for the earlier nodes that exist then", async (context) => {
    const { clock, establish, routers, setPeers, tell } = edgeOf(context);
    const setNode = (name: string, exists: boolean) =>
      tell({ kind: "node", name, node: exists ? { metadata: { name } } : undefined });
    await establish();
    for (const name of ["n", "n0", "n1", "n10"]) await setNode(name, true);
    for (const [holdTimeSeconds, turnMs] of [
      [9, 16_000],
      [12, 8000],
    ] as const) {
      const last = routers.last;
      await setPeers(torPeer({ holdTimeSeconds }));
      await clock.pass(turnMs - 1);
      assert.equal(last.isClosed, false);
      await clock.pass(2);
      assert.equal(last.heard.at(-1), "notification 6/6");
      await clock.pass(20_000);
      await setNode("n0", false);
    }
  });

  it("BGP-125: a peer that is deleted before its turn is not connected again", async (context) => {
    const { clock, establish, routers, setPeers, addEarlierNode } = edgeOf(context);
    await establish();
    await addEarlierNode();
    await setPeers(torPeer({ holdTimeSeconds: 9 }));
    await setPeers();
    assert.deepEqual([routers.connections.length, clock.pendingMs], [1, []]);
  });

  for (const edit of [{ ...graceful, port: 1179 }, { gracefulRestart: false }]) {
    it(`BGP-125: a router with graceful restart is told of the edit ${JSON.stringify(edit)}`, async (context) => {
      const { establish, routers, setPeers } = edgeOf(context);
      await establish(graceful);
      await setPeers(torPeer(edit));
      assert.equal(routers.connections[0]?.heard.at(-1), "notification 6/6");
    });
  }

  it("BGP-124: a session ends 3 s after its address was replaced, but not if that comes back", async (context) => {
    const { clock, establish, setLinks, lastError } = edgeOf(context);
    const renumbered = linkWith("eth0", ["192.0.2.11"]);
    await establish();
    await setLinks(renumbered);
    await clock.pass(2000);
    await setLinks(eth0);
    await setLinks(renumbered);
    await clock.pass(2999);
    assert.equal(lastError(), undefined);
    const seen: unknown[] = [];
    setTimeout(() => seen.push(lastError()), 1);
    await clock.pass(1);
    assert.deepEqual(seen, ["this node has lost the address of the session"]);
  });

  for (const [name, more, link] of [
    ["no other address could replace it", {}, eth1],
    [
      "the peer names that address",
      { sourceAddress: ip("192.0.2.10") },
      linkWith("eth0", ["192.0.2.11"]),
    ],
  ] as const) {
    it(`BGP-124: a session outlives its address if ${name}`, async (context) => {
      const { clock, establish, setLinks, notes } = edgeOf(context);
      await establish(more);
      await setLinks(link);
      await clock.pass(10_000);
      assert.deepEqual(notes, []);
    });
  }

  it("BGP-73: IPv6 routes follow when the interface gets an address for their next hop", async (context) => {
    const { edge, establish, setLinks } = edgeOf(context);
    await establish({ dualStackAddressFamily: true });
    edge.announce("shop/six", announcementTo("tor", "2001:db8:f::5/128"));
    await setLinks(eth0);
    assert.equal(edge.status()["tor"]?.prefixesSent, 1);
    await setLinks(linkWith("eth0", ["192.0.2.10", "2001:db8::a"]));
    assert.equal(edge.status()["tor"]?.prefixesSent, 2);
  });

  it("BGP-123: the kernel probes for twice the hold time, and at least 15 minutes", async (context) => {
    const { routers, setPeers } = edgeOf(context);
    await setPeers(torPeer(), torPeer({ name: "slow", port: 1179, holdTimeSeconds: 600 }));
    assert.deepEqual(
      routers.connections.map(({ options }) => options.get("6/18")?.readInt32LE()),
      [900_000, 1_200_000],
    );
  });
});

describe("BGP with BFD", { timeout: 60_000 }, () => {
  const up = { state: "up", diagnostic: 0, isFailure: false, detectionMs: 900 };
  const id = "192.0.2.1 from 192.0.2.10";

  it("BFD-7, BFD-16: BFD runs from the address of the first attempt, and its failure ends the session", async (context) => {
    const { edge, establish, routers } = edgeOf(context);
    await establish({ bfdProfile: "fast" });
    const [worker] = routers.workers;
    assert.deepEqual(
      worker?.orders.map((order) => (order as { tasks: BfdTask[] }).tasks[0]?.id),
      [id],
    );
    worker.emit("message", { id, ...up });
    worker.emit("message", { id, ...up, state: "down", diagnostic: 1, isFailure: true });
    const { bfd, bfdProblem } = edge.status()["tor"]!;
    assert.deepEqual(
      [routers.last.heard.at(-1), bfd, bfdProblem],
      ["notification 6/10", "down", "BFD went down: no packet for 900 ms"],
    );
  });

  it("its metrics have the counts of the thread", async (context) => {
    const { establish, routers, series, setPeers } = edgeOf(context);
    await establish({ bfdProfile: "fast" });
    const counts = new SharedCounts();
    new Float64Array(counts.memory).set([2, 3, 4, 5, 6, 7]);
    const shown = () => series().filter((line) => line.startsWith("bfd_"));
    const labels = '{peer="192.0.2.1",vrf="default"}';
    assert.equal(shown()[0], `bfd_session_up${labels} 0`);
    routers.workers[0]?.emit("message", { id, counts: counts.memory });
    routers.workers[0]?.emit("message", { id, ...up });
    const names = [
      "session_up",
      "control_packet_input",
      "control_packet_output",
      "echo_packet_input",
    ];
    names.push("echo_packet_output", "session_up_events", "session_down_events");
    assert.deepEqual(
      shown(),
      names.map((name, at) => `bfd_${name}${labels} ${at + 1}`),
    );
    await setPeers();
    assert.deepEqual(shown(), []);
  });

  it("BFD-17: BFD ends after the socket of BGP, which a router can hold for a second", async (context) => {
    const { edge, clock, establish, routers } = edgeOf(context);
    await establish({ bfdProfile: "fast" });
    routers.last.writableNeedDrain = true;
    edge.close();
    await clock.pass(999);
    assert.equal(routers.workers[0]?.orders.length, 1);
    await clock.pass(1);
    assert.deepEqual(routers.workers[0]?.orders.at(-1), { stop: true });
  });
});

describe("sessions that fail twice", { timeout: 60_000 }, () => {
  it("BGP-124: each ends 3 s after its address was replaced, while other interfaces come and go", async (context) => {
    await throughTwoFaults<number>(
      context,
      async (own) => {
        const { clock, establish, setLinks, notes } = edgeOf(own);
        let link = eth0;
        await establish();
        return {
          pass: (ms) => clock.pass(ms),
          begin: () => setLinks((link = linkWith("eth0", ["192.0.2.100"]))),
          end: () => [notes.splice(0), setLinks((link = eth0))][1],
          change: (step) => setLinks(link, linkWith(`veth${step}`, [])),
          observe: () => notes.filter(({ type }) => type === "Warning").length,
        };
      },
      {
        stepMs: 500,
        phaseMs: 3000,
        during: [
          [0, 0],
          [3000, 1],
        ],
        after: [[0, 0]],
      },
    );
  });

  it("BGP-124, BGP-21: each of several follows the node's addresses, and ends with its peer", async (context) => {
    const { clock, routers, setLinks, setPeers, tell, notes } = edgeOf(context);
    await setLinks(eth0);
    await tell({ kind: "passed-all" });
    const peers = ["1", "12", "120"].map((last) =>
      torPeer({ name: `tor${last}`, address: ip(`192.0.2.${last}`) }),
    );
    await setPeers(...peers);
    await setLinks(linkWith("eth0", ["192.0.2.11"]));
    await clock.pass(3000);
    assert.equal(notes.filter(({ type }) => type === "Warning").length, 3);
    await setLinks(eth0);
    await clock.pass(20_000);
    await setPeers(peers[1]!);
    const ends = routers.connections.slice(3).map(({ heard }) => heard.at(-1));
    assert.deepEqual(ends.toSorted(), ["notification 6/3", "notification 6/3", "open"]);
  });

  it("the next one outlives the late end of the socket before it", async (context) => {
    const { edge, clock, routers, establish, setLinks } = edgeOf(context);
    await establish();
    const first = Object.assign(routers.last, { writableNeedDrain: true });
    await setLinks(linkWith("eth0", ["192.0.2.11"]));
    await clock.pass(3000);
    await setLinks(eth0);
    await clock.pass(20_000);
    first.emit("close");
    await clock.pass();
    assert.deepEqual([routers.connections.length, edge.peersDown()], [2, []]);
  });

  it("BGP-90: get a further warning every ten minutes, and a return only after a warning", () => {
    const events = new SessionEvents("n1");
    const flap = (nowMs: number): string =>
      ["reset", undefined].map((error) => events.noteFor("tor", error, nowMs)?.type ?? "-").join();
    const flaps = [0, 0, 0, 0, 0, 0, 599_999, 600_000, 600_001].map(flap);
    assert.deepEqual(flaps.slice(4), ["Warning,Normal", "-,-", "-,-", "Warning,Normal", "-,-"]);
  });
});

describe("peers that nearly name one router", { timeout: 60_000 }, () => {
  it("BGP-10: share a session only if address, port, source and VRF are equal, and it has the routes of all", () => {
    const sessions = new SharedSessions();
    const near = [
      { address: ip("192.0.2.11") },
      { port: 1790 },
      { sourceAddress: ip("192.0.2.10") },
      { vrf: "red" },
    ];
    const peers = [{}, ...near, {}, {}].map((more, at) => torPeer({ name: String(at), ...more }));
    assert.deepEqual([sessions.setPeers(peers).length, sessions.shared], [5, [["0", "5", "6"]]]);
    assert.deepEqual(sessions.usersOf("0"), ["0", "5", "6"]);
  });
});
