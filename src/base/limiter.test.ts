import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import { Limiter } from "./limiter.ts";

/** Tasks that run until the test ends them. `begun` has their names, in order. */
function tasksOf(limiter: Limiter) {
  const begun = new Map<string, PromiseWithResolvers<string>>();
  const add = (name: string, isUrgent = false): Promise<string> =>
    limiter.run(() => begun.set(name, Promise.withResolvers()).get(name)!.promise, { isUrgent });
  return { begun, add };
}

describe("Limiter", () => {
  it("runs no more than its limit, then urgent tasks, then the others in order", async () => {
    const limiter = new Limiter(2);
    const { begun, add } = tasksOf(limiter);
    const results = Promise.all([add("a"), add("b"), add("c"), add("d"), add("urgent", true)]);
    assert.deepEqual([...begun.keys()], ["a", "b"]);
    const running: number[] = [];
    for (const [name, task] of begun) {
      assert.equal(limiter.isIdle, false);
      task.resolve(name);
      await settled();
      running.push(begun.size - running.length - 1);
    }
    assert.deepEqual([...begun.keys()], ["a", "b", "urgent", "c", "d"]);
    assert.deepEqual(running, [2, 2, 2, 1, 0]);
    assert.deepEqual(await results, ["a", "b", "c", "d", "urgent"]);
    assert.equal(limiter.isIdle, true);
  });

  it("gives the place of a failed task to one that waits, and not to a new one", async () => {
    const { begun, add } = tasksOf(new Limiter(1));
    const failing = add("failing");
    void add("waiting");
    begun.get("failing")!.reject(new Error("no"));
    await assert.rejects(failing, /no/);
    void add("new");
    await settled();
    assert.deepEqual([...begun.keys()], ["failing", "waiting"]);
  });
});
