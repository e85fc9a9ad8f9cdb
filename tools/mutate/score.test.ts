import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Mutant } from "./mutants.ts";
import { sampleOf, scoreLine } from "./score.ts";

const mutants: Mutant[] = Array.from({ length: 1000 }, (_, index) => ({
  file: index < 900 ? "large.ts" : "small.ts",
  line: 1,
  offset: index,
  original: "true",
  replacement: "false",
}));

describe("npm run mutate", () => {
  it("draws the same sample for a seed, in any order of the files, and another for another seed", () => {
    const sample = sampleOf(mutants, 100, "1");
    assert.equal(new Set(sample).size, 100);
    assert.deepEqual(sampleOf(mutants.toReversed(), 100, "1"), sample);
    assert.deepEqual(sampleOf(mutants, 200, "1").slice(0, 100), sample);
    assert.ok(new Set(sampleOf(mutants, 100, "2")).intersection(new Set(sample)).size < 25);
    assert.equal(sampleOf(mutants, Infinity, "1").length, 1000);
  });

  it("gives each mutant the same chance, and not each file", () => {
    const small = sampleOf(mutants, 300, "1").filter(({ file }) => file === "small.ts");
    assert.ok(small.length > 15 && small.length < 45, `${small.length} of 300`);
  });

  it("counts a timeout as caught and code that no test runs as survived, and rounds down", () => {
    assert.equal(
      scoreLine("src/ipam", ["caught", "caught", "caught", "timeout", "survived", "uncovered"]),
      "src/ipam: 4 of 6 caught, 66 % (1 by timeout; 1 run by no test)",
    );
    assert.equal(scoreLine("src/empty", []), "src/empty: no mutants");
  });
});
