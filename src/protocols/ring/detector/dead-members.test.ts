import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { DeadMembers } from "./dead-members.ts";

describe("dead members", () => {
  it("ML-153: get a packet now and then for a day, and are forgotten then", () => {
    const members = new DeadMembers();
    members.add("a", { address: "10.0.0.1", port: 7946 }, 0);
    const dayMs = 24 * 3_600_000;
    const attempts = [dayMs, dayMs + 1000, dayMs + 2000].map(
      (nowMs) => members.due(new Set(["a"]), nowMs).length,
    );
    assert.deepEqual(attempts, [1, 0, 0]);
    assert.ok(!members.has("a"));
  });
});
