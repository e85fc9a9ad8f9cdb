/** The verdicts of `npm run bench -- harm`. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { harmTable, type HarmRow, isBroken, verdictOf } from "../bench/rigs/harm-table.ts";

const none = { delayed: 0, failed: 0, reset: 0, hung: 0, longestWaitMs: 5 };
const row = (outcomes: HarmRow["outcomes"], address: "stays" | "returns" = "stays"): HarmRow => ({
  fault: { title: "a fault", address, cause: () => Promise.resolve() },
  outcomes,
});

const verdictsOf = (found: HarmRow): string[] =>
  ["New connections", "Open connections", "ARP"].map((measure) => verdictOf(found, measure));

describe("the table of harm", () => {
  it("judges by the worse install, and one broken connection counts", () => {
    const metallb = { ...none, longestWaitMs: 4000 };
    const found = row({ metallb, default: none, tutorial: { ...none, hung: 1 } });
    assert.deepEqual(verdictsOf(found), ["the same", "**worse**", "better"]);
    assert.equal(isBroken(found), true);
  });

  it("takes a few attempts more or less as the same", () => {
    const ours = { ...none, delayed: 8, longestWaitMs: 100 };
    const found = row({ metallb: { ...none, delayed: 6 }, default: ours });
    assert.deepEqual(verdictsOf(found), ["the same", "the same", "the same"]);
  });

  it("names the cost of an owner that returns, and accepts it", () => {
    const found = row({ metallb: none, default: { ...none, reset: 24 } }, "returns");
    assert.deepEqual(
      [verdictsOf(found), isBroken(found)],
      [["the same", "worse", "the same"], false],
    );
  });

  it("accepts that a session strays for a time, but not that it loses its pod", () => {
    const kept = { lost: 0, strayed: 0 };
    const brokenBy = (udp: typeof kept): boolean =>
      isBroken(
        row(
          { metallb: none, recommended: { ...none, sessions: { sticky: kept, udp } } },
          "returns",
        ),
      );
    assert.deepEqual(
      [0, 1].map((lost) => brokenBy({ lost, strayed: 9 })),
      [false, true],
    );
  });

  it("gives no verdict without MetalLB's figures", () => {
    assert.match(
      harmTable([row({ default: none })], ["metallb", "default"]),
      /^\| a fault \| not measured \| 0\.01 s \| not compared \|$/m,
    );
  });
});
