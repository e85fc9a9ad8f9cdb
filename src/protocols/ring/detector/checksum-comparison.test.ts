import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ChecksumComparison } from "./checksum-comparison.ts";

describe("the comparison of checksums", () => {
  it("asks for an exchange once they differ for long, and ever more rarely while that does not help", () => {
    const comparison = new ChecksumComparison();
    const exchanges: number[] = [];
    for (let nowMs = 0; nowMs <= 10_000; nowMs += 100) {
      const at = { nowMs, delayMs: 400 };
      if (comparison.isExchangeDue("a", { own: 1, received: 2 }, at)) exchanges.push(nowMs);
    }
    assert.deepEqual(exchanges, [400, 1200, 2800, 6000]);
    assert.ok(
      !comparison.isExchangeDue("a", { own: 2, received: 2 }, { nowMs: 10_100, delayMs: 400 }),
    );
    assert.ok(
      !comparison.isExchangeDue("a", { own: 3, received: 2 }, { nowMs: 10_200, delayMs: 400 }),
    );
    assert.ok(
      comparison.isExchangeDue("a", { own: 3, received: 2 }, { nowMs: 10_600, delayMs: 400 }),
    );
  });

  it("asks for nothing if they are equal", () => {
    const comparison = new ChecksumComparison();
    for (const nowMs of [0, 10_000]) {
      assert.ok(!comparison.isExchangeDue("a", { own: 5, received: 5 }, { nowMs, delayMs: 1 }));
    }
  });
});
