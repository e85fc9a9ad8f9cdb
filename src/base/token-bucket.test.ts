import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TokenBucket } from "./token-bucket.ts";

describe("TokenBucket", () => {
  it("allows its capacity at once, and then one in each interval", () => {
    const bucket = new TokenBucket(2, 1000);
    const spent = [5000, 5000, 5000, 5999, 6000, 6000].map((nowMs) => bucket.spend(nowMs));
    assert.deepEqual(spent, [true, true, false, false, true, false]);
  });

  it("saves no more than its capacity", () => {
    const bucket = new TokenBucket(2, 1000);
    bucket.spend(0, 2);
    assert.equal(bucket.available(60_000), 2);
  });

  it("takes nothing if there is not enough", () => {
    const bucket = new TokenBucket(4, 1000);
    assert.deepEqual([bucket.spend(0, 5), bucket.available(0)], [false, 4]);
  });

  it("delays the next token by a debt", () => {
    const bucket = new TokenBucket(1, 100);
    assert.equal(bucket.waitMs(0), 0);
    bucket.borrow(0, 3);
    assert.deepEqual([bucket.waitMs(0), bucket.waitMs(250), bucket.waitMs(300)], [300, 50, 0]);
  });
});
