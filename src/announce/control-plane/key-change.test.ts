import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KeyChange } from "./key-change.ts";
import { parseReport } from "./pod-report.ts";

/** Each call reads this key for so many seconds, beside a member with that report. It returns the keys in use, and the laggards. */
function pod(): (seconds: number, key: string, report: string) => string {
  const change = new KeyChange("A");
  let nowMs = 0;
  return (seconds, key, report) => {
    const others = [{ name: "n2", ...parseReport(report) }];
    for (let count = 0; count < seconds; count++) change.review(key, others, (nowMs += 1000));
    return [change.digests.join(""), ...change.laggards].join(" ");
  };
}

describe("a change of the control plane pods' key", () => {
  it("CP-21: a key counts when it is read twice, and the former one until all have had it for ten minutes", () => {
    const reads = pod();
    assert.deepEqual(
      [
        reads(1, "half", ",,key=A"),
        reads(1, "B", ",,key=A"),
        reads(61, "B", ",,key=A"),
        reads(700, "B", ",,key=A"),
      ],
      ["A", "A", "BA", "BA n2"],
    );
    assert.deepEqual([reads(600, "B", ",,key=B"), reads(1, "B", ",,key=B")], ["BA", "B"]);
  });

  it("CP-21: of more than three former keys those stay that a member uses", () => {
    const reads = pod();
    assert.equal(["B", "C", "D", "E", "F"].map((key) => reads(2, key, ",,key=A")).at(-1), "FAED");
  });

  it("CP-21: the pod of an earlier release lags only after a change", () => {
    const reads = pod();
    assert.deepEqual([reads(100, "A", "ready,"), reads(700, "B", "ready,")], ["A", "BA n2"]);
  });
});
