import assert from "node:assert/strict";
import { it } from "node:test";
import { executedRanges } from "./baselines.ts";

it("takes the count of the innermost range, in whichever order V8 lists them", () => {
  const counted = [
    { startOffset: 20, endOffset: 30, count: 2 },
    { startOffset: 0, endOffset: 100, count: 1 },
    { startOffset: 90, endOffset: 100, count: 0 },
    { startOffset: 10, endOffset: 50, count: 0 },
  ];
  assert.deepEqual(executedRanges(counted), [
    [0, 10],
    [20, 30],
    [50, 90],
  ]);
  assert.deepEqual(executedRanges([]), []);
});
