import assert from "node:assert/strict";
import { it } from "node:test";
import { GatheredWork } from "./gathered-work.ts";

it("ML-206: work waits ten times as long as it last took, up to a second, and as usual after a pause", (context) => {
  let [nowMs, takesMs, runs] = [0, 0, 0];
  context.mock.timers.enable({ apis: ["setTimeout"] });
  context.mock.method(performance, "now", () => nowMs);
  const work = new GatheredWork(20, () => {
    nowMs += takesMs;
    runs++;
  });
  const waitAfter = (lastMs: number, idleMs = 0): number => {
    const wait = (): number => {
      const before = runs;
      for (let ms = 1; ms <= 2000; ms++) {
        work.request();
        nowMs++;
        context.mock.timers.tick(1);
        if (runs > before) return ms;
      }
      return assert.fail("the work did not run");
    };
    takesMs = lastMs;
    wait();
    nowMs += idleMs;
    return wait();
  };
  assert.deepEqual(
    [waitAfter(1), waitAfter(30), waitAfter(500), waitAfter(30, 300)],
    [20, 300, 1000, 20],
  );
});
