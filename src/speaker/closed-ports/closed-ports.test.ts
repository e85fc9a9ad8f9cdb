import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { ethernet, FeatureRig } from "../../../test/support/feature-rig.ts";
import { configOf, poolOf } from "../../../test/support/layer2-config.ts";
import type { BgpAdvertisement } from "../../model/config/index.ts";
import { closedPorts } from "./index.ts";

const address = "192.168.1.240";

async function started(context: TestContext, argv = ["--refuse-closed-ports"]) {
  const rig = new FeatureRig(context, { argv });
  await rig.open(closedPorts());
  rig.setService("shop/web", [address]);
  rig.announced = ["shop/web"];
  rig.tell({ kind: "announced", service: "shop/web", protocol: "layer2", ips: [] });
  /** The address of each open port; undefined without a table. */
  const open = async (ms = 200) => {
    await rig.clock.pass(ms);
    const { netfilter } = rig.kernel;
    return netfilter.tableNames.length === 0
      ? undefined
      : netfilter.table(4, "metallb-ts-closed-ports").addressesIn("ports");
  };
  return { rig, open };
}

describe("the feature closed ports", () => {
  it("is off without its flag", async (context) => {
    const { rig, open } = await started(context, []);
    assert.deepEqual([await open(), rig.status()], [undefined, {}]);
  });

  it("CLS-1: leaves the ports of all sharers open, and ends with the speaker", async (context) => {
    const { rig, open } = await started(context);
    assert.deepEqual(await open(), [address]);
    const sharer = {
      annotations: { "metallb.io/allow-shared-ip": "k" },
      spec: { ports: [{ port: 53, protocol: "UDP" }] },
    };
    rig.setService("shop/dns", [address], sharer);
    rig.setService("shop/other", ["192.168.1.241"], sharer);
    assert.deepEqual(await open(), [address, address]);
    rig.setService("shop/dns", undefined);
    assert.deepEqual(await open(), [address]);
    await rig.assertCloses();
    assert.equal(await open(), undefined);
  });

  it("CLS-2: leaves the address of a node alone, but not one on kube-ipvs0", async (context) => {
    const { rig, open } = await started(context);
    const link = ethernet(2, `${address}/24`);
    rig.setInterfaces({ ...link, name: "kube-ipvs0" });
    assert.deepEqual(await open(), [address]);
    rig.setInterfaces(link);
    assert.equal(await open(), undefined);
    rig.setNode("n2", [address]);
    rig.setInterfaces();
    assert.equal(await open(), undefined);
  });

  it("CLS-3: knows which addresses are on its links, and which ones routers send to it", async (context) => {
    const { rig, open } = await started(context);
    const sets = async (): Promise<string[][]> => {
      await open();
      const table = rig.kernel.netfilter.table(4, "metallb-ts-closed-ports");
      return [table.addressesIn("near"), table.addressesIn("routed")];
    };
    rig.setInterfaces(ethernet(2, "192.168.1.1/24"));
    assert.deepEqual(await sets(), [[address], []]);
    rig.setInterfaces(ethernet(2, "10.0.0.1/24"));
    assert.deepEqual(await sets(), [[], []]);
    const bgpAdvertisements = [{ aggregationLength: 32 } as BgpAdvertisement];
    rig.setConfig(configOf({ ...poolOf("public", [`${address}/32`]), bgpAdvertisements }));
    assert.deepEqual(await sets(), [[], [address]]);
  });

  it("DOC-48: reports a refusal of the kernel once, and tries again", async (context) => {
    const { rig, open } = await started(context);
    rig.kernel.errors.netfilter = "EPERM";
    assert.deepEqual([await open(30_000), rig.lines.length], [undefined, 1]);
    assert.match(JSON.stringify(rig.status()), /"problem"/);
    rig.kernel.errors.netfilter = undefined;
    assert.deepEqual([await open(20_000), rig.status()], [[address], { closedPorts: {} }]);
  });
});
