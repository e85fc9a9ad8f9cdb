import assert from "node:assert/strict";
import test from "node:test";
import { libc } from "./libc.ts";
import { keepReturningMemory } from "./small-heap.ts";

test("ML-205: freed memory is given back every half minute after work, and every ten minutes at rest", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const trim = t.mock.method(libc(), "malloc_trim");
  let user = 1_000_000;
  t.mock.method(process, "cpuUsage", () => ({ user, system: 0 }));
  keepReturningMemory();
  t.mock.timers.tick(29_999);
  assert.equal(trim.mock.callCount(), 0);
  t.mock.timers.tick(1);
  t.mock.timers.tick(30_000);
  const calls = trim.mock.calls.map(({ arguments: given, error }) => ({ given, error }));
  assert.deepEqual(calls, [
    { given: [0], error: undefined },
    { given: [0], error: undefined },
  ]);
  const callsIn = (intervals: number, cpuMs: number): number => {
    trim.mock.resetCalls();
    for (let left = intervals; left > 0; left--) {
      user += cpuMs * 1000;
      t.mock.timers.tick(30_000);
    }
    return trim.mock.callCount();
  };
  assert.deepEqual([callsIn(2, 90), callsIn(40, 90), callsIn(5, 400)], [2, 2, 5]);
});
