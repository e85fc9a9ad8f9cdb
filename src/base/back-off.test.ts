import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { backOffMs } from "./back-off.ts";

describe("backOffMs", () => {
  it("doubles up to the maximum, and stays there however long the failures go on", () => {
    const pauses = [0, 1, 2, 3, 32, 5000].map((failures) =>
      backOffMs({ firstMs: 200, maxMs: 1000 }, failures),
    );
    assert.deepEqual(pauses, [200, 400, 800, 1000, 1000, 1000]);
  });
});
