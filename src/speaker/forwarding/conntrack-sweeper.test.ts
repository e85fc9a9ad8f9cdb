import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { balanced, ForwardingRig } from "../../../test/support/forwarding-feature-rig.ts";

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
  // Each entry takes a turn of the event loop.
  for (const _ of kernel.netfilter.connections) await clock.pass();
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
      // The entries are read twice.
      assert.deepEqual([...(await deletedAfter(rig, 0)), ...(await deletedAfter(rig, 0))], deleted);
    });
  }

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
