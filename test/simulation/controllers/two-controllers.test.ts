/** `CONTROLLER_SEEDS=1000` runs more histories, and `CONTROLLER_SEED=7` replays one. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TakeoverFence } from "../../../src/ipam/assignment/takeover-fence.ts";
import { KubeClient } from "../../../src/platform/kube/index.ts";
import { variants } from "../../support/variants.ts";
import { runControllerHistory } from "./controller-history.ts";

const { CONTROLLER_SEED, CONTROLLER_SEEDS = variants({ few: "10", all: "20" }) } = process.env;
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
const seeds = CONTROLLER_SEED ? [Number(CONTROLLER_SEED)] : upTo(Number(CONTROLLER_SEEDS));

/** Whether one of the first histories breaks this invariant. `likely` is tried first, to save time. */
async function isFound(invariant: string, likely = 1): Promise<boolean> {
  for (const seed of new Set([likely, ...upTo(300)])) {
    const { violations } = await runControllerHistory(seed);
    if (violations.some((text) => text.startsWith(invariant))) return true;
  }
  return false;
}

describe("two controllers with pauses, lost and late answers, retries and a lagging API server", () => {
  it("K8S-7, K8S-10, K8S-25: only the holder writes, and no address is given twice, lost or changed", async (context) => {
    let [takeovers, allocations] = [0, 0];
    for (const seed of seeds) {
      const result = await runControllerHistory(seed);
      const { violations, transcript } = result;
      assert.deepEqual(violations, [], `CONTROLLER_SEED=${seed}\n${transcript.join("\n")}`);
      takeovers += result.takeovers;
      allocations += result.allocations;
    }
    context.diagnostic(`${takeovers} takeovers, ${allocations} allocations`);
    assert.ok(takeovers > seeds.length && allocations > seeds.length);
  });

  it("gives the same history for the same seed", async () => {
    const names = async () =>
      (await runControllerHistory(1)).transcript.map((line) =>
        line.replace(/(events\/\w+)\..*/, "$1"),
      );
    assert.deepEqual(await names(), await names());
  });

  it("finds the planted bug of writes that do not ask the Lease", async (context) => {
    context.mock.method(KubeClient.prototype, "limitedBy", function (this: KubeClient) {
      return this;
    });
    assert.ok(await isFound("write without the Lease"));
  });

  it("finds the planted bug of a holder that allocates before late writes are harmless", async (context) => {
    context.mock.method(TakeoverFence.prototype, "writeFor", () => undefined);
    assert.ok(await isFound("address twice", 19));
  });
});
