import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { nameWatchedBySelf, ScriptedRing } from "../../../../test/support/scripted-ring.ts";
import { minSilenceLimitMs } from "./heartbeat-record.ts";
import { encodeSpeakerMeta } from "../speaker-meta.ts";
import { defaultHeartbeatMs } from "./failover-times.ts";

const heartbeatMs = defaultHeartbeatMs;
const silenceLimitMs = minSilenceLimitMs(heartbeatMs);
/** After the last heartbeat of `ScriptedRing.live`. */
const untilAskedMs = silenceLimitMs - heartbeatMs + 1;
/** Longer than any inquiry on a quick network. */
const inquiryMs = 700;

const helpers = ["a", "b"];
/** A member that this speaker watches. */
const x = nameWatchedBySelf(helpers);
const elsewhere = { address: "10.0.0.99", port: 7946 };

/** A ring in which each member has sent twenty heartbeats. */
function ringOf(): ScriptedRing {
  const ring = new ScriptedRing({ others: [...helpers, x] });
  ring.live(20 * heartbeatMs, ...helpers, x);
  ring.lines = [];
  return ring;
}

/** `x` has been silent for longer than the limit. */
function ringWithSilent(): ScriptedRing {
  const ring = ringOf();
  ring.live(untilAskedMs, ...helpers);
  return ring;
}

/** For `ms`, the heartbeats of `x` have these numbers only, one in each interval, over and over. */
function replay(ring: ScriptedRing, seqs: readonly number[], ms: number): void {
  for (let count = 0; count * heartbeatMs < ms; count++) {
    ring.heartbeat(helpers);
    ring.heartbeat([x], { seq: seqs[count % seqs.length]! });
    ring.pass(heartbeatMs);
  }
}

/** For `ms`, the heartbeats of `x` come from another address, with new numbers. */
function sendElsewhere(ring: ScriptedRing, ms: number): void {
  for (let seq = 1000; (seq - 1000) * heartbeatMs < ms; seq++) {
    const heartbeat = {
      kind: "heartbeat",
      name: x,
      seq,
      membersChecksum: ring.membersChecksum,
      isLast: false,
    } as const;
    ring.heartbeat(helpers);
    ring.hear({ ...heartbeat, isReconnect: false }, elsewhere);
    ring.pass(heartbeatMs);
  }
}

const from = (first: number, count: number): number[] => {
  return Array.from({ length: count }, (_, index) => (first + index) >>> 0);
};
const isAsked = (ring: ScriptedRing): boolean => ring.take("request").includes(`request ${x}>a`);
const watched = (ring: ScriptedRing): string[] => ring.ring.watched().map(({ name }) => name);

describe("recorded heartbeats", () => {
  it("do not keep a dead member alive", () => {
    const ring = ringOf();
    let ms = 0;
    for (; ring.ring.isAlive(x) && ms < 10 * silenceLimitMs; ms += heartbeatMs) {
      replay(ring, [1 + ((ms / heartbeatMs) % 20)], heartbeatMs);
      if (isAsked(ring)) for (const name of helpers) ring.answer(name, x, false);
    }
    assert.ok(!ring.ring.isAlive(x));
    assert.ok(ms <= silenceLimitMs + 2 * heartbeatMs + inquiryMs, `after ${ms} ms`);
  });

  it("are no sign of life, even if the last one is repeated", () => {
    const ring = ringOf();
    replay(ring, [20], silenceLimitMs);
    assert.ok(isAsked(ring));
  });

  it("of an earlier process do not count beside those of the current one, whichever have the higher numbers", () => {
    for (const earlier of [1, 100_000]) {
      const ring = ringOf();
      replay(ring, from(50_000, 10), untilAskedMs);
      ring.ack(x);
      replay(ring, from(50_010, 10), 10 * heartbeatMs);
      ring.take();
      replay(ring, from(earlier, 50), silenceLimitMs);
      assert.ok(isAsked(ring), `numbers from ${earlier}`);
    }
  });

  it("of an earlier process with a later clock do not keep a dead member alive, even if they begin with a last one", () => {
    const ring = ringOf();
    ring.heartbeat([x], { seq: 50_000, isLast: true });
    assert.ok(watched(ring).includes(x));
    replay(ring, from(50_001, 50), untilAskedMs);
    assert.ok(isAsked(ring));
  });

  it("do not count if the member answered a ping for another one just before it died", () => {
    const ring = ringOf();
    ring.hear({ kind: "request", name: "a", id: 1, about: x });
    ring.ack(x);
    replay(ring, from(1, 20), silenceLimitMs);
    assert.ok(isAsked(ring));
  });

  it("do not clear a member that this speaker has never heard", () => {
    const ring = new ScriptedRing({ others: [...helpers, x] });
    ring.reportDead(x);
    assert.ok(isAsked(ring));
    ring.heartbeat([x], { seq: 1 });
    assert.deepEqual(ring.take("cleared"), []);
    ring.heartbeat([x], { seq: 2 });
    assert.deepEqual(ring.take("cleared"), [`cleared ${x}`]);
  });

  it("do not count if the member changed its metadata, but not its address", () => {
    const ring = ringOf();
    const meta = encodeSpeakerMeta(heartbeatMs, new Map([["l2", "eth0!carrier"]]));
    ring.alive(x, { incarnation: 2, meta });
    replay(ring, from(1, 19), silenceLimitMs);
    assert.ok(isAsked(ring));
  });

  it("do not count if the member was silent, and answered a ping just before it died", () => {
    const ring = ringWithSilent();
    ring.ack(x);
    ring.take();
    replay(ring, from(1, 20), silenceLimitMs);
    assert.ok(isAsked(ring));
  });

  it("of an earlier process do not suppress those of the current one that arrive in the same moment", () => {
    const ring = ringWithSilent();
    ring.ack(x);
    ring.take();
    for (const seq of [...from(0xffff_0000, 5), 5000]) ring.heartbeat([x], { seq });
    replay(ring, from(0xffff_0005, 50), silenceLimitMs);
    assert.ok(isAsked(ring));
    ring.ack(x);
    ring.heartbeat([x], { seq: 5010 });
    replay(ring, from(5011, 10), 10 * heartbeatMs);
    ring.take();
    replay(ring, from(5000, 20), silenceLimitMs);
    assert.ok(isAsked(ring));
  });

  it("do not count if the member was silent, and answered a ping a while before", () => {
    const ring = ringWithSilent();
    ring.ack(x);
    ring.live(3 * heartbeatMs, ...helpers);
    ring.take();
    replay(ring, from(1, 19), inquiryMs);
    assert.ok(isAsked(ring));
  });
});

describe("heartbeats", () => {
  it("count when their numbers wrap around", () => {
    const ring = new ScriptedRing({ others: [...helpers, x] });
    replay(ring, from(0xffff_fffe, 30), 30 * heartbeatMs);
    assert.deepEqual(ring.take("request"), []);
  });

  it("count if they were sent while this speaker was paused, even if the first of them or all are lost", () => {
    for (const heard of [from(21, 30), from(45, 6), []]) {
      const ring = ringOf();
      ring.stop(30 * heartbeatMs);
      ring.pass(0);
      for (const seq of heard) ring.heartbeat([x], { seq });
      replay(ring, from(51, 30), 30 * heartbeatMs);
      assert.deepEqual(ring.take("request"), [], `heard ${heard.length}`);
    }
  });

  it("may begin a new sequence after a restart, once the member answers a ping", () => {
    for (const first of [0xffff_0000, 100_000]) {
      const ring = ringOf();
      replay(ring, from(first, 10), untilAskedMs);
      assert.ok(isAsked(ring));
      ring.ack(x);
      replay(ring, from(first + 10, 30), 30 * heartbeatMs);
      assert.deepEqual(ring.take("request"), []);
    }
  });

  it("with this speaker's own name, of unknown or dead members and of MetalLB speakers are no sign of life", () => {
    const ring = new ScriptedRing({ others: helpers, metallb: ["s"] });
    ring.live(10 * heartbeatMs, ...helpers);
    ring.take();
    ring.heartbeat(["self", "s"]);
    assert.deepEqual(watched(ring).sort(), helpers);
    assert.deepEqual(ring.lines, []);
    ring.packet("b", { kind: "dead", node: "a", incarnation: 1, from: "b" });
    ring.heartbeat(["a"]);
    assert.deepEqual(watched(ring), ["b"]);
    assert.ok(!ring.ring.isAlive("a"));
  });

  it("from another address do not count until the member answers a ping", () => {
    const ring = ringOf();
    sendElsewhere(ring, untilAskedMs);
    assert.ok(isAsked(ring));
    ring.ack(x);
    sendElsewhere(ring, 3 * silenceLimitMs);
    assert.deepEqual(ring.take("request", "decided"), []);
  });

  it("ML-109: of a member that has moved count from its new address at once", () => {
    const ring = ringOf();
    ring.packet("a", { kind: "suspect", node: x, incarnation: 1, from: "a" });
    ring.alive(x, { incarnation: 2, addr: Uint8Array.of(10, 0, 0, 99) });
    sendElsewhere(ring, 3 * silenceLimitMs);
    assert.deepEqual(ring.take("request", "update"), [`update ${x} alive`]);
  });
});

describe("a last heartbeat", () => {
  const last = (ring: ScriptedRing, seq: number): void =>
    ring.heartbeat([x], { seq, isLast: true });

  it("ends the watch of the member", () => {
    const ring = ringOf();
    last(ring, 20);
    ring.live(2 * silenceLimitMs, ...helpers);
    assert.deepEqual(ring.take("request"), []);
  });

  it("ends an inquiry", () => {
    const ring = ringWithSilent();
    for (const name of helpers) ring.answer(name, x, false);
    last(ring, 21);
    ring.live(inquiryMs, ...helpers);
    assert.deepEqual(ring.take("decided", "leave"), []);
  });

  it("has no effect if it is an old one, or comes from another address", () => {
    const ring = ringOf();
    last(ring, 19);
    const message = {
      kind: "heartbeat",
      name: x,
      seq: 30,
      membersChecksum: 0,
      isLast: true,
      isReconnect: false,
    } as const;
    ring.hear(message, elsewhere);
    ring.live(untilAskedMs, ...helpers);
    assert.ok(isAsked(ring));
    last(ring, 12);
    for (const name of helpers) ring.answer(name, x, false);
    ring.live(inquiryMs, ...helpers);
    assert.deepEqual(ring.take("decided"), [`decided ${x} dead [a b]`]);
  });
});
