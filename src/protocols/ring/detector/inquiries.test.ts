import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  nameWatchedByOthers,
  nameWatchedBySelf,
  ScriptedRing,
} from "../../../../test/support/scripted-ring.ts";
import { minSilenceLimitMs } from "./heartbeat-record.ts";
import { answerTimeoutMs } from "./inquiry.ts";
import { defaultHeartbeatMs } from "./failover-times.ts";
import { watchersOf } from "../watchers.ts";

const heartbeatMs = defaultHeartbeatMs;
/** After the last heartbeat of `ScriptedRing.live`. */
const untilAskedMs = minSilenceLimitMs(heartbeatMs) - heartbeatMs + 1;
const inquiryMs = 700;

interface Roles {
  readonly helpers: readonly string[];
  readonly metallb?: readonly string[];
}

/** A ring whose member `x` has just exceeded the silence limit. */
function asking({ helpers, metallb = [] }: Roles): { ring: ScriptedRing; x: string } {
  const x = nameWatchedBySelf(helpers);
  const ring = new ScriptedRing({ others: [...helpers, x], metallb });
  ring.live(20 * heartbeatMs, ...helpers, x);
  ring.take();
  ring.live(untilAskedMs, ...helpers);
  return { ring, x };
}

const asked = (ring: ScriptedRing): string[] => {
  return ring.take("request").map((line) => line.slice(line.indexOf(">") + 1));
};

describe("an inquiry", () => {
  it("asks up to three members, the watchers of the silent one first", () => {
    const helpers = Array.from({ length: 9 }, (_, index) => `h${index}`);
    const { ring, x } = asking({ helpers });
    const names = asked(ring);
    assert.equal(names.length, 3);
    const watchers = watchersOf(x, [...helpers, "self"]).filter((name) => name !== "self");
    assert.ok(watchers.every((name) => names.includes(name)));
  });

  it("asks members again that do not answer, and no others, until it ends", () => {
    const { ring, x } = asking({ helpers: ["a", "b"] });
    ring.answer("a", x, false);
    ring.take();
    ring.live(2 * answerTimeoutMs(0) + 1, "a", "b");
    assert.deepEqual(asked(ring), ["b", "b"]);
    ring.live(inquiryMs, "a", "b");
    assert.deepEqual(asked(ring), []);
  });

  it("does not ask a third member again if two do not reach the silent one", () => {
    const { ring, x } = asking({ helpers: ["a", "b", "c"] });
    for (const name of ["a", "b"]) ring.answer(name, x, false);
    ring.live(answerTimeoutMs(0), "a", "b", "c");
    assert.deepEqual(ring.take("decided"), [`decided ${x} dead [a b]`]);
  });

  it("pings the silent member until it ends, so that one lost answer is not decisive", () => {
    const { ring, x } = asking({ helpers: ["a", "b"] });
    for (const name of ["a", "b"]) ring.answer(name, x, false);
    ring.live(answerTimeoutMs(0), "a", "b");
    const lines = ring.take(`ping ${x}`, "decided");
    assert.equal(lines.indexOf(`decided ${x} dead [a b]`), 5);
  });

  it("counts only answers with its number, from members that it asked, and each once", () => {
    const { ring, x } = asking({ helpers: ["a", "b"] });
    const id = ring.idOf("a", x);
    const answer = { kind: "answer", about: x, isReachable: false } as const;
    ring.hear({ ...answer, name: "a", id: id - 1 });
    ring.hear({ ...answer, name: "a", id: id + 1 });
    ring.hear({ ...answer, name: x, id });
    ring.hear({ ...answer, name: "stranger", id }, ring.addressOf("a"));
    ring.hear({ ...answer, name: "stranger", id, isReachable: true }, ring.addressOf("a"));
    ring.live(inquiryMs, "a", "b");
    assert.equal(ring.take("decided", "cleared")[0], `decided ${x} isolated []`);
    const again = asking({ helpers: ["a", "b"] });
    const one = { ...answer, name: "a", id: again.ring.idOf("a", x) };
    for (let count = 0; count < 3; count++) again.ring.hear(one);
    again.ring.pass(60);
    assert.deepEqual(again.ring.take("decided"), []);
  });

  it("takes no answer to an earlier request for one to a later request, whatever it says", () => {
    const { ring, x } = asking({ helpers: ["a", "b"] });
    const id = ring.idOf("a", x);
    ring.heartbeat([x]);
    ring.live(20 * heartbeatMs, "a", "b", x);
    ring.live(untilAskedMs, "a", "b");
    assert.notEqual(ring.idOf("a", x), id);
    ring.take();
    const answer = { kind: "answer", name: "a", id, about: x } as const;
    ring.hear({ ...answer, isReachable: true });
    ring.hear({ ...answer, isReachable: false });
    assert.deepEqual(ring.take("cleared"), []);
    ring.answer("b", x, false);
    ring.live(inquiryMs, "a", "b");
    assert.deepEqual(ring.take("decided"), [`decided ${x} dead [b]`]);
  });

  it("has a number above those of earlier processes, so that their answers do not count", () => {
    const x = nameWatchedBySelf(["a"]);
    const ring = new ScriptedRing({ others: ["a", x], firstSeq: 7_000_000 });
    ring.live(5 * heartbeatMs, "a", x);
    ring.live(untilAskedMs, "a");
    assert.equal(ring.idOf("a", x), 7_000_000);
  });

  it("ends if the member leaves", () => {
    const { ring, x } = asking({ helpers: ["a", "b"] });
    ring.answer("a", x, false);
    ring.packet(x, { kind: "dead", node: x, incarnation: 1, from: x });
    ring.live(inquiryMs, "a", "b");
    assert.deepEqual(ring.take("decided", "leave"), [`leave ${x} left`]);
  });
});

describe("an inquiry that asks MetalLB speakers", () => {
  it("pings the silent member five times as often as it asks each of them for an indirect ping", () => {
    const { ring, x } = asking({ helpers: [], metallb: ["s", "t"] });
    ring.pass(90);
    const pings = ring.take("ping");
    const to = (name: string): number =>
      pings.filter((line) => line === `ping ${x}>${name}`).length;
    assert.deepEqual([to(x), to("s"), to("t")], [10, 2, 2]);
  });

  it("counts their own answers only as a sign that it is not isolated, and waits for the indirect pings", () => {
    const { ring, x } = asking({ helpers: [], metallb: ["s", "t"] });
    const pings = ring.take("ping");
    assert.deepEqual(
      pings.toSorted(),
      ["s", "t", x]
        .flatMap((to) => {
          return to === x ? [`ping ${x}>${x}`] : [`ping ${to}>${to}`, `ping ${x}>${to}`];
        })
        .toSorted(),
    );
    ring.ack("s");
    ring.ack("t");
    ring.pass(answerTimeoutMs(0) - 2);
    assert.deepEqual(ring.take("decided"), []);
    ring.pass(3);
    assert.deepEqual(ring.take("decided"), [`decided ${x} dead [s t]`]);
  });

  it("is cleared by an indirect ping", () => {
    const { ring, x } = asking({ helpers: [], metallb: ["s", "t"] });
    ring.ack("s");
    ring.ack("t");
    ring.pass(answerTimeoutMs(0) - 10);
    ring.packet("s", { kind: "ack", seqNo: ring.seqNoOf(x) });
    ring.live(inquiryMs, x);
    assert.deepEqual(ring.take("decided", "cleared"), [`cleared ${x}`]);
  });

  it("declares no member dead if they are silent too", () => {
    const { ring, x } = asking({ helpers: [], metallb: ["s", "t"] });
    ring.pass(inquiryMs);
    assert.equal(ring.take("decided")[0], `decided ${x} isolated []`);
    assert.ok(ring.ring.isAlive(x));
  });
});

describe("a member that is asked", () => {
  /** "a" asks about another member, in a ring that has existed for `livedMs`. */
  function askedAbout(about: string, livedMs = 6000): ScriptedRing {
    const ring = new ScriptedRing({ others: ["a", "b"] });
    ring.live(livedMs, "a", "b");
    ring.take();
    ring.hear({ kind: "request", name: "a", id: 7, about });
    return ring;
  }

  it("pings the member, and reports it as reachable as soon as it answers or sends a heartbeat", () => {
    for (const speak of [
      (r: ScriptedRing) => r.ack("b"),
      (r: ScriptedRing) => r.heartbeat(["b"]),
    ]) {
      const ring = askedAbout("b");
      assert.deepEqual(ring.take("ping", "answer"), ["ping b>b"]);
      speak(ring);
      assert.deepEqual(ring.take("answer"), ["answer b reachable #7>a"]);
      ring.pass(inquiryMs);
      assert.deepEqual(ring.take("answer"), []);
    }
  });

  it("does not believe heartbeats before it has received them for seconds, as they may be recorded ones", () => {
    const ring = askedAbout("b", 10 * heartbeatMs);
    ring.heartbeat(["b"]);
    assert.deepEqual(ring.take("answer"), []);
    ring.pass(answerTimeoutMs(0));
    assert.deepEqual(ring.take("answer"), ["answer b unreachable #7>a"]);
  });

  it("does not believe heartbeats of a member that others watch", () => {
    const others = Array.from({ length: 8 }, (_, index) => `h${index}`);
    const y = nameWatchedByOthers(others);
    const ring = new ScriptedRing({ others: [...others, y] });
    ring.live(10 * heartbeatMs, ...others, y);
    ring.live(6000, ...others);
    ring.take();
    ring.hear({ kind: "request", name: "h0", id: 7, about: y });
    for (let seq = 1; seq < 5; seq++) ring.heartbeat([y], { seq });
    assert.deepEqual(ring.take("answer"), []);
    assert.ok(!ring.ring.watched().some(({ name }) => name === y));
  });

  it("answers that the member is unreachable after five pings without an answer, before the inquiry ends", () => {
    const ring = askedAbout("b");
    ring.pass(answerTimeoutMs(0));
    assert.equal(ring.lines.filter((line) => line === "ping b>b").length, 5);
    assert.deepEqual(ring.take("answer"), ["answer b unreachable #7>a"]);
  });

  it("answers so at once if the member is silent for it too, or unknown", () => {
    const ring = new ScriptedRing({ others: ["a", "b"] });
    ring.live(10 * heartbeatMs, "a", "b");
    ring.live(untilAskedMs - 2, "a");
    ring.stop(3);
    ring.hear({ kind: "request", name: "a", id: 7, about: "b" });
    assert.deepEqual(ring.take("answer", "request"), ["answer b unreachable #7>a"]);
    assert.deepEqual(askedAbout("stranger").take("answer"), ["answer stranger unreachable #7>a"]);
  });

  it("treats a repeated request as the same one", () => {
    const ring = askedAbout("b");
    ring.hear({ kind: "request", name: "a", id: 7, about: "b" });
    assert.deepEqual(ring.take("ping"), ["ping b>b"]);
    ring.ack("b");
    assert.deepEqual(ring.take("answer"), ["answer b reachable #7>a"]);
  });

  it("answers each member that asks, with the number of its request", () => {
    const ring = new ScriptedRing({ others: ["a", "b", "c"] });
    ring.live(10 * heartbeatMs, "a", "b", "c");
    ring.take();
    ring.hear({ kind: "request", name: "a", id: 7, about: "b" });
    ring.hear({ kind: "request", name: "c", id: 9, about: "b" });
    ring.ack("b");
    assert.deepEqual(ring.take("answer"), ["answer b reachable #7>a", "answer b reachable #9>c"]);
  });

  it("ignores a flood: more than 256 open requests get no answer", () => {
    const ring = askedAbout("b");
    for (let id = 100; id < 400; id++) ring.hear({ kind: "request", name: "a", id, about: "b" });
    ring.ack("b");
    assert.equal(ring.take("answer").length, 256);
  });
});
