import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { BroadcastQueue, type Outgoing } from "./broadcast-queue.ts";

/** A message of `bytes` bytes. The tests look at its text. */
function message(text: string, bytes = 40): Outgoing {
  const message = { kind: "user", payload: new TextEncoder().encode(text) } as const;
  return { message, bytes: new Uint8Array(bytes) };
}

function texts(taken: readonly Outgoing[]): string[] {
  return taken.map(({ message }) =>
    message.kind === "user" ? new TextDecoder().decode(message.payload) : "",
  );
}

describe("the queue of gossip messages", () => {
  it("ML-91: gives the fewest transmissions first, then the larger, then the newer", () => {
    const queue = new BroadcastQueue();
    queue.add("a", message("small", 30));
    queue.add("b", message("large", 50));
    queue.add("c", message("small and newer", 30));
    assert.deepEqual(texts(queue.take(1400, 4)), ["large", "small and newer", "small"]);
    queue.add("d", message("fresh", 30));
    assert.deepEqual(texts(queue.take(1400, 4)), ["fresh", "large", "small and newer", "small"]);
  });

  it("ML-91: drops a message after as many transmissions as the limit says", () => {
    const queue = new BroadcastQueue();
    queue.add("a", message("a"));
    for (let sent = 0; sent < 4; sent++) assert.equal(queue.take(1400, 4).length, 1);
    assert.equal(queue.size, 0);
    assert.deepEqual(queue.take(1400, 4), []);
  });

  it("ML-92: replaces an older message about the same member", () => {
    const queue = new BroadcastQueue();
    queue.add("a", message("old"));
    queue.take(1400, 4);
    queue.add("a", message("new"));
    assert.equal(queue.size, 1);
    assert.deepEqual(texts(queue.take(1400, 4)), ["new"]);
    assert.ok(queue.has("a"));
  });

  it("ML-93: counts two bytes for each message beside its length, and fills gaps with smaller messages", () => {
    const queue = new BroadcastQueue();
    queue.add("a", message("large", 60));
    queue.add("b", message("larger", 70));
    queue.add("c", message("small", 30));
    assert.deepEqual(texts(queue.take(70 + 2 + 30 + 2, 4)), ["larger", "small"]);
    assert.deepEqual(texts(queue.take(61, 4)), ["small"]);
  });

  it("ML-91: sends every message exactly as often as the limit says, whatever room there is", () => {
    const adds = fc.array(fc.integer({ min: 24, max: 200 }), { minLength: 1, maxLength: 40 });
    fc.assert(
      fc.property(
        adds,
        fc.integer({ min: 202, max: 1400 }),
        fc.integer({ min: 1, max: 16 }),
        (sizes, room, limit) => {
          const queue = new BroadcastQueue();
          for (const [at, size] of sizes.entries()) queue.add(`${at}`, message(`${at}`, size));
          const sent = new Map<string, number>();
          while (queue.size > 0) {
            const taken = queue.take(room, limit);
            const bytes = taken.reduce((sum, message) => sum + message.bytes.length + 2, 0);
            assert.ok(taken.length > 0 && bytes <= room);
            for (const text of texts(taken)) sent.set(text, (sent.get(text) ?? 0) + 1);
          }
          assert.deepEqual(
            [...sent.values()],
            sizes.map(() => limit),
          );
        },
      ),
    );
  });
});
