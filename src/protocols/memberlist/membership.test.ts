import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { type AliveMessage, isUsable, ourVersions } from "./member.ts";
import { Membership, type MembershipEffect } from "./membership.ts";
import { lanTimings } from "./timings.ts";

const none = new Uint8Array();
const own = Uint8Array.of(10, 0, 0, 1);

function table(): Membership {
  const options = { name: "self", addr: own, port: 7946, meta: none, timings: lanTimings };
  const membership = new Membership(options);
  membership.start(0);
  return membership;
}

function alive(node: string, incarnation: number, more: Partial<AliveMessage> = {}): AliveMessage {
  const addr = node === "self" ? own : Uint8Array.of(10, 0, 0, 2);
  return {
    kind: "alive",
    node,
    incarnation,
    addr,
    port: 7946,
    meta: none,
    vsn: ourVersions,
    ...more,
  };
}

function report(kind: "suspect" | "dead", node: string, incarnation: number, from = "other") {
  return { kind, node, incarnation, from } as never;
}

const kinds = (effects: readonly MembershipEffect[]): string[] => effects.map(({ kind }) => kind);

describe("the table of members", () => {
  it("ML-100: adds an unknown member, and passes the message on", () => {
    assert.deepEqual(kinds(table().alive(alive("x", 1), 1)), ["broadcast", "joined"]);
  });

  it("ML-72: takes port 0 for its own port", () => {
    const ring = table();
    ring.alive(alive("x", 1, { port: 0 }), 1);
    assert.equal(ring.get("x")!.port, 7946);
    assert.deepEqual(ring.alive(alive("x", 1), 2), []);
    assert.deepEqual(kinds(ring.alive(alive("x", 1, { port: 7947 }), 3)), ["conflict"]);
    assert.deepEqual(ring.alive(alive("self", 1, { port: 0 }), 4), []);
  });

  it("ML-100: ignores the same or an earlier incarnation, and reports an update if a later one has other metadata", () => {
    const ring = table();
    ring.alive(alive("x", 5), 1);
    assert.deepEqual(ring.alive(alive("x", 5), 2), []);
    assert.deepEqual(ring.alive(alive("x", 4), 2), []);
    assert.deepEqual(kinds(ring.alive(alive("x", 6), 2)), ["broadcast"]);
    const meta = Uint8Array.of(1);
    assert.deepEqual(kinds(ring.alive(alive("x", 7, { meta }), 2)), ["broadcast", "updated"]);
  });

  it("announces changed metadata of this speaker with a new incarnation, and with each refutation", () => {
    const ring = table();
    const meta = Uint8Array.of(1);
    const effects = ring.setMeta(meta, 1);
    assert.deepEqual(kinds(effects), ["broadcast", "updated"]);
    const message = { kind: "alive", node: "self", incarnation: 2, addr: own, port: 7946, meta };
    assert.deepEqual(effects[0], { kind: "broadcast", message: { ...message, vsn: ourVersions } });
    assert.deepEqual(ring.setMeta(Uint8Array.of(1), 2), []);
    assert.deepEqual(ring.alive({ ...alive("self", 2), meta }, 3), []);
    ring.suspect(report("suspect", "self", 2), 4);
    assert.deepEqual([ring.self!.incarnation, ring.self!.meta], [3, meta]);
  });

  it("uses metadata that is set before the start, and ignores changes after leaving", () => {
    const options = { name: "self", addr: own, port: 7946, meta: none, timings: lanTimings };
    const ring = new Membership(options);
    assert.deepEqual(ring.setMeta(Uint8Array.of(1), 0), []);
    ring.start(0);
    assert.deepEqual([ring.self!.incarnation, ring.self!.meta], [1, Uint8Array.of(1)]);
    ring.leave(1);
    assert.deepEqual(ring.setMeta(none, 2), []);
    assert.equal(ring.self!.state, "left");
  });

  it("ML-100: ignores invalid versions, and more than 512 bytes of metadata", () => {
    for (const vsn of [
      [0, 5, 2],
      [1, 0, 2],
      [5, 1, 2],
    ]) {
      assert.deepEqual(table().alive(alive("x", 1, { vsn: Uint8Array.from(vsn) }), 1), []);
    }
    assert.deepEqual(table().alive(alive("x", 1, { meta: new Uint8Array(513) }), 1), []);
  });

  it("ML-100, ML-109: reports a conflict if a living or dead member gets another address, and a return if it had left", () => {
    const moved = alive("x", 1, { addr: Uint8Array.of(10, 0, 0, 9) });
    const after = (change: (ring: Membership) => unknown, incarnation: number): string[] => {
      const ring = table();
      ring.alive(alive("x", 3), 1);
      change(ring);
      return kinds(ring.alive({ ...moved, incarnation }, 4));
    };
    const dies = (ring: Membership) => ring.dead(report("dead", "x", 3), 3);
    assert.deepEqual(
      [1, 3, 4].map((incarnation) => after(() => undefined, incarnation)),
      [["conflict"], ["conflict"], ["conflict", "broadcast", "suspected"]],
    );
    assert.deepEqual([after(dies, 1), after(dies, 3)], [["conflict"], ["conflict"]]);
    const other = table();
    other.alive(alive("x", 3), 1);
    other.dead(report("dead", "x", 3, "x"), 3);
    assert.deepEqual(kinds(other.alive(moved, 4)), ["broadcast", "joined"]);
    assert.equal(other.get("x")!.address, "10.0.0.9");
  });

  it("ML-109: suspects a living member if a later incarnation comes from another address, until it refutes", () => {
    const moved = alive("x", 4, { addr: Uint8Array.of(10, 0, 0, 9) });
    for (const isThere of [true, false]) {
      const ring = table();
      ring.alive(alive("x", 3), 1);
      ring.alive(moved, 2);
      if (isThere) ring.alive(alive("x", 4), 3);
      ring.alive(moved, 4);
      assert.equal(ring.get("x")!.address, isThere ? "10.0.0.2" : "10.0.0.9");
      assert.equal(ring.get("x")!.state, "alive");
    }
    const own = table();
    own.alive({ ...moved, node: "self", incarnation: 9 }, 2);
    assert.equal(own.self!.state, "alive");
  });

  it("reports a conflict once, and again if the state of the known member changes", () => {
    const ring = table();
    ring.alive(alive("x", 3), 1);
    const [here, there] = [9, 10].map((last) =>
      alive("x", 1, { addr: Uint8Array.of(10, 0, 0, last) }),
    );
    const tell = (message: AliveMessage): number => ring.alive(message, 2).length;
    assert.deepEqual([here!, here!, there!, there!].map(tell), [1, 0, 1, 0]);
    ring.suspect(report("suspect", "x", 3), 3);
    assert.deepEqual([there!, there!].map(tell), [1, 0]);
    ring.alive(alive("x", 4), 4);
    assert.deepEqual([there!, there!].map(tell), [1, 0]);
  });

  it("ML-109: accepts a dead member at another address with its refutation, while MetalLB waits for 30 s", () => {
    const ring = table();
    ring.alive(alive("x", 3), 1);
    ring.dead(report("dead", "x", 3), 2);
    const moved = alive("x", 4, { addr: Uint8Array.of(10, 0, 0, 9) });
    assert.deepEqual(kinds(ring.alive(moved, 3)), ["broadcast", "joined"]);
    assert.equal(ring.get("x")!.address, "10.0.0.9");
    // If the member at the old address is alive after all, it is the one in conflict.
    assert.deepEqual(kinds(ring.alive(alive("x", 4), 4)), ["conflict"]);
    assert.deepEqual(ring.dead(report("dead", "x", 3), 5), []);
    ring.suspect(report("suspect", "x", 4), 6);
    assert.deepEqual(kinds(ring.alive(alive("x", 4), 7)), ["conflict"]);
    assert.deepEqual(kinds(ring.alive(alive("x", 5), 7)), ["cleared", "broadcast", "updated"]);
    assert.equal(ring.get("x")!.address, "10.0.0.2");
  });

  it("ML-101, ML-103, ML-157: passes a suspicion on, keeps the suspect usable, and reports no change", () => {
    const ring = table();
    ring.alive(alive("x", 1), 1);
    assert.deepEqual(kinds(ring.suspect(report("suspect", "x", 1), 2)), ["broadcast", "suspected"]);
    assert.ok(isUsable(ring.get("x")!));
    assert.deepEqual(ring.suspect(report("suspect", "unknown", 1), 2), []);
    assert.deepEqual(ring.suspect(report("suspect", "x", 0, "third"), 2), []);
  });

  it("ML-73, ML-106: takes its own suspicion from another table for no confirmation", () => {
    const ring = table();
    ring.alive(alive("x", 1), 1);
    const [, first] = ring.suspect(report("suspect", "x", 1, "self"), 2);
    assert.deepEqual(ring.suspect(report("suspect", "x", 1, "self"), 500), [first]);
    ring.suspect(report("suspect", "x", 1, "other"), 600);
    assert.deepEqual(ring.suspect(report("suspect", "x", 1, "other"), 700), []);
  });

  it("ML-101: ends a suspicion if the member refutes it with a later incarnation", () => {
    const ring = table();
    ring.alive(alive("x", 1), 1);
    ring.suspect(report("suspect", "x", 1), 2);
    assert.deepEqual(kinds(ring.alive(alive("x", 2), 3)), ["cleared", "broadcast"]);
    assert.deepEqual(ring.suspicionOver("x", 60_000), []);
  });

  it("ML-102: believes a death with the same incarnation, once, and none with an earlier one", () => {
    const ring = table();
    ring.alive(alive("x", 2), 1);
    assert.deepEqual(ring.dead(report("dead", "x", 1), 2), []);
    assert.deepEqual(kinds(ring.dead(report("dead", "x", 2), 2)), ["broadcast", "left"]);
    assert.equal(ring.get("x")!.state, "dead");
    assert.deepEqual(ring.dead(report("dead", "x", 2), 3), []);
  });

  it("ML-102: keeps a dead member dead for each incarnation that is reported dead, even if it never saw that one", () => {
    const ring = table();
    ring.alive(alive("x", 2), 1);
    ring.dead(report("dead", "x", 2), 2);
    assert.deepEqual(ring.dead(report("dead", "x", 4), 3), []);
    assert.deepEqual(ring.alive(alive("x", 4), 4), []);
    assert.deepEqual(kinds(ring.alive(alive("x", 5), 5)), ["broadcast", "joined"]);
  });

  it("ML-102, ML-174: marks a member as left after its own message, in any packet and repeatedly", () => {
    const ring = table();
    ring.alive(alive("x", 2), 1);
    ring.dead(report("dead", "x", 2, "x"), 2);
    ring.dead(report("dead", "x", 2, "x"), 3);
    assert.equal(ring.get("x")!.state, "left");
  });

  it("ML-104, ML-105: refutes that this speaker is suspect or dead, with a higher incarnation than the reported one", () => {
    for (const kind of ["suspect", "dead"] as const) {
      const ring = table();
      const effects = ring[kind](report(kind, "self", 7), 1);
      assert.deepEqual(kinds(effects), ["broadcast", "refuted"]);
      assert.equal(ring.self!.incarnation, 8);
      assert.equal(ring.self!.state, "alive");
    }
  });

  it("ML-175: does not refute an echo of its own message, but another speaker with its name", () => {
    const ring = table();
    assert.deepEqual(ring.alive(alive("self", 1), 1), []);
    assert.deepEqual(kinds(ring.alive(alive("self", 4), 2)), ["broadcast", "refuted"]);
    assert.equal(ring.self!.incarnation, 5);
  });

  it("ML-107: declares the member dead at the end of a suspicion, even if the timer is a little early", () => {
    const ring = table();
    ring.alive(alive("x", 1), 0);
    ring.suspect(report("suspect", "x", 1), 0);
    assert.deepEqual(ring.suspicionOver("x", 3000), []);
    const effects = ring.suspicionOver("x", 3999.999);
    assert.deepEqual(kinds(effects), ["cleared", "broadcast", "left"]);
  });

  it("ML-108: does not add this speaker again after it left", () => {
    const ring = table();
    assert.deepEqual(kinds(ring.leave(1)), ["broadcast", "left"]);
    assert.deepEqual(ring.alive(alive("self", 9), 2), []);
    assert.equal(ring.self!.state, "left");
  });

  it("ML-81: forgets dead and left members after their time", () => {
    const ring = table();
    ring.alive(alive("x", 1), 0);
    ring.dead(report("dead", "x", 1, "x"), 0);
    ring.forgetGone(30_000);
    assert.ok(ring.get("x"));
    ring.forgetGone(30_001);
    assert.equal(ring.get("x"), undefined);
  });

  it("keeps this speaker alive and lets no incarnation fall, whatever messages arrive", () => {
    const names = fc.constantFrom("self", "x", "y");
    const message = fc.record({
      kind: fc.constantFrom("alive" as const, "suspect" as const, "dead" as const),
      node: names,
      from: names,
      incarnation: fc.integer({ min: 0, max: 6 }),
    });
    fc.assert(
      fc.property(fc.array(message, { maxLength: 60 }), (messages) => {
        const ring = table();
        for (const [at, { kind, node, from, incarnation }] of messages.entries()) {
          const before = new Map(ring.members);
          if (kind === "alive") ring.alive(alive(node, incarnation), at);
          else ring[kind](report(kind, node, incarnation, from), at);
          assert.equal(ring.self!.state, "alive");
          for (const [name, known] of before) {
            assert.ok(ring.get(name)!.incarnation >= known.incarnation);
          }
          for (const [name, member] of ring.members) {
            assert.equal(member.name, name);
            const isSuspect = member.state === "suspect";
            assert.equal(ring.suspicionOf(name) !== undefined, isSuspect);
          }
        }
      }),
    );
  });
});
