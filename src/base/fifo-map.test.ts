import assert from "node:assert/strict";
import { it } from "node:test";
import { FifoMap } from "./fifo-map.ts";

it("a FifoMap has the first entry of a Map after any changes, also after it was empty", () => {
  const [queue, plain] = [new FifoMap<number, number>(), new Map<number, number>()];
  for (let step = 0, random = 1; step < 3000; step++) {
    random = (random * 48_271) % 2_147_483_647;
    const key = random % (step < 1000 ? 3 : 40);
    plain.delete(key);
    if (random % 7 < 3) queue.delete(key);
    else for (const add of [queue.push.bind(queue), plain.set.bind(plain)]) add(key, step);
    if (random % 5 === 0) continue;
    assert.deepEqual([queue.first, queue.size], [plain.entries().next().value, plain.size]);
  }
});
