import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { ethernet, FeatureRig, offering, rigRing } from "../../../test/support/feature-rig.ts";
import { configOf, poolOf } from "../../../test/support/layer2-config.ts";
import { RigRouting } from "../../../test/support/rig-routing.ts";
import "./egress-keeper.ts";
import { egress } from "./index.ts";

const pool = poolOf("lan", ["192.168.1.240/28"]);
const covered = { service: "shop/mail", address: "192.168.1.240", pod: "10.1.0.1", node: "n1" };

class EgressRig extends FeatureRig {
  readonly routing = new RigRouting(this.kernel);
  owner = "n1";

  constructor(context: TestContext) {
    super(context);
    this.routing.addMainRoute("10.1.0.0/24", 3);
    this.routing.neighbors.set("10.1.0.1%3", 2);
  }

  get hasTable(): boolean {
    return this.kernel.netfilter.tableNames.length > 0;
  }

  async start(
    annotations: Record<string, string> = { "metallb-ts/egress": "true" },
  ): Promise<this> {
    const responder = offering({ protocol: { ownerOf: () => this.owner } } as never);
    await this.open(
      egress({ ...rigRing(), responder, forwarder: offering({ keepsConnections: false }) }),
    );
    this.setConfig(configOf({ ...pool, allowsEgress: true }));
    this.setInterfaces(ethernet(2, "192.168.1.1/24"));
    for (const at of [1, 2]) this.setNode(`n${at}`, [`192.168.1.${at}`]);
    this.setService("shop/mail", ["192.168.1.240"], { annotations });
    this.setPods("shop/mail", ["n1!"]);
    this.tell({ kind: "ready" });
    this.setMembers(["n1", "n2"]);
    await this.clock.pass(20);
    return this;
  }
}

describe("the feature egress", () => {
  it("has no timer, socket or watch while no Service asks for it", async (context) => {
    const rig = await new EgressRig(context).start({});
    assert.deepEqual(
      [rig.clock.pending, rig.kernel.sockets(), rig.api.watched, rig.status()],
      [0, [], [], {}],
    );
  });

  it("EGR-7: the rule ends with a move, and one event follows if that lasts", async (context) => {
    const rig = await new EgressRig(context).start();
    assert.deepEqual([rig.status(), rig.hasTable], [{ egress: [covered] }, true]);
    rig.owner = "n2";
    rig.tell({ kind: "owner-changed", service: "shop/mail" });
    await rig.clock.pass(20);
    assert.deepEqual([rig.hasTable, rig.takeEvents()], [false, []]);
    await rig.clock.pass(30_000);
    assert.match(
      rig.takeEvents().join("\n"),
      /^Warning EgressNotCovered Service\/mail: connections of pod 10.1.0.1 on node n1 do not leave from 192.168.1.240: .*--keep-connections.*$/,
    );
  });

  it("EGR-1: the rule ends with the pool's permission, and the owner says so", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.announced = ["shop/mail"];
    rig.setConfig(configOf(pool));
    await rig.clock.pass(6000);
    assert.equal(rig.hasTable, false);
    assert.match(rig.takeEvents().join(), /pool "lan" does not allow egress/);
  });

  it("EGR-6: a lost table comes back, outlives the speaker, and is removed by the next if nobody needs it", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.kernel.netfilter.table(4, "metallb-ts-egress").remove();
    await rig.clock.pass(1000);
    await rig.assertCloses();
    await rig.start({});
    assert.equal(rig.hasTable, true);
    await rig.clock.pass(1000);
    assert.equal(rig.hasTable, false);
  });

  it("FWD-8: an uninstall removes the table", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.api.emit("configmaps", "ADDED", {
      metadata: {
        name: "metallb-ts-uninstall",
        resourceVersion: "2",
        creationTimestamp: new Date().toISOString(),
      },
    });
    await rig.clock.pass();
    await rig.assertCloses();
    assert.equal(rig.hasTable, false);
  });

  it("EGR-7: without NET_ADMIN no pod is shown as covered", async (context) => {
    const rig = new EgressRig(context);
    rig.kernel.errors.netfilter = "EPERM";
    await rig.start();
    assert.match(JSON.stringify(rig.status()), /"uncovered".*NET_ADMIN/);
  });
});
