/** A hash of Node stands in for the kernel's here. test/forwarding has real packets. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { describe, it } from "node:test";
import { hashRange, rendezvousDraws } from "./rendezvous-rules.ts";

const flowCount = 40_000;
const hashes = new Map<string, Uint32Array>();

function hashesOf(node: string): Uint32Array {
  const bytes = () =>
    hash("shake128", node, { outputEncoding: "buffer", outputLength: 4 * flowCount });
  if (!hashes.has(node))
    hashes.set(
      node,
      new Uint32Array(Uint8Array.from(bytes()).buffer).map((hash) => hash % hashRange),
    );
  return hashes.get(node)!;
}

/** The node of each flow. The rules of a `dead` node pick nothing. */
function picks(weights: Record<string, number>, dead = ""): string[] {
  const draws = rendezvousDraws(new Map(Object.entries(weights)))
    .filter(({ node }) => node !== dead)
    .map((draw) => ({ ...draw, own: hashesOf(draw.node) }));
  return Array.from(
    { length: flowCount },
    (_, flow) => draws.find(({ own, below }) => own[flow]! < below)!.node,
  );
}

const nodesWith = (count: number, pods: (index: number) => number) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`node${index}`, pods(index)]));

describe("BAL-2: rendezvous hashing by rules", () => {
  const clusters = {
    "one node": { a: 2 },
    "three pods beside one": { a: 3, b: 1 },
    "four nodes": nodesWith(4, () => 1),
    "16 nodes": nodesWith(16, () => 1),
    "16 nodes with up to three pods": nodesWith(16, (index) => 1 + (index % 3)),
    "eight nodes with hundreds of pods": nodesWith(8, (index) => 100 + 10 * index),
  };
  for (const [title, weights] of Object.entries<Record<string, number>>(clusters)) {
    it(`gives each pod its share within 12 %: ${title}`, () => {
      const total = Object.values(weights).reduce((sum, pods) => sum + pods);
      const byNode = Map.groupBy(picks(weights), String);
      for (const [node, pods] of Object.entries(weights)) {
        const ratio = byNode.get(node)!.length / ((flowCount * pods) / total);
        assert.ok(Math.abs(ratio - 1) < 0.12, `${node}: ${ratio}`);
      }
    });
  }

  it("moves next to no flow between two other nodes when one comes, goes, or gains a pod", () => {
    for (const count of [2, 3, 4, 8, 16]) {
      const weights = nodesWith(count, () => 1);
      const before = picks(weights);
      for (const [node, pods] of [
        ["node1", 2],
        ["node1b", 1],
      ] as const) {
        const moved = picks({ ...weights, [node]: pods }).filter(
          (now, flow) => now !== before[flow] && now !== node,
        );
        assert.ok(moved.length <= flowCount / 50, `${count} nodes, ${node}: ${moved.length}`);
      }
    }
  });

  it("FWD-3: the node that had a flow is its second choice when that node's pod terminates", () => {
    const before = picks({ a: 1, b: 1, c: 1 });
    const [ofB, ofC] = [picks({ a: 1, c: 1 }), picks({ a: 1, b: 1 })];
    const lost = picks({ b: 1, c: 1 }).filter(
      (first, flow) => before[flow] === "a" && (first === "b" ? ofB : ofC)[flow] !== "a",
    );
    assert.equal(lost.length, 0);
  });

  it("shares out only the flows of a dead node, without new rules", () => {
    const weights = nodesWith(4, () => 1);
    const [before, after] = [picks(weights), picks(weights, "node2")];
    assert.ok(after.every((node, flow) => node === before[flow] || before[flow] === "node2"));
    for (const flows of Map.groupBy(after, String).values())
      assert.ok(Math.abs((3 * flows.length) / flowCount - 1) < 0.1);
  });
});
