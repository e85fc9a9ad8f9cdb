import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { FeatureRig } from "../../../test/support/feature-rig.ts";
import { balanced, ForwardingRig } from "../../../test/support/forwarding-feature-rig.ts";
import { nearAddresses } from "../../../test/support/near-misses.ts";
import { throughTwoFaults } from "../../../test/support/two-faults.ts";
import { ConntrackSweeper } from "./conntrack-sweeper.ts";

const web = "192.168.1.240";
const withdrawal = { kind: "announced", service: "shop/web", protocol: "layer2", ips: [] } as const;
const entry = (state: number, source = "198.51.100.9", destination = web) => ({
  state,
  source,
  destination,
  secondsLeft: 100,
});

/** The first nine entries have their index as their state. */
async function withdrawn(context: TestContext, service = {}) {
  const rig = await new ForwardingRig(context, { keeps: true }).start(service);
  const others = [entry(1, "192.168.1.1"), entry(1, undefined, "192.168.1.241")];
  rig.kernel.netfilter.connections = [
    ...Array.from({ length: 9 }, (_, state) => entry(state)),
    ...others,
  ];
  rig.tell(withdrawal);
  return rig;
}

async function deletedAfter({ clock, kernel }: ForwardingRig, ms: number) {
  await clock.pass(ms);
  return kernel.netfilter.deleted.splice(0);
}

describe("the conntrack entries of an address that has left", () => {
  it("FWD-13: are removed after a second if they are a client's, and unanswered or closed", async (context) => {
    const rig = await withdrawn(context);
    assert.deepEqual(await deletedAfter(rig, 999), []);
    rig.tell(withdrawal);
    assert.deepEqual(await deletedAfter(rig, 1), [1, 7]);
    assert.deepEqual(await deletedAfter(rig, 2000), []);
    rig.tell(withdrawal);
    await rig.assertCloses();
  });

  for (const [name, service, lastClient, deleted] of [
    ["are removed at a start if they are a client's, and closed", {}, "192.168.1.1", [0]],
    ["stay at a start if a client has just closed another", {}, "198.51.100.8", []],
    ["are removed at a start if it is balanced too", balanced, "192.168.1.1", [0]],
  ] as const) {
    it(`FWD-13: ${name}`, async (context) => {
      const rig = new ForwardingRig(context, { keeps: true });
      const others = [entry(7, "192.168.1.1"), entry(7, undefined, "192.168.1.241")];
      const fresh = { ...entry(7, lastClient), secondsLeft: 119 };
      rig.kernel.netfilter.connections = [entry(7), entry(1), entry(3), fresh, ...others];
      await rig.start(service);
      assert.deepEqual(await deletedAfter(rig, 0), deleted);
    });
  }

  for (const [freshAt, deleted, lists] of [
    [undefined, 4010, 2],
    [3999, 0, 1],
    [4005, 4005, 2],
  ] as const)
    it(`FWD-13, FWD-16: of a large table a start removes ${deleted} if the fresh one is at ${freshAt}`, async (context) => {
      const rig = new ForwardingRig(context, { keeps: true });
      const { netfilter } = rig.kernel;
      const [old, fresh] = [entry(7), { ...entry(7), secondsLeft: 119 }];
      netfilter.connections = Array.from({ length: 4010 }, (_, at) =>
        at === freshAt ? fresh : old,
      );
      await rig.start();
      assert.deepEqual(
        [(await deletedAfter(rig, 0)).length, netfilter.listed.length],
        [deleted, lists],
      );
    });

  it("FWD-13: stay if the node announces it for another Service", async (context) => {
    const rig = await withdrawn(context);
    rig.setService("shop/mail", [web]);
    rig.announced = ["shop/mail"];
    assert.deepEqual(await deletedAfter(rig, 1000), []);
  });

  it("FWD-13: stay if it is balanced", async (context) => {
    assert.deepEqual(await deletedAfter(await withdrawn(context, balanced), 1000), []);
  });

  it("FWD-13: are removed if they are closed, when this node's share of a balanced Service changes", async (context) => {
    const rig = await withdrawn(context, balanced);
    for (const [pods, deleted] of [
      [["n2"], [7]],
      [["n2", "n3"], []],
      [["n1"], [7]],
    ] as const) {
      rig.setPods("shop/web", pods);
      await rig.clock.pass(2100);
      assert.deepEqual([...new Set(await deletedAfter(rig, 1000))], deleted);
    }
  });

  it("FWD-13: cause a warning if the kernel refuses, and are removed the next time", async (context) => {
    const rig = await withdrawn(context);
    rig.kernel.netfilter.refuses = (request) => (request[5] === 1 ? "EINVAL" : undefined);
    assert.deepEqual(await deletedAfter(rig, 1000), []);
    assert.equal(rig.lines.at(-1)?.["op"], "sweepConnections");
    rig.kernel.netfilter.refuses = () => undefined;
    rig.tell(withdrawal);
    assert.deepEqual(await deletedAfter(rig, 1000), [1, 7]);
  });
});

describe("the sweeps of conntrack entries", () => {
  function open(context: TestContext) {
    const rig = new FeatureRig(context);
    const plan = { balanced: new Set(), around: { self: "n1", nodes: new Map() } } as never;
    const sweeper = new ConntrackSweeper({ cluster: rig.cluster, logger: rig.logger, plan });
    const { netfilter } = rig.kernel;
    const addresses = [web, ...nearAddresses(web)];
    for (const [at, address] of addresses.entries()) rig.setService(`shop/s${at}`, [address]);
    netfilter.connections = addresses.map((address) => entry(7, undefined, address));
    const withdraw = (at: number): void => sweeper.on({ ...withdrawal, service: `shop/s${at}` });
    /** Calls `act` when a sweep has begun to read. */
    const whileReading = (act: () => void): void => {
      netfilter.refuses = (request) => void (request[4] === 1 && queueMicrotask(act));
    };
    return { rig, sweeper, netfilter, withdraw, whileReading };
  }

  it("FWD-13: come a second after the first withdrawal, also if more follow", (context) =>
    throughTwoFaults(
      context,
      (own) => {
        const { rig, netfilter, withdraw } = open(own);
        return {
          pass: (ms) => rig.clock.pass(ms),
          begin: () => withdraw(0),
          end: () => (netfilter.deleted.length = 0),
          change: () => withdraw(1),
          observe: () => netfilter.deleted.includes(0),
        };
      },
      {
        stepMs: 500,
        phaseMs: 2000,
        during: [
          [0, false],
          [1000, true],
        ],
        after: [[0, false]],
      },
    ));

  it("FWD-13: take all addresses that left together, and one that leaves during a sweep comes next", async (context) => {
    const { rig, sweeper, netfilter, withdraw, whileReading } = open(context);
    whileReading(() => netfilter.deleted.includes(1) || withdraw(1));
    for (const at of [0, 2]) withdraw(at);
    sweeper.on({ ...withdrawal, service: "shop/s3", ips: [{ family: 4, value: 1n }] });
    await rig.clock.pass(1999);
    assert.deepEqual(netfilter.deleted, [0, 2]);
    await rig.clock.pass(1);
    assert.deepEqual(netfilter.deleted, [0, 2, 1]);
  });

  it("FWD-13: have no successor after a stop during one", async (context) => {
    const { rig, sweeper, withdraw, whileReading } = open(context);
    whileReading(() => {
      withdraw(1);
      sweeper.shareChanged("shop/s2");
      sweeper.close();
    });
    withdraw(0);
    await rig.clock.pass(1000);
    assert.deepEqual([rig.clock.pending, rig.kernel.sockets()], [0, []]);
  });

  it("FWD-13: for shares pause ten times as long as the last one took, up to 30 s", async (context) => {
    const { rig, sweeper, whileReading } = open(context);
    const [durations, pauses] = [[500, 10_000, 0, 0], [] as number[]];
    let endedMs = 0;
    whileReading(() => {
      pauses.push(rig.clock.nowMs - endedMs);
      endedMs = rig.clock.nowMs += durations.shift()!;
      if (durations.length > 0) sweeper.shareChanged("shop/s0");
    });
    sweeper.shareChanged("shop/s0");
    await rig.clock.pass(100_000);
    assert.deepEqual(pauses, [1000, 5000, 30_000, 1000]);
  });
});
