import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Informer, type ResourceRef } from "../../src/platform/kube/index.ts";
import { silentLogger } from "../../src/platform/process/index.ts";
import { ControlLoop } from "./control-loop.ts";

/** The kinds that a loop lists in five seconds of a fake clock, while no watch reports a change. */
async function listed(
  context: TestContext,
  answer: (plural: string) => Promise<object[]>,
): Promise<string[]> {
  context.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  context.mock.method(Informer.prototype, "start", () => {});
  const kinds: string[] = [];
  const list = async ({ plural }: ResourceRef) => {
    kinds.push(plural);
    return { items: await answer(plural) };
  };
  new ControlLoop({
    client: { list } as never,
    logger: silentLogger,
    nodeGraceMs: Infinity,
  }).start();
  for (let ms = 0; ms < 5000; ms += 50) {
    context.mock.timers.tick(50);
    await setImmediate();
  }
  return kinds;
}

it("sends no more requests while the server does not answer", async (context) => {
  assert.deepEqual(await listed(context, () => new Promise(() => {})), ["leases"]);
});

it("lists only leases while all nodes are alive", async (context) => {
  const kinds = await listed(context, async () => [{ metadata: { name: "knode1" } }]);
  assert.deepEqual([...new Set(kinds)], ["leases"]);
});

it("repeats the pass after a lost request, until one succeeds", async (context) => {
  const lostOnce = new Set(["leases", "deployments"]);
  const kinds = await listed(context, async (plural) => {
    if (lostOnce.delete(plural)) throw new Error("no answer");
    return [];
  });
  assert.equal(kinds.filter((kind) => kind === "deployments").length, 2);
});
