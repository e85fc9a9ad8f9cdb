import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { FailoverRig, readyPod, sliceWith } from "../../../test/support/failover-rig.ts";

const patches = (rig: FailoverRig): string[] =>
  rig.api.takeLines().filter((line) => line.startsWith("patch"));
const patchPod = "patch pods shop/web-2";

async function withLastPod(context: TestContext): Promise<FailoverRig> {
  const rig = await new FailoverRig(context).start();
  const slice = sliceWith(true);
  rig.slices = [{ ...slice, endpoints: slice.endpoints.slice(0, 1) }];
  return rig;
}

describe("NODE-12: a mark that helps no client", () => {
  it("is not made on a pod in no Service", async (context) => {
    const rig = await new FailoverRig(context).start();
    rig.pods = [{ ...readyPod, metadata: { name: "job", uid: "job" } }, readyPod];
    await rig.declareDead();
    await rig.clock.pass(20_000);
    assert.deepEqual(patches(rig), [patchPod, "patch endpointslices shop/web-x"]);
  });

  it("is not made on a Service's last pod, though the node is reported as dead and as back", async (context) => {
    const rig = await withLastPod(context);
    await rig.declareDead();
    await rig.clock.pass(6000);
    rig.checker.returned("n2");
    await rig.clock.pass(200);
    assert.deepEqual([patches(rig), rig.marked], [[], ["n2"]]);
    assert.match(
      rig.takeEvents().join("\n"),
      /^Warning NodeDead .*; no pod is marked, .*\nNormal NodeReturned [^\n]*$/,
    );
    await rig.assertCloses();
  });

  it("is made once when the Service gets another pod", async (context) => {
    const rig = await withLastPod(context);
    await rig.declareDead();
    await rig.clock.pass(6000);
    rig.slices = [sliceWith(true)];
    await rig.clock.pass(30_000);
    assert.deepEqual(patches(rig), [patchPod, "patch endpointslices shop/web-x"]);
  });

  it("is left to Kubernetes after 40 s", async (context) => {
    const rig = await withLastPod(context);
    await rig.declareDead();
    await rig.clock.pass(41_000);
    rig.api.takeLines();
    await rig.clock.pass(10_000);
    assert.deepEqual(rig.api.takeLines(), []);
  });

  it("is made by a speaker that may not read slices", async (context) => {
    const rig = await withLastPod(context);
    rig.refusals = { "list endpointslices": 403 };
    await rig.declareDead();
    assert.deepEqual(patches(rig), [patchPod]);
  });
});
