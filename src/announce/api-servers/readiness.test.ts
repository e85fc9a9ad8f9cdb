import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { afterRound, type ServerHealth, writerAmong } from "./index.ts";

/** Servers are the letters a to c. Each round has those that passed, and its result those that count as ready. */
function readyAfter(first: string, ...rounds: string[]): string[] {
  let state: ReadonlyMap<string, ServerHealth> = new Map(
    ["a", "b", "c"].map((name) => [name, { isReady: first.includes(name), against: 0 }]),
  );
  return rounds.map((passed) => {
    state = afterRound(state, new Set(passed));
    return [...state].flatMap(([name, { isReady }]) => (isReady ? name : [])).join("");
  });
}

describe("the readiness of API servers", () => {
  it("CP-2: a server leaves after two failures in a row, and returns after three successes", () => {
    assert.deepEqual(readyAfter("abc", "bc", "abc", "bc", "bc"), ["abc", "abc", "abc", "bc"]);
    assert.deepEqual(readyAfter("bc", "abc", "bc", "abc", "abc", "abc"), [
      "bc",
      "bc",
      "bc",
      "bc",
      "abc",
    ]);
  });

  it("CP-2: rounds that no server passes change nothing", () => {
    assert.deepEqual(readyAfter("ab", "", "", ""), ["ab", "ab", "ab"]);
  });

  it("CP-2: servers that pass count at once if no other is left", () => {
    assert.deepEqual(readyAfter("", "ab"), ["ab"]);
    assert.deepEqual(readyAfter("a", "b", "b"), ["a", "b"]);
  });

  it("CP-3: the writer is beside an API server if a speaker runs there", () => {
    const servers = [{ address: "192.0.2.2", port: 6443, nodeName: "m" }];
    assert.equal(writerAmong(["z", "m", "a"], servers), "m");
    assert.equal(writerAmong(["z", "a"], servers), "a");
  });
});
