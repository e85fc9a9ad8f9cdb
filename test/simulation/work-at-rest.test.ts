/** Counts what features of the speaker do at rest: calls into the cluster's view, timers, packets and transactions. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { closedPorts } from "../../src/speaker/closed-ports/index.ts";
import "../../src/speaker/closed-ports/open-closed-ports.ts";
import "../../src/speaker/gateways/gateway-keeper.ts";
import { gateways } from "../../src/speaker/gateways/index.ts";
import { ping } from "../../src/speaker/ping/index.ts";
import "../../src/speaker/ping/open-ping.ts";
import { EgressRig } from "../support/egress-feature-rig.ts";
import { ethernet, FeatureRig, rigRing } from "../support/feature-rig.ts";
import { balanced, ForwardingRig } from "../support/forwarding-feature-rig.ts";
import { Run } from "../support/interruptions.ts";
import { advertisement, configOf, poolOf } from "../support/layer2-config.ts";
import { RigRouting } from "../support/rig-routing.ts";

const range = "10.128.0.0/16";
const restMs = 120_000;

interface Scene {
  /** Makes the rig. `watch` must get it before the feature opens. */
  readonly open: (context: TestContext, watch: (rig: FeatureRig) => void) => Promise<FeatureRig>;
  /** Default: 10,000. */
  readonly many?: number;
  readonly service?: Parameters<FeatureRig["setService"]>[2];
}

function plain(
  feature: () => object,
  flag?: string,
  pool = poolOf("many", [range]),
): Scene["open"] {
  return async (context, watch) => {
    const rig = new FeatureRig(context, { argv: flag ? [flag] : [] });
    new RigRouting(rig.kernel).neighbors.set("172.16.0.254%3", 2);
    watch(rig);
    await rig.open(feature());
    rig.setNode("n1", ["192.168.1.1"]);
    rig.setInterfaces(ethernet(2, "192.168.1.1/24"), ethernet(3, "172.16.0.1/24"));
    rig.setConfig(configOf(pool));
    rig.tell({ kind: "ready" });
    return rig;
  };
}

const scenes: Readonly<Record<string, Scene>> = {
  ping: { open: plain(ping, "--answer-ping") },
  "closed ports": { open: plain(closedPorts, "--refuse-closed-ports") },
  gateways: {
    open: plain(
      () => gateways(rigRing()),
      undefined,
      poolOf("many", [range], [advertisement({ gateways: [parseAddress("172.16.0.254")!] })]),
    ),
  },
  egress: {
    open(context, watch) {
      const rig = new EgressRig(context);
      watch(rig);
      return rig.start();
    },
  },
  "kept connections and balancing of UDP": {
    many: 1000,
    service: { ...balanced, spec: { ...balanced.spec, ports: [{ port: 53, protocol: "UDP" }] } },
    async open(context, watch) {
      const rig = new ForwardingRig(context, { keeps: true });
      watch(rig);
      await rig.start();
      rig.setService("shop/web", undefined);
      rig.setConfig(configOf(poolOf("many", [range])));
      return rig;
    },
  },
};

async function workAtRest(context: TestContext, scene: Scene, count: number): Promise<object> {
  const run = new Run(context);
  let work: Record<string, number> = {};
  const note = (name: string): void => void (work[name] = (work[name] ?? 0) + 1);
  try {
    const rig = await scene.open(run.context, ({ cluster }) => {
      for (const [name, read] of Object.entries(cluster)) {
        if (typeof read !== "function") continue;
        Object.assign(cluster, { [name]: (key: string) => (note(name), read(key)) });
      }
    });
    const keys = Array.from({ length: count }, (_, at) => `shop/many-${at}`);
    rig.announced = keys;
    for (const [at, service] of keys.entries()) {
      const ip = parseAddress(`10.128.${at >> 8}.${at & 255}`)!;
      // Each look at an address counts, also in what a feature remembers.
      const ips = [
        new Proxy(ip, { get: (own, field) => (note("address"), Reflect.get(own, field)) }),
      ];
      rig.setService(service, [`10.128.${at >> 8}.${at & 255}`], scene.service);
      rig.setPods(service, ["n2"]);
      rig.tell({ kind: "announced", service, protocol: "layer2", ips });
    }
    await rig.clock.pass(70_000);
    work = {};
    const { sent, netfilter } = rig.kernel;
    const [packets, transactions] = [sent.length, netfilter.transactions];
    await rig.clock.pass(restMs);
    return {
      ...work,
      packets: sent.length - packets,
      transactions: netfilter.transactions - transactions,
    };
  } finally {
    await run.end();
  }
}

describe("ML-205: two minutes at rest are the same work with 10 Services and with thousands", () => {
  for (const [name, scene] of Object.entries(scenes)) {
    it(name, async (context) => {
      const few = await workAtRest(context, scene, 10);
      assert.deepEqual(await workAtRest(context, scene, scene.many ?? 10_000), few);
      assert.ok(!("services" in few || "announcedServices" in few), JSON.stringify(few));
    });
  }
});
