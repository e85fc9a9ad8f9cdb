/** Which sessions a node has, and what it tells its routers when peers change and when it leaves. */
import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import { afterEach, beforeEach, describe, it } from "node:test";
import type { BfdProfile, Peer } from "../../../model/config/index.ts";
import { parsePrefix, type Prefix } from "../../../protocols/ip/index.ts";
import { Metrics } from "../../../platform/metrics/index.ts";
import { silentLogger } from "../../../platform/process/index.ts";
import { eventually } from "../../../../test/support/eventually.ts";
import { loopback, ScriptedRouter } from "../../../../test/support/scripted-router.ts";
import { ip } from "../../../../test/support/bgp-talk.ts";
import { BgpEdge } from "./bgp-edge.ts";
import { resetDelayMs } from "./peer-edits.ts";
import { SessionEvents } from "../../peering/session-events.ts";
import { bgpMetrics } from "../metrics.ts";

const noProfiles: ReadonlyMap<string, BfdProfile> = new Map();
const [web, dns] = ["203.0.113.5/32", "203.0.113.6/32"];

describe("the speaker's own BGP", () => {
  let edge: BgpEdge;
  let events: string[];
  let [tor, spine]: ScriptedRouter[] = [];

  const peerAt = (name: string, more: Partial<Peer> = {}): Peer => ({
    name,
    localAsn: 64512,
    peerAsn: 64513,
    address: loopback,
    port: (name === "tor" ? tor : spine)?.port ?? 0,
    nodeSelectors: [[]],
    password: "",
    ebgpMultiHop: false,
    ...more,
  });
  const announce = (service: string, prefix: string, to = ["tor", "spine"]): void => {
    const path = {
      prefix: parsePrefix(prefix) as Prefix,
      localPref: 0,
      communities: [],
      largeCommunities: [],
    };
    const routes = new Map(to.map((name) => [name, [path]]));
    const about = { ips: [], pool: "lan", protocol: "bgp" };
    edge.announce(service, { ...about, payload: routes });
  };

  beforeEach(async () => {
    [tor, spine] = [await ScriptedRouter.start(), await ScriptedRouter.start()];
    events = [];
    edge = new BgpEdge({
      reporter: { report: ({ reason, message }) => void events.push(`${reason} ${message}`) },
      nodeName: "n1",
      logger: silentLogger,
      metrics: new Metrics().add(bgpMetrics),
    });
    announce("shop/web", web);
  });
  afterEach(async () => {
    edge.close();
    await tor?.stop();
    await spine?.stop();
  });

  it("BGP-3, BGP-4, BGP-21: has one session with each of the peers given last, which gets all routes", async () => {
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web}`]);
    edge.setPeers([peerAt("tor"), peerAt("spine")], noProfiles);
    await spine?.hears([`+${web}`]);
    announce("shop/dns", dns);
    await tor?.hears([`+${web}`, `+${dns}`]);
    edge.setPeers([peerAt("spine")], noProfiles);
    await tor?.hears([`+${web}`, `+${dns}`, "notification 6/3"]);
    await spine?.hears([`+${web}`, `+${dns}`]);
    assert.deepEqual([tor?.sessions.length, spine?.sessions.length], [1, 1]);
    assert.deepEqual(Object.keys(edge.status()), ["spine"]);
  });

  it("BGP-90: fifty routers that reset together all get their routes again, with two events each", async (context) => {
    const routers = await Promise.all(Array.from({ length: 50 }, () => ScriptedRouter.start()));
    context.after(() => Promise.all(routers.map((router) => router.stop())));
    const peers = routers.map(({ port }, at) => peerAt(`r${at}`, { port }));
    announce(
      "shop/dns",
      dns,
      peers.map(({ name }) => name),
    );
    edge.setPeers(peers, noProfiles);
    for (const router of routers) await router.hears([`+${dns}`]);
    for (const router of routers) router.reset();
    for (const router of routers) await router.hears([`+${dns}`], 1);
    assert.equal(events.length, 100);
    assert.match(
      events.filter((event) => event.includes('"r7"')).join("\n"),
      /^BGPSessionDown .* closed the session .*\nBGPSessionUp /,
    );
  });

  it("BGP-90: reports one reason once, and a flapping session five times", () => {
    const count = (reasonAt: (at: number) => string | undefined) => {
      const reporter = new SessionEvents("n1");
      const notes = Array.from({ length: 100 }, (_, at) =>
        reporter.noteFor("tor", reasonAt(at), at * 1000),
      );
      return notes.filter((note) => note?.type === "Warning").length;
    };
    assert.equal(
      count(() => "wrong AS"),
      1,
    );
    assert.equal(
      count((at) => (at % 2 === 0 ? "reset" : undefined)),
      5,
    );
  });

  it("BGP-10: two peers with one router share a session, which has the routes of both", async () => {
    const again = { ...peerAt("tor"), name: "again", nodeSelectors: [] };
    announce("shop/dns", dns, ["again"]);
    edge.setPeers([peerAt("tor"), again], noProfiles);
    await tor?.hears([`+${web} +${dns}`]);
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web} +${dns}`, `-${dns}`]);
    assert.equal(tor?.sessions.length, 1);
    assert.deepEqual(Object.keys(edge.status()), ["tor"]);
  });

  it("BGP-20: an edit that changes neither the OPEN nor the socket leaves the session as it is", async () => {
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web}`]);
    const edits: readonly Partial<Peer>[] = [
      { maxPrefixes: 5, drainsOnCordon: true, nodeSelectors: [[], []] },
      { bfdProfile: "fast", ebgpMultiHop: true, passwordSecret: "empty" },
      { keepaliveTimeSeconds: 5, connectTimeSeconds: 7, dualStackAddressFamily: true },
      { holdTimeSeconds: 90.5, routerId: loopback, localAsn: 65_000, shownAsn: 64512 },
      { peerAsn: 0, dynamicAsn: "external" },
      { sourceAddress: loopback },
      { source: { subnet: parsePrefix("127.0.0.0/8") as Prefix }, group: "rack" },
    ];
    for (const edit of edits) {
      edge.setPeers([peerAt("tor", edit)], noProfiles);
      assert.equal(edge.status()["tor"]?.state, "established", Object.keys(edit).join());
    }
    assert.equal(edge.status()["tor"]?.group, "rack");
    announce("shop/dns", dns, ["tor"]);
    await tor?.hears([`+${web}`, `+${dns}`]);
  });

  it("BGP-20: any other edit resets it", async () => {
    const edits: readonly Partial<Peer>[] = [
      { localAsn: 65_000 },
      { peerAsn: 65_000 },
      { holdTimeSeconds: 9 },
      { routerId: ip("10.0.0.7") },
      { role: "customer" },
      { gracefulRestart: true },
      { ttlSecurityHops: 1 },
      { sourceAddress: ip("127.0.0.2") },
      { port: spine?.port ?? 0 },
    ];
    for (const edit of edits) {
      edge.setPeers([peerAt("tor")], noProfiles);
      await eventually(() => assert.equal(edge.status()["tor"]?.state, "established"));
      edge.setPeers([peerAt("tor", edit)], noProfiles);
      assert.equal(edge.status()["tor"]?.state, "connect", Object.keys(edit).join());
    }
  });

  it("BGP-20: a renamed BGPPeer keeps its session, and its routes while Services are evaluated again", async () => {
    edge.passedAll();
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web}`]);
    edge.setPeers([{ ...peerAt("tor"), name: "rack" }], noProfiles);
    await nextTurn();
    announce("shop/web", web, ["rack"]);
    announce("shop/dns", dns, ["rack"]);
    edge.passedAll();
    await tor?.hears([`+${web}`, `+${dns}`]);
    assert.deepEqual(Object.keys(edge.status()), ["rack"]);
  });

  it("BGP-125: a node resets in its turn, not at all if the edit is taken back, and at once without a session", async (context) => {
    edge.setNode("n0", { metadata: { name: "n0" } });
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web}`]);
    const edit = (holdTimeSeconds: number, laterMs: number): string | undefined => {
      context.mock.timers.enable({ apis: ["setTimeout"] });
      edge.setPeers([peerAt("tor", { holdTimeSeconds: 20 })], noProfiles);
      edge.setPeers([peerAt("tor", { holdTimeSeconds })], noProfiles);
      context.mock.timers.tick(laterMs);
      context.mock.timers.reset();
      return edge.status()["tor"]?.state;
    };
    assert.equal(edit(90, 8000), "established");
    assert.equal(edit(12, 7999), "established");
    // The turn of that edit never comes, as its timer was a mocked one.
    tor?.reset();
    await eventually(() => assert.equal(edge.status()["tor"]?.holdSeconds, 12));
    edge.setPeers([peerAt("tor", { holdTimeSeconds: 15 })], noProfiles);
    edge.setNode("n0", undefined);
    edge.setPeers([peerAt("tor", { holdTimeSeconds: 18 })], noProfiles);
    assert.equal(edge.status()["tor"]?.state, "connect");
  });

  it("BGP-125: the nodes of a peer have one turn each, within two minutes", () => {
    const turns = (count: number, more: Partial<Peer> = {}): number[] => {
      const nodes = new Map(
        Array.from({ length: count }, (_, at) => [`n${at}`, { rack: `r${at % 2}` }]),
      );
      return [...nodes.keys()].map((name) => resetDelayMs(peerAt("tor", more), name, nodes));
    };
    assert.deepEqual([turns(1), turns(3)], [[0], [0, 8000, 16_000]]);
    assert.deepEqual([new Set(turns(201)).size, Math.max(...turns(201))], [201, 120_000]);
    assert.deepEqual(turns(3, { nodeSelectors: [] }), [0, 0, 0]);
  });

  it("BGP-125: a router with graceful restart gets no NOTIFICATION, so it keeps the routes", async () => {
    edge.setPeers([peerAt("tor", { gracefulRestart: true })], noProfiles);
    await tor?.hears([`+${web}`]);
    edge.setPeers([peerAt("tor", { gracefulRestart: true, holdTimeSeconds: 9 })], noProfiles);
    await tor?.hears([`+${web}`], 1);
    await eventually(() => assert.equal(tor?.openConnections, 1));
    await tor?.hears([`+${web}`], 0);
  });

  it("BGP-18: a changed password ends the session, and the next one has the new one", async () => {
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web}`]);
    edge.setPeers([peerAt("tor", { password: "new" })], noProfiles);
    await tor?.hears([`+${web}`, "notification 6/6"]);
    // The scripted router has none, so its kernel drops the packets.
    assert.notEqual(edge.status()["tor"]?.state, "established");
    edge.setPeers([peerAt("tor")], noProfiles);
    await eventually(() => assert.equal(edge.status()["tor"]?.state, "established"));
  });

  it("BGP-76: a speaker that starts lets routers keep what they have until it knows all Services", async () => {
    edge.setPeers([peerAt("tor", { gracefulRestart: true })], noProfiles);
    await tor?.hears([`+${web}`]);
    announce("shop/dns", dns);
    await tor?.hears([`+${web}`, `+${dns}`]);
    edge.passedAll();
    await tor?.hears([`+${web}`, `+${dns}`, "end of RIB", "end of RIB"]);
  });

  it("BGP-50: the first pass sends the routes of several turns in one message", async (context) => {
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web}`]);
    const mail = "203.0.113.7/32";
    context.mock.timers.enable({ apis: ["setTimeout"] });
    announce("shop/dns", dns);
    await nextTurn();
    announce("shop/mail", mail);
    edge.passedAll();
    context.mock.timers.reset();
    await tor?.hears([`+${web}`, `+${dns} +${mail}`]);
  });

  it("BGP-50, BGP-47: a router that does not read gets what came of many changes, and not each of them", async () => {
    edge.passedAll();
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web}`]);
    tor?.pause(true);
    const rounds = 60;
    // Each route has other communities, so that it takes a message of its own: 300 kB for a round.
    const pathsOf = (round: number) =>
      Array.from({ length: 1000 }, (_, at) => ({
        prefix: parsePrefix(`198.18.${at >> 8}.${at & 255}/32`) as Prefix,
        localPref: 0,
        communities: Array.from({ length: 60 }, (__, index) => (round * 1000 + at) * 64 + index),
        largeCommunities: [],
      }));
    for (let round = 0; round < rounds; round++) {
      const routes = new Map([["tor", pathsOf(round)]]);
      const about = { ips: [], pool: "lan", protocol: "bgp" };
      edge.announce("shop/many", { ...about, payload: routes });
      await nextTurn();
    }
    edge.withdraw("shop/web");
    tor?.pause(false);
    const heard = tor?.sessions[0] ?? [];
    await eventually(() => assert.ok(heard.includes(`-${web}`)));
    // What the kernel has room for is some megabytes.
    assert.ok(heard.length < (rounds / 2) * 1000, `${heard.length} messages`);
  });

  it("BGP-78: routers are to prefer other ways before the speaker of a node stops", async () => {
    edge.passedAll();
    edge.setPeers([peerAt("tor"), peerAt("spine", { gracefulRestart: true })], noProfiles);
    await tor?.hears([`+${web}`]);
    await spine?.hears([`+${web}`, "end of RIB", "end of RIB"]);
    await edge.leave(false, 50);
    edge.close();
    await tor?.hears([`+${web}`, `+${web} as last resort`, "notification 6/2"]);
    // It keeps the routes through a restart, and would drop them after any of that.
    await eventually(() => assert.equal(spine?.openConnections, 0));
    await spine?.hears([`+${web}`, "end of RIB", "end of RIB"]);
  });

  it("BGP-78: a node that is drained leaves routers with graceful restart too", async () => {
    edge.passedAll();
    edge.setPeers([peerAt("spine", { gracefulRestart: true })], noProfiles);
    const first = [`+${web}`, "end of RIB", "end of RIB"];
    await spine?.hears(first);
    await edge.leave(true, 50);
    edge.close();
    await spine?.hears([...first, `+${web} as last resort`, "notification 6/2"]);
  });

  it("BGP-78: a Service is the last resort while it is handed over, and as before when it stays", async () => {
    announce("shop/dns", dns, ["tor"]);
    edge.setPeers([peerAt("tor")], noProfiles);
    await tor?.hears([`+${web} +${dns}`]);
    assert.equal(edge.handOver("shop/web"), 10_000);
    await tor?.hears([`+${web} +${dns}`, `+${web} as last resort`]);
    announce("shop/web", web);
    await tor?.hears([`+${web} +${dns}`, `+${web} as last resort`, `+${web}`]);
  });
});
