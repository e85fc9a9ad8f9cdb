import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  nameWatchedByOthers,
  nameWatchedBySelf,
  ScriptedRing,
} from "../../../../test/support/scripted-ring.ts";
import { lanTimings } from "../../memberlist/index.ts";
import { minSilenceLimitMs } from "./heartbeat-record.ts";
import { defaultHeartbeatMs } from "./failover-times.ts";
import { isWatcher } from "../watchers.ts";

const heartbeatMs = defaultHeartbeatMs;
const silenceLimitMs = minSilenceLimitMs(heartbeatMs);
/** After `ScriptedRing.live`: each member was last heard when that interval began. */
const untilAskedMs = silenceLimitMs - heartbeatMs + 1;
/** Longer than any inquiry on a quick network. */
const inquiryMs = 700;
/** A timer that is this late shows that the process did not run. It may be half as late for other reasons. */
const pauseMs = 100;

const helpers = ["a", "b"];
/** A member that this speaker watches, and two others that it may ask. */
const x = nameWatchedBySelf(helpers);

/** A ring in which `x` is about to become silent. */
function ringOf(others: readonly string[] = [...helpers, x], firstSeq = 0): ScriptedRing {
  const ring = new ScriptedRing({ others, firstSeq });
  ring.live(20 * heartbeatMs, ...others);
  ring.lines = [];
  return ring;
}

/** `x` has been silent for longer than the limit. */
function ringWithSilent(): ScriptedRing {
  const ring = ringOf();
  ring.live(untilAskedMs, ...helpers);
  return ring;
}

const isAlive = (ring: ScriptedRing, name = x): boolean => ring.ring.isAlive(name);

describe("silence", () => {
  it("starts an inquiry once it is longer than the limit, and not before", () => {
    const ring = ringOf();
    ring.live(untilAskedMs - 2, ...helpers);
    assert.deepEqual(ring.take("request", "ping"), []);
    ring.pass(2);
    assert.deepEqual(ring.take("request", "ping").sort(), [
      `ping ${x}>${x}`,
      `request ${x}>a`,
      `request ${x}>b`,
    ]);
  });

  it("ends in a death if one member confirms it and the other one does not answer: all members are informed", () => {
    const ring = ringWithSilent();
    ring.answer("a", x, false);
    ring.take();
    ring.live(inquiryMs, ...helpers);
    assert.deepEqual(ring.take("decided", "dead", "leave").slice(0, 4), [
      `decided ${x} dead [a]`,
      `dead ${x}>a`,
      `dead ${x}>b`,
      `leave ${x} dead`,
    ]);
    assert.ok(!isAlive(ring));
  });

  it("ends in a death at once if all members that were asked confirm it", () => {
    const ring = ringWithSilent();
    for (const name of helpers) ring.answer(name, x, false);
    ring.live(50, ...helpers);
    assert.deepEqual(ring.take("decided"), [`decided ${x} dead [a b]`]);
  });

  it("ends without a death if one member reaches the silent one, however many do not", () => {
    const ring = ringWithSilent();
    ring.answer("b", x, false);
    ring.answer("a", x, true);
    ring.live(inquiryMs, ...helpers, x);
    assert.deepEqual(ring.take("decided", "cleared", "leave"), [`cleared ${x}`]);
  });

  it("ends without a death if a heartbeat or an answer to a ping arrives", () => {
    for (const speak of [
      (ring: ScriptedRing) => ring.heartbeat([x]),
      (ring: ScriptedRing) => ring.ack(x),
      (ring: ScriptedRing) => ring.ack(x, 1),
    ]) {
      const ring = ringWithSilent();
      ring.live(50, ...helpers);
      ring.answer("b", x, false);
      speak(ring);
      ring.live(inquiryMs, ...helpers, x);
      assert.deepEqual(ring.take("decided", "cleared", "leave"), [`cleared ${x}`]);
    }
  });

  it("causes no death if all members that were asked are silent too, and another inquiry follows soon", () => {
    const ring = ringWithSilent();
    ring.pass(inquiryMs);
    const lines = ring.take("decided", "dead", "leave");
    assert.deepEqual(lines.filter((line) => line.endsWith("]"))[0], `decided ${x} isolated []`);
    assert.ok(lines.every((line) => line.startsWith("decided") && line.endsWith("isolated []")));
    ring.pass(inquiryMs);
    assert.ok(ring.take("request").includes(`request ${x}>a`));
    assert.ok(isAlive(ring));
  });

  it("NODE-8: causes a death without other members only if the node is silent and the gateway is not", () => {
    for (const isSilent of [true, false]) {
      for (const gatewayAnswers of [true, false]) {
        const ring = new ScriptedRing({ others: [...helpers, x], findsDeadNodes: true });
        ring.live(20 * heartbeatMs, ...helpers, x);
        ring.live(untilAskedMs, ...helpers);
        assert.deepEqual(ring.take("check"), [`check ${x}`]);
        ring.nodeChecked(x, { isSilent, gatewayAnswers });
        ring.pass(inquiryMs);
        assert.equal(isAlive(ring), !(isSilent && gatewayAnswers));
      }
    }
    assert.deepEqual(ringWithSilent().take("check"), []);
  });

  it("of the only other member is decided by this speaker's pings alone", () => {
    const ring = ringOf([x]);
    ring.pass(untilAskedMs);
    assert.deepEqual(ring.take("request", "decided", "ping"), [`ping ${x}>${x}`]);
    ring.pass(inquiryMs);
    assert.deepEqual(ring.take("decided"), [`decided ${x} dead []`]);
    const answering = ringOf([x]);
    answering.pass(untilAskedMs);
    answering.ack(x);
    answering.live(inquiryMs, x);
    assert.deepEqual(answering.take("decided", "cleared"), [`cleared ${x}`]);
  });

  it("causes no inquiry if the member has other watchers by now, and its last heartbeat was lost", () => {
    const others = Array.from({ length: 8 }, (_, index) => `h${index}`);
    const y = nameWatchedByOthers(others);
    const ring = ringOf([...others, y]);
    ring.live(silenceLimitMs + inquiryMs, ...others);
    assert.deepEqual(ring.take("request", "decided"), []);
  });

  it("is not awaited if memberlist suspects a member that sends this speaker no heartbeats; a watched one needs no inquiry", () => {
    const ring = ringOf();
    ring.live(6000, ...helpers, x);
    ring.reportDead(x);
    assert.deepEqual(ring.take("request"), []);
    ring.alive(x, { incarnation: 2 });
    ring.heartbeat([x], { isLast: true });
    ring.reportDead(x, 2);
    assert.deepEqual(ring.take("request").sort(), [`request ${x}>a`, `request ${x}>b`]);
  });
});

describe("the first heartbeat of a suspect", () => {
  /** `x` is not watched yet, its answers to pings are late, and no other member reaches it. */
  function suspected(): ScriptedRing {
    const ring = ringOf();
    ring.heartbeat([x], { isLast: true });
    ring.reportDead(x);
    ring.live(20, ...helpers);
    ring.heartbeat([x]);
    for (const name of helpers) ring.answer(name, x, false);
    ring.live(60, ...helpers);
    return ring;
  }

  it("delays the result until the second one, which clears the member", () => {
    const ring = suspected();
    ring.heartbeat([x]);
    ring.live(silenceLimitMs, ...helpers, x);
    assert.deepEqual(ring.take("decided", "cleared", "leave"), [`cleared ${x}`]);
  });

  it("delays the result only for a moment if no second one follows", () => {
    const ring = suspected();
    ring.live(silenceLimitMs + 50, ...helpers);
    assert.deepEqual(ring.take("decided"), [`decided ${x} dead [a b]`]);
  });
});

describe("a suspicion of memberlist's detector", () => {
  /** The longest suspicion in a ring of four to ten members (ML-106), and a round of probes. */
  const longestMs = 24_000;
  const turnMs = 15_000;
  const others = Array.from({ length: 8 }, (_, index) => `h${index}`);
  const y = nameWatchedByOthers(others);

  /** "y" answers no ping and has other watchers, and other members reach it. Its suspicion is about to end. */
  function ringWithSuspect(): ScriptedRing {
    const ring = new ScriptedRing({ others: [...others, y], answering: others });
    let isSuspect = false;
    for (let leftMs = turnMs; leftMs > 0; leftMs -= 50) {
      ring.live(50, ...others);
      if (ring.take("request").length > 0) for (const name of others) ring.answer(name, y, true);
      const { state } = ring.ring.gossip.members.get(y)!;
      if (state === "suspect" && !isSuspect) leftMs = longestMs;
      isSuspect ||= state === "suspect";
    }
    assert.ok(isSuspect && isAlive(ring, y));
    ring.live(100, ...others);
    assert.ok(ring.take("request").length > 0);
    return ring;
  }

  it("does not end in a death if heartbeats of the member arrive", () => {
    const ring = new ScriptedRing({ others: [...helpers, x], answering: [...helpers, x] });
    ring.live(6000, ...helpers, x);
    ring.answering = helpers;
    ring.live(longestMs + 4000, ...helpers, x);
    assert.equal(ring.ring.gossip.members.get(x)!.state, "suspect");
    assert.deepEqual(ring.take("leave", "request"), []);
    ring.live(longestMs, ...helpers);
    assert.ok(!isAlive(ring));
  });

  it("ends in a death if a member sends heartbeats for long and answers nothing: they may be recorded ones", () => {
    const ring = new ScriptedRing({ others: [...helpers, x], answering: [...helpers, x] });
    ring.live(6000, ...helpers, x);
    ring.answering = helpers;
    let isAnswered = true;
    const live = (ms: number): void => {
      for (let leftMs = ms; leftMs > 0; leftMs -= 50) {
        ring.live(50, ...helpers, x);
        if (ring.take("request").length === 0) continue;
        for (const name of helpers) ring.answer(name, x, isAnswered);
      }
    };
    live(3 * longestMs);
    assert.ok(isAlive(ring));
    isAnswered = false;
    live(longestMs);
    assert.ok(!isAlive(ring));
  });

  it("leads to a last inquiry, and one member that reaches the suspect keeps it alive", () => {
    const ring = ringWithSuspect();
    for (const name of others) ring.answer(name, y, true);
    ring.live(2000, ...others);
    assert.deepEqual(ring.take("leave"), []);
    assert.ok(isAlive(ring, y));
  });

  it("leads to another last inquiry if the suspect refuted during the one before", () => {
    const ring = ringWithSuspect();
    ring.alive(y, { incarnation: 2 });
    let suspectMs = 0;
    for (let leftMs = 2 * longestMs; leftMs > 0; leftMs -= 50) {
      ring.live(50, ...others);
      if (ring.ring.gossip.members.get(y)!.state === "suspect") suspectMs += 50;
      const isAsked = ring.take("request").length > 0 && suspectMs >= longestMs - 50;
      if (isAsked) for (const name of others) ring.answer(name, y, true);
    }
    assert.ok(suspectMs > longestMs);
    assert.ok(isAlive(ring, y));
  });

  it("ends in a death if no member reaches the suspect or answers", () => {
    const ring = ringWithSuspect();
    ring.live(2000, ...others);
    assert.deepEqual(ring.take("leave"), [`leave ${y} dead`]);
  });
});

describe("a speaker that was paused", () => {
  it("ignores all silence of that time, and is as quick as before afterwards", () => {
    const ring = ringOf();
    ring.stop(silenceLimitMs + inquiryMs);
    ring.pass(0);
    assert.deepEqual(
      ring.take("paused", "request", "decided").map((line) => line.split(" ")[0]),
      ["paused"],
    );
    ring.live(heartbeatMs, ...helpers);
    assert.deepEqual(ring.take("request"), []);
    ring.live(3 * heartbeatMs, ...helpers);
    assert.ok(ring.take("request").includes(`request ${x}>a`));
  });

  it("ignores it also if the packets that waited arrive before the timers fire", () => {
    const ring = ringOf();
    ring.stop(silenceLimitMs + inquiryMs);
    ring.heartbeat(["a"]);
    ring.pass(0);
    assert.deepEqual(
      ring.take("paused", "request").map((line) => line.split(" ")[0]),
      ["paused"],
    );
  });

  it("ignores it before it answers a request that waited, so it does not report the member as unreachable", () => {
    const ring = ringOf();
    ring.stop(silenceLimitMs + inquiryMs);
    ring.hear({ kind: "request", name: "a", id: 1, about: x });
    assert.deepEqual(ring.take("paused", "answer", "ping").slice(1), [`ping ${x}>${x}`]);
  });

  it("declares none of several members dead that it asked about before the pause", () => {
    const ring = ringOf(["a", x]);
    ring.pass(untilAskedMs);
    for (const [name, about] of [
      ["a", x],
      [x, "a"],
    ] as const)
      ring.answer(name, about, false);
    ring.take();
    ring.stop(inquiryMs);
    ring.pass(0);
    ring.live(inquiryMs, "a", x);
    assert.deepEqual(ring.take("decided", "leave"), []);
  });

  it("declares no member dead that it asked about before the pause", () => {
    const ring = ringWithSilent();
    ring.answer("a", x, false);
    ring.take();
    ring.stop(inquiryMs);
    ring.pass(0);
    ring.heartbeat([x]);
    ring.live(inquiryMs, ...helpers, x);
    const lines = ring.take("paused", "decided", "leave");
    assert.deepEqual(
      lines.map((line) => line.split(" ")[0]),
      ["paused"],
    );
  });

  it("suspects no member by a probe whose answer may be unread, even if its timer is only a little late", () => {
    const ring = new ScriptedRing({ others: ["a"], answering: ["a"] });
    ring.live(10 * heartbeatMs, "a");
    ring.answering = [];
    ring.take();
    for (let ms = 0; !ring.lines.includes("ping a>a"); ms += 10) {
      assert.ok(ms < 60_000, "gossip never asks");
      ring.live(10, "a");
    }
    const { probeIntervalMs } = lanTimings;
    ring.live(probeIntervalMs - 400, "a");
    ring.stop(450);
    ring.pass(0);
    ring.live(50, "a");
    assert.equal(ring.ring.gossip.members.get("a")!.state, "alive");
    ring.live(2 * probeIntervalMs, "a");
    assert.equal(ring.ring.gossip.members.get("a")!.state, "suspect");
  });

  it("does not take slightly late timers for a pause", () => {
    const ring = ringOf();
    ring.live(silenceLimitMs - heartbeatMs, ...helpers);
    ring.stop(pauseMs / 2);
    ring.pass(heartbeatMs);
    const lines = ring.take("paused", "request").map((line) => line.split(" ")[0]);
    assert.ok(lines.includes("request") && !lines.includes("paused"), lines.join());
  });

  it("does not send the heartbeats that it missed", () => {
    const ring = ringOf();
    ring.stop(20 * heartbeatMs);
    ring.pass(0);
    ring.live(4 * heartbeatMs, ...helpers, x);
    const sent = ring
      .take("heartbeat")
      .filter((line) => line === `heartbeat>${ring.ring.watchers[0]}`).length;
    assert.ok(sent >= 4 && sent <= 5, String(sent));
  });
});

describe("own heartbeats", () => {
  it("go to the watchers once in each interval, with consecutive numbers from the first one of this process on", () => {
    const ring = new ScriptedRing({ others: ["a"], firstSeq: 0xffff_fffe });
    const seqs = ring.sentSeqs();
    assert.deepEqual(seqs.slice(0, 3), [0xffff_ffff, 0, 1]);
  });

  it("end with a last one when the speaker leaves, and no timer is left", () => {
    const ring = ringOf();
    ring.leave();
    assert.ok(ring.take("last").length >= 2);
    ring.live(10 * silenceLimitMs, "a");
    assert.deepEqual(ring.take("heartbeat", "request", "decided"), []);
  });
});

describe("a link that returns", () => {
  it("causes a heartbeat at once, after requests for the hardware addresses of the watchers", () => {
    const ring = ringOf();
    ring.live(heartbeatMs, "a", "b", x);
    ring.pass(heartbeatMs / 4);
    ring.take();
    ring.linkReturned();
    const { watchers } = ring.ring;
    assert.equal(watchers.length, 2);
    const resolved = watchers.map((name) => `resolve ${name}`);
    const sent = watchers.map((name) => `heartbeat>${name}`);
    assert.deepEqual(ring.take("resolve", "heartbeat"), [...resolved, ...sent]);
    ring.pass(heartbeatMs / 2);
    assert.deepEqual(ring.take("heartbeat"), []);
  });

  it("has no effect on a speaker that leaves", () => {
    const ring = ringOf();
    ring.leave();
    ring.take();
    ring.linkReturned();
    assert.deepEqual(ring.take("resolve", "heartbeat", "reconnect"), []);
  });
});

describe("a dead member", () => {
  /** "a" is dead for this speaker, and does not know that yet. */
  function ringWithDead(): ScriptedRing {
    const ring = ringOf();
    ring.packet("b", { kind: "dead", node: "a", incarnation: 1, from: "b" });
    ring.take();
    return ring;
  }

  it("that tries to reach this speaker is not watched for that", () => {
    const ring = new ScriptedRing({ others: helpers });
    ring.heartbeat(["a"], { isReconnect: true });
    ring.heartbeat(["b"]);
    assert.deepEqual(
      ring.ring.watched().map(({ name }) => name),
      ["b"],
    );
  });

  it("gets a packet with every few heartbeats, at its last address", () => {
    const ring = ringWithDead();
    ring.live(10 * heartbeatMs, "b", x);
    const attempts = ring.take("reconnect").filter((line) => line === "reconnect>a").length;
    assert.ok(attempts >= 3 && attempts <= 10, String(attempts));
  });

  it("is asked for its hardware address with every other such packet, while the kernel would ask once a second", () => {
    const ring = ringWithDead();
    ring.live(10 * heartbeatMs, "b", x);
    const lines = ring.take("reconnect", "resolve");
    const asked = lines.filter((line) => line === "resolve a").length;
    const attempts = lines.filter((line) => line === "reconnect>a").length;
    assert.ok(asked >= 4 && asked <= attempts / 2 + 1, `${asked} of ${attempts}`);
    assert.equal(lines[lines.indexOf("resolve a") + 1], "reconnect>a");
  });

  it("is left to the kernel's own requests after an hour, so that a rack without power causes no flood of broadcasts", () => {
    const ring = ringWithDead();
    ring.stop(3_600_000);
    ring.live(10 * heartbeatMs, "b", x);
    const lines = ring.take("reconnect", "resolve");
    assert.ok(lines.includes("reconnect>a"));
    assert.ok(!lines.includes("resolve a"));
    ring.linkReturned();
    assert.deepEqual(ring.take("reconnect", "resolve a"), ["resolve a", "reconnect>a"]);
  });

  it("gets these packets from two members only, because each of them causes broadcasts", () => {
    const others = Array.from({ length: 8 }, (_, at) => `m${at}`);
    const reconnectedBySelf = others.filter((lost) => {
      const ring = new ScriptedRing({ others });
      ring.packet("m0", {
        kind: "dead",
        node: lost,
        incarnation: 1,
        from: lost === "m0" ? "m1" : "m0",
      });
      ring.live(5 * heartbeatMs, ...others.filter((name) => name !== lost));
      return ring.take("reconnect").includes(`reconnect>${lost}`);
    });
    const expected = others.filter((lost) => {
      const rest = others.filter((name) => name !== lost);
      return isWatcher("self", lost, rest);
    });
    assert.deepEqual(reconnectedBySelf, expected);
    assert.ok(expected.length > 0 && expected.length < others.length);
  });

  it("gets no packet if it has no pod any more, or if it left", () => {
    const ring = ringWithDead();
    ring.podsAt("self", "b", x);
    ring.live(10 * heartbeatMs, "b", x);
    ring.packet("b", { kind: "dead", node: "b", incarnation: 1, from: "b" });
    ring.live(10 * heartbeatMs, x);
    assert.deepEqual(ring.take("reconnect"), []);
  });

  it("is informed that it counts as dead when it sends something, with the incarnation to refute; a few times a second", () => {
    const ring = ringWithDead();
    for (let count = 0; count < 5; count++) ring.heartbeat(["a"], { isReconnect: true });
    assert.deepEqual(ring.take("counted-dead"), ["counted-dead #1>a"]);
    ring.pass(1000);
    ring.heartbeat(["a"]);
    assert.deepEqual(ring.take("counted-dead"), ["counted-dead #1>a"]);
    assert.ok(!isAlive(ring, "a"));
  });

  it("is informed even if it had left: it may be back, and its message may be lost", () => {
    const ring = ringOf();
    ring.packet("a", { kind: "dead", node: "a", incarnation: 3, from: "a" });
    ring.take();
    ring.heartbeat(["a"]);
    assert.deepEqual(ring.take("counted-dead", "exchange"), ["counted-dead #3>a"]);
    assert.ok(!isAlive(ring, "a"));
  });

  it("that comes back causes an exchange of tables, because two parts of the ring may meet", () => {
    const ring = ringWithDead();
    ring.alive("a", { incarnation: 2 });
    assert.deepEqual(ring.take("returned", "exchange"), ["returned a", "exchange>a"]);
    ring.live(5 * heartbeatMs, "b", x);
    assert.deepEqual(ring.take("reconnect"), []);
  });

  it("that is unknown here causes an exchange of tables too", () => {
    const ring = ringOf();
    const unknownSender = { address: "10.0.0.77", port: 7946 };
    const heartbeat = {
      kind: "heartbeat",
      name: "new",
      seq: 1,
      membersChecksum: 0,
      isLast: false,
    } as const;
    ring.hear({ ...heartbeat, isReconnect: false }, unknownSender);
    ring.hear({ ...heartbeat, seq: 2, isReconnect: true }, unknownSender);
    assert.deepEqual(ring.take("exchange"), ["exchange>10.0.0.77"]);
  });

  it("refutes when another speaker counts it as dead, and answers that speaker first", () => {
    const ring = ringOf();
    ring.hear({ kind: "counted-dead", name: "a", incarnation: 1 });
    assert.equal(ring.take("alive")[0], "alive self #2>a");
    ring.hear({ kind: "counted-dead", name: "b", incarnation: 1 });
    assert.equal(ring.take("alive")[0], "alive self #2>b");
    assert.equal(ring.ring.gossip.self!.incarnation, 2);
  });
});

describe("different checksums of the members", () => {
  const wrong = (ring: ScriptedRing): number => (ring.membersChecksum ^ 1) >>> 0;

  it("lead to an exchange of tables once they differ for longer than a message needs to spread", () => {
    const ring = ringOf();
    const membersChecksum = wrong(ring);
    let ms = 0;
    for (; ms < 20 * heartbeatMs && !ring.lines.includes(`exchange>${x}`); ms += heartbeatMs) {
      ring.heartbeat(helpers);
      ring.heartbeat([x], { membersChecksum });
      ring.pass(heartbeatMs);
    }
    assert.ok(ms >= 2 * heartbeatMs && ms <= 2000, `after ${ms} ms`);
    assert.deepEqual(ring.take("exchange"), [`exchange>${x}`]);
  });

  it("lead to fewer and fewer exchanges if these do not help", () => {
    const ring = ringOf();
    const membersChecksum = wrong(ring);
    const atMs: number[] = [];
    for (let ms = 0; ms < 30_000; ms += heartbeatMs) {
      ring.heartbeat(helpers);
      ring.heartbeat([x], { membersChecksum });
      ring.pass(heartbeatMs);
      if (ring.take("exchange").length > 0) atMs.push(ms);
      ring.endDials();
    }
    const gaps = atMs.slice(1).map((ms, at) => ms - atMs[at]!);
    assert.ok(gaps.length >= 2, gaps.join());
    assert.ok(
      gaps.every((gap, at) => gap >= 1.8 * (gaps[at - 1] ?? atMs[0]!)),
      gaps.join(),
    );
  });

  it("have no effect if they differ for a moment only, or come with repeated heartbeats", () => {
    const silent = ringOf();
    silent.heartbeat([x], { isLast: true });
    for (let count = 0; count < 20; count++) {
      silent.live(heartbeatMs, ...helpers);
      silent.heartbeat([x], { seq: 1, membersChecksum: wrong(silent) });
    }
    assert.deepEqual(silent.take("exchange"), []);
    const ring = ringOf();
    ring.heartbeat([x], { membersChecksum: wrong(ring) });
    ring.live(10 * heartbeatMs, ...helpers, x);
    for (let count = 0; count < 20; count++) {
      ring.live(heartbeatMs, ...helpers, x);
      ring.heartbeat([x], { seq: 1, membersChecksum: wrong(ring) });
    }
    assert.deepEqual(ring.take("exchange"), []);
  });
});
