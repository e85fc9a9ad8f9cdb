import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { ReportBacklog } from "./report-backlog.ts";

function heldWith(count: number) {
  const [backlog, made] = [new ReportBacklog(), [] as number[]];
  const add = (number: number) => backlog.add(() => made.push(number));
  backlog.hold();
  for (let number = 0; number < count; number++) add(number);
  return { backlog, made, add };
}

const upTo = (count: number) => Array.from({ length: count }, (_, at) => at);

describe("reports of a pass", () => {
  it("L2-59: wait for its end, then take several turns, and later ones do not overtake them", async () => {
    const { backlog, made, add } = heldWith(70);
    await nextTurn();
    assert.deepEqual(made, []);
    backlog.release();
    add(70);
    assert.deepEqual(made, upTo(50));
    await nextTurn();
    add(71);
    assert.deepEqual(made, upTo(72));
  });

  it("L2-59: wait for the next pass too, but not when the speaker stops", async () => {
    const { backlog, made } = heldWith(200);
    backlog.release();
    backlog.hold();
    await nextTurn();
    assert.equal(made.length, 50);
    backlog.flush();
    assert.deepEqual(made, upTo(200));
  });

  it("L2-59: are made during a pass that never ends", () => {
    const { made } = heldWith(30_000);
    assert.deepEqual(made, upTo(10_000));
  });
});
