import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { readStatus } from "./read-status.ts";

describe("the page /status", () => {
  it("ST-64: counts as no answer if a part of it lacks its fields", () => {
    const text = JSON.stringify({ self: "n1", wire: {} });
    assert.deepEqual(readStatus({ from: "n1", text, askedMs: [0, 1] }), {
      from: "n1",
      error: "the page is not a speaker's",
    });
  });
});
