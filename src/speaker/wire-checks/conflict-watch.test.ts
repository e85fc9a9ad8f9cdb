import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ConflictWatch } from "./conflict-watch.ts";
import { NodeAddresses } from "./node-addresses.ts";

describe("the search for the cause of a conflict", () => {
  /** How often the pods are listed when a machine claims an address, while n4 is no member. */
  function listsWith(missing: readonly string[]): number {
    const nodes = new NodeAddresses();
    const addresses = [{ type: "InternalIP", address: "192.0.2.4" }];
    nodes.set("n4", { metadata: { name: "n4" }, status: { addresses } });
    let lists = 0;
    const none = new Set<string>();
    const watch = new ConflictWatch({
      metrics: {} as never,
      nodes,
      ask: () => undefined,
      nodeWith: () => undefined,
      isMember: () => false,
      isUsed: () => false,
      reach: () => ({
        port: 7946,
        members: none,
        missing,
        unreadable: none,
        listAgain: () => lists++,
      }),
      periodMs: () => 1000,
      onChange: () => undefined,
    });
    watch.addUse({
      ip: "192.0.2.200",
      mac: "02:00:00:00:00:04",
      on: "eth0",
      kind: "claims",
      confirmed: "no",
    });
    watch.close();
    return lists;
  }

  it("ML-152: lists the pods again if a node is neither a member nor known to have a speaker", () => {
    assert.deepEqual([listsWith([]), listsWith(["192.0.2.4"])], [1, 0]);
  });
});
