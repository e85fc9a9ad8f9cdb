import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { andMore, counted, firstFew, listWithMore } from "./text.ts";

describe("counts and lists in messages", () => {
  it("uses the singular only for one", () => {
    const texts = [0, 1, 2].map((count) => counted(count, "node"));
    assert.deepEqual(texts, ["0 nodes", "1 node", "2 nodes"]);
  });

  it("counts the items beyond the limit, and only those", () => {
    const forms = (max: number): unknown[] =>
      [listWithMore, firstFew, andMore].map((form) => form(["a", "b", "c"], max));
    assert.deepEqual(forms(2), [["a", "b", "and 1 more"], "a, b, 1 more", "a, b and 1 more"]);
    assert.deepEqual(forms(3), [["a", "b", "c"], "a, b, c", "a, b, c"]);
  });
});
