import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { VirtualTime } from "../../../test/support/virtual-time.ts";
import { SharedTimer } from "./shared-timers.ts";

function repeating(context: TestContext, ms: number) {
  context.after(() => {
    timer.cancel();
    SharedTimer.endSharing();
  });
  const time = new VirtualTime(context);
  const ranAt: number[] = [];
  const timer = SharedTimer.every(ms, () => ranAt.push(time.nowMs));
  const wake = (count: number): void => {
    for (let left = count; left > 0; left--) {
      SharedTimer.share(time.nowMs + 200);
      time.advance(200);
    }
  };
  return { time, ranAt, timer, wake };
}

describe("ML-204: a shared timer", () => {
  it("runs with the last wake-up before its time, and causes none", (context) => {
    const { time, ranAt, wake } = repeating(context, 500);
    wake(7);
    assert.deepEqual([ranAt, time.pending], [[400, 800, 1200], 0]);
  });

  it("runs once in a wake-up, however short its period", (context) => {
    const { ranAt, wake } = repeating(context, 10);
    wake(3);
    assert.deepEqual(ranAt, [0, 200, 400]);
  });

  it("keeps its own time before and after the sharing", (context) => {
    const { time, ranAt, wake } = repeating(context, 500);
    time.advance(550);
    wake(1);
    SharedTimer.endSharing();
    time.advance(1000);
    assert.deepEqual(ranAt, [500, 1000, 1500]);
  });

  it("does not run after other work of the same wake-up has cancelled it", (context) => {
    const { ranAt, timer, wake } = repeating(context, 100);
    timer.cancel();
    new SharedTimer(() => timer.cancel()).set(50);
    timer.set(100);
    wake(3);
    assert.deepEqual(ranAt, []);
  });
});
