import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { ethernet, FeatureRig, offering } from "../../../test/support/feature-rig.ts";
import {
  bgp,
  configOf,
  inZone,
  l2,
  peer,
  pool,
  withSettings,
} from "../../../test/support/resources.ts";
import { excludeLabel } from "../../announce/election/index.ts";
import type { NodeResponse } from "../../model/speaker-api/index.ts";
import { reports } from "./index.ts";
import { keyMark } from "./node-endpoint.ts";

const lan = pool("lan", { addresses: ["192.0.2.0/24"] });
const evacuated = {
  metadata: {
    name: "n1",
    labels: { [excludeLabel]: "" },
    annotations: { "metallb-ts/evacuated": "noon" },
  },
};

/** `offers` replaces what earlier features offer; by default all that can be off is off. */
async function start(context: TestContext, offers: Record<string, unknown> = {}) {
  const rig = new FeatureRig(context);
  const responder = { mode: "packet", reason: "forced", explanation: "ENOMEM" };
  const protocol = {
    ownerOf: (service: string): string | undefined => (service === "shop/owned" ? "n1" : undefined),
    candidates: () => [],
  };
  const all = {
    ring: { secrets: { current: "a key" } },
    responder: { protocol, announcer: { responder } },
    wire: undefined,
    sessions: { bgpType: "native" },
    failover: undefined,
    ...offers,
  };
  const needs = Object.entries(all).map(([name, offer]) => [name, offering(offer)]);
  const { endpoints } = await rig.open(reports(Object.fromEntries(needs)));
  const pages = endpoints as Record<string, () => unknown>;
  const node = async () => (await pages["/node"]!()) as NodeResponse;
  return { rig, responder, protocol, node, announcements: () => pages["/announcements"]!() };
}

describe("the pages of the reports", () => {
  it("have only what every speaker has, while other features are off and nothing is known", async (context) => {
    const { rig, node, announcements } = await start(context);
    rig.announced = ["shop/web"];
    assert.deepEqual(announcements(), { self: "n1", services: ["shop/web"] });
    const { network: _, ...page } = await node();
    assert.deepEqual(page, { self: "n1", clockMs: Date.now(), bgpType: "native", unavailable: [] });
    const unready = "waiting for the first lists of the API server";
    assert.deepEqual(rig.status(), { configuration: { state: "none" }, unready });
  });

  it("DOC-5 DOC-8: have what the ring, the wire checks, the sessions and the responders know", async (context) => {
    const reach = { address: "192.0.2.1", port: 7946, speakers: [] };
    const failure = { problem: "EPERM", fix: "add NET_ADMIN" };
    const { rig, responder, node, announcements } = await start(context, {
      ring: { secrets: { current: "a key" }, membership: { checkReach: async () => reach } },
      wire: { ownerChecks: () => ["a check"] },
      sessions: { bgpType: "frr", peersDown: () => ["tor"] },
      failover: { failure },
    });
    assert.deepEqual(announcements(), { self: "n1", services: [], checks: ["a check"] });
    responder.reason = "gave-up";
    rig.setInterfaces(ethernet(9, "192.0.2.1/24"));
    const { gossip, peersDown, unavailable, network } = await node();
    assert.deepEqual([gossip, peersDown], [{ ...reach, keyMark: keyMark("a key") }, ["tor"]]);
    assert.deepEqual(
      network.interfaces.map(({ name }) => name),
      ["eth7"],
    );
    const fix = "delete the speaker's pod; if it happens again, set --layer2-responder=packet";
    assert.deepEqual(unavailable, [
      { feature: "the responder in the kernel", problem: "ENOMEM", fix },
      { feature: "the detours of node failover", ...failure },
    ]);
  });

  it("have the pools with their advertisements, and the peers of this node", async (context) => {
    const { rig, node } = await start(context);
    const gateway = { gateway: "192.0.2.254" };
    const config = configOf({
      nodes: new Map(Object.entries({ n1: { zone: "a" }, n2: { zone: "b" } })),
      pools: [lan],
      l2Advertisements: [
        l2("all"),
        withSettings(l2("here", { nodeSelectors: [inZone("a")], interfaces: ["eth0"] }), gateway),
        l2("there", { nodeSelectors: [inZone("b")] }),
      ],
      bgpAdvertisements: [bgp("any"), withSettings(bgp("named", { peers: ["tor"] }), gateway)],
      peers: [
        peer("tor"),
        peer("zone-a", { peerAddress: "192.0.2.2", vrf: "red", nodeSelectors: [inZone("a")] }),
      ],
    });
    rig.setConfig(config);
    const tor = { name: "tor", address: "192.0.2.1" };
    const gateways = ["192.0.2.254"];
    assert.deepEqual((await node()).config, {
      namespace: "metallb-system",
      generation: "modern",
      pools: [
        {
          name: "lan",
          prefixes: ["192.0.2.0/24"],
          l2Advertisements: [
            { name: "all", selectsNode: true },
            { name: "here", selectsNode: true, interfaces: ["eth0"], gateways },
            { name: "there", selectsNode: false },
          ],
          bgpAdvertisements: [{ name: "any" }, { name: "named", peers: ["tor"], gateways }],
        },
      ],
      peers: [tor],
    });
    rig.setNode("n1", [], { metadata: { name: "n1", labels: { zone: "a" } } });
    const leased = { ...config.pools.get("lan")!, dhcp: {} as never };
    const peers = config.peers.map((known) => ({ ...known, group: "racks" }));
    rig.setConfig({ ...config, pools: new Map([["lan", leased]]), peers });
    const shown = (await node()).config;
    assert.deepEqual(shown?.peers[1], {
      name: "zone-a",
      address: "192.0.2.2",
      vrf: "red",
      group: "racks",
    });
    assert.equal(shown?.pools[0]?.dhcp, true);
  });
});

describe("the evacuation of a node", () => {
  it("is an event when it begins and when it ends, and its time is on the pages", async (context) => {
    const { rig, node } = await start(context);
    rig.setNode("n1", []);
    for (let times = 0; times < 2; times++) rig.setNode("n1", [], evacuated);
    rig.setNode("n2", []);
    assert.deepEqual(
      [rig.status()["evacuatedSince"], (await node()).evacuatedSince],
      ["noon", "noon"],
    );
    rig.setNode("n1", []);
    assert.deepEqual(rig.takeEvents(), [
      'Normal NodeEvacuated Node/n1: node "n1" is evacuated, and announces no address',
      'Normal NodeRestored Node/n1: node "n1" is restored, and may announce addresses again',
    ]);
  });

  it("is no event for a speaker that starts on such a node, or whose Node is deleted", async (context) => {
    const { rig } = await start(context);
    rig.setNode("n1", [], evacuated);
    rig.setNode("n1", undefined);
    assert.deepEqual(rig.takeEvents(), []);
  });
});

describe("the watch for Services that no node announces", () => {
  const byBgp = configOf({ pools: [lan], peers: [peer("tor")], bgpAdvertisements: [bgp("all")] });
  const excluded = { metadata: { name: "n1", labels: { [excludeLabel]: "" } } };
  const reported = async (rig: FeatureRig, ms = 12_000): Promise<string[]> => {
    await rig.clock.pass(ms);
    return rig.notes.splice(0).map(({ object }) => object.name ?? "");
  };

  /** A cluster at rest, in which node n1 announces `shop/web` by BGP. */
  async function announcing(context: TestContext) {
    const started = await start(context);
    const { rig } = started;
    rig.setNode("n1", []);
    rig.setConfig(byBgp);
    rig.setService("shop/web", ["192.0.2.1"]);
    rig.setPods("shop/web", ["n1"]);
    rig.tell({ kind: "passed-all" });
    assert.deepEqual(await reported(rig), []);
    return started;
  }

  it("L2-241: begins with the end of the first pass, and ends with the speaker", async (context) => {
    const { rig } = await start(context);
    rig.setConfig(configOf({ pools: [lan] }));
    for (const service of ["shop/web", "shop/owned"]) {
      rig.setService(service, ["192.0.2.1"]);
      rig.setPods(service, ["n1"]);
    }
    assert.deepEqual([await reported(rig), rig.series()], [[], []]);
    rig.tell({ kind: "passed-all" });
    assert.deepEqual(await reported(rig), ["web"]);
    assert.match(
      rig.series().join("\n"),
      /^unannounced\{service="shop\/web",ip="192.0.2.1",reason="\w+"\} 1$/,
    );
    await rig.assertCloses();
  });

  it("L2-240: follows the endpoints, and drops a Service that is deleted", async (context) => {
    const { rig } = await announcing(context);
    rig.setPods("shop/web", []);
    assert.deepEqual([await reported(rig, 30_000), rig.series().length], [["web"], 1]);
    rig.setService("shop/web", undefined);
    await rig.clock.pass(1000);
    assert.deepEqual([rig.series(), rig.clock.pending], [[], 0]);
  });

  it("L2-241: does not begin the grace anew when a Service changes and its cause stays", async (context) => {
    const { rig } = await announcing(context);
    rig.setNode("n1", [], excluded);
    await rig.clock.pass(6000);
    rig.setService("shop/web", ["192.0.2.1"]);
    assert.deepEqual(await reported(rig, 6000), ["web"]);
  });

  it("L2-240: follows the configuration", async (context) => {
    const { rig } = await announcing(context);
    rig.setConfig(configOf({ pools: [lan] }));
    assert.deepEqual(await reported(rig), ["web"]);
  });

  it("L2-240: follows the nodes, but not their heartbeats", async (context) => {
    const { rig } = await announcing(context);
    rig.setNode("n1", ["192.0.2.9"]);
    assert.equal(rig.clock.pending, 0);
    rig.setNode("n1", [], excluded);
    assert.deepEqual(await reported(rig), ["web"]);
    rig.setNode("n2", []);
    await rig.clock.pass(1000);
    assert.deepEqual([rig.series(), rig.clock.pending], [[], 0]);
    rig.setNode("n2", undefined);
    assert.deepEqual(await reported(rig), ["web"]);
  });

  it("L2-240: does not count a pod's node that is not in the cluster", async (context) => {
    const { rig } = await announcing(context);
    rig.setNode("n1", [], excluded);
    rig.setPods("shop/web", ["n7"]);
    assert.deepEqual(await reported(rig), ["web"]);
  });

  it("L2-242: forgets all when an earlier speaker joins, and then does no work", async (context) => {
    const { rig } = await announcing(context);
    rig.setNode("n1", [], excluded);
    await reported(rig);
    rig.setMembers(["n0", "n1"], { speakers: new Set(["n1"]) });
    assert.equal(rig.series().length, 1, "a MetalLB speaker reports nothing");
    rig.setMembers(["n0", "n1"]);
    rig.setPods("shop/web", []);
    rig.tell({ kind: "passed-all" });
    assert.deepEqual([rig.series(), rig.clock.pending], [[], 0]);
  });

  it("examines only the Service that has changed, and all in turns of a few milliseconds", async (context) => {
    const { rig, protocol } = await announcing(context);
    const examinedAtMs: number[] = [];
    protocol.ownerOf = () => (
      examinedAtMs.push(rig.clock.nowMs - 13_000),
      (rig.clock.nowMs += 2),
      "n1"
    );
    for (const name of ["a", "b", "c", "d"]) rig.setService(`shop/${name}`, ["192.0.2.2"]);
    await rig.clock.pass(2000);
    assert.deepEqual(examinedAtMs, [0, 2, 4, 10]);
  });

  it("reports nothing while the configuration of all nodes lacks the pool, or is not known", async (context) => {
    const { rig } = await announcing(context);
    rig.setNode("n1", [], excluded);
    for (const config of [undefined, configOf({})]) {
      rig.cluster.configOfAllNodes = () => config;
      rig.tell({ kind: "config-changed" });
      assert.deepEqual(await reported(rig), []);
    }
  });
});
