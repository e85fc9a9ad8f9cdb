import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { GossipCommand, Member, MemberState } from "../memberlist/index.ts";
import { type AbsenceCommand, Absences } from "./absences.ts";
import { decodeDetectorMessage } from "./detector/detector-messages.ts";
import { encodeSpeakerMeta, waitField } from "./speaker-meta.ts";
import { watchersOf } from "./watchers.ts";

const graceMs = 60_000;
const hourMs = 3_600_000;
const waiting = encodeSpeakerMeta(200, new Map([[waitField, ""]]));
const older = encodeSpeakerMeta(200);

/** The address is the name, so that messages show their recipient. */
function memberOf(name: string, state: MemberState = "alive", meta = waiting): Member {
  const bytes = new Uint8Array();
  const identity = { name, address: name, addr: bytes, port: 7946, vsn: bytes };
  return { ...identity, meta, state, incarnation: 1, changedMs: 0 };
}

/** One speaker's absences in simulated time. Nodes and the network answer at once, or not at all. */
class Speaker {
  readonly absences: Absences;
  readonly members: Map<string, Member>;
  readonly silentNodes = new Set<string>();
  isConnected = true;
  nowMs = 0;
  /** News and messages, each with its time. */
  readonly said: string[] = [];
  readonly askedAtMs: number[] = [];
  readonly pinged: string[] = [];
  /** How long each node was said to keep its addresses. */
  readonly promisedMs: number[] = [];
  readonly timers = new Map<string, number>();

  constructor({ self = "a", names = ["a", "b", "c"], failoverMs = 500 } = {}) {
    this.members = new Map(names.map((name) => [name, memberOf(name)]));
    this.absences = new Absences({
      name: self,
      failoverMs,
      graceMs,
      members: () => this.members,
      user: ({ address }, payload): GossipCommand => {
        const message = decodeDetectorMessage(payload);
        assert.equal(message?.kind, "node-gone");
        this.said.push(`${this.nowMs} to ${address}: ${message.about} is gone`);
        return { kind: "cancel-timer", name: "none" };
      },
      ping: (name) => {
        this.pinged.push(name);
        return [];
      },
    });
  }

  get absent(): string[] {
    return [...this.absences.names()];
  }

  run(commands: readonly AbsenceCommand[]): void {
    for (const command of commands) {
      if (command.kind === "set-timer") this.timers.set(command.name, this.nowMs + command.ms);
      if (command.kind === "cancel-timer") this.timers.delete(command.name);
      if (command.kind !== "absence-news") continue;
      const { news } = command;
      if (news.kind === "node-serves") this.promisedMs.push(news.leftMs);
      this.said.push(`${this.nowMs} ${news.name} ${"why" in news ? news.why : news.kind}`);
    }
    for (const command of commands) this.#answer(command);
  }

  #answer(command: AbsenceCommand): void {
    if (command.kind === "ask-node") this.askedAtMs.push(this.nowMs);
    if (!this.isConnected) return;
    if (command.kind === "ask-network") this.run(this.absences.onNetworkAnswer(this.nowMs));
    if (command.kind === "ask-node" && !this.silentNodes.has(command.member.name)) {
      this.run(this.absences.onNodeAnswer(command.member.name, this.nowMs));
    }
  }

  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    for (let fired = 0; ; fired++) {
      assert.ok(fired < 100_000, "the timers never rest");
      const [next] = [...this.timers].sort(([, a], [, b]) => a - b);
      if (next === undefined || next[1] > endMs) break;
      this.timers.delete(next[0]);
      this.nowMs = next[1];
      this.run(this.absences.onTimer(next[0], this.nowMs) ?? assert.fail(next[0]));
    }
    this.nowMs = endMs;
  }

  lose(name: string, state: "dead" | "left", { isAlone = false } = {}): void {
    const member = { ...this.members.get(name)!, state };
    this.members.set(name, member);
    this.run(this.absences.left(member, isAlone, this.nowMs));
  }

  /** Returns whether the member was awaited. */
  join(name: string): boolean {
    this.members.set(name, memberOf(name));
    const { wasAwaited, commands } = this.absences.joined(memberOf(name));
    this.run(commands);
    return wasAwaited;
  }

  /** The detector asks the node of a living member so many times. */
  inquire(name: string, times: number): void {
    for (let count = 0; count < times; count++) {
      this.run(this.absences.inquire(name, this.nowMs));
      this.pass(15);
    }
  }

  hearGone(sender: string, about: string): void {
    this.run(this.absences.onGone(sender, about, this.nowMs));
  }

  adopt(name: string, leftMs: number, meta = waiting): void {
    this.run(this.absences.adopt([{ member: memberOf(name, "dead", meta), leftMs }], this.nowMs));
  }

  taken(): string[] {
    return this.said.splice(0);
  }
}

/** The speaker of b has said goodbye at time 0, and its node keeps its addresses. */
function withAbsentB(options?: ConstructorParameters<typeof Speaker>[0]): Speaker {
  const speaker = new Speaker(options);
  speaker.lose("b", "left");
  assert.deepEqual(speaker.taken(), ["0 b node-serves"]);
  return speaker;
}

const ten = Array.from("abcdefghij");
const bystander = ten.find((name) => name !== "b" && !watchersOf("b", ten).includes(name))!;

describe("the node of an absent speaker", () => {
  it("L2-230: keeps its addresses for exactly the grace while it answers, each node by its own clock", () => {
    const speaker = withAbsentB();
    speaker.pass(1050);
    speaker.lose("c", "dead");
    speaker.pass(graceMs - 1051);
    const left = speaker.absences.serving(speaker.nowMs).map(({ leftMs }) => leftMs);
    assert.deepEqual(left, [1, 1051]);
    speaker.pass(hourMs);
    assert.deepEqual(speaker.taken(), ["1050 c node-serves", "60000 b expired", "61050 c expired"]);
    assert.deepEqual([speaker.absent, speaker.timers.size, speaker.pinged], [[], 0, []]);
  });

  it("L2-230: loses them after a short wait if it never answers, and is not shared meanwhile", () => {
    const speaker = new Speaker();
    speaker.silentNodes.add("b");
    speaker.lose("b", "dead");
    assert.deepEqual([speaker.absent, speaker.absences.serving(0)], [["b"], []]);
    speaker.pass(1000);
    assert.deepEqual(speaker.taken(), ["90 to c: b is gone", "90 b silent"]);
  });

  for (const failoverMs of [500, 4000]) {
    it(`L2-235: loses them when it has been silent for about ${failoverMs} ms, and not for less`, () => {
      const speaker = withAbsentB({ failoverMs });
      speaker.silentNodes.add("b");
      speaker.pass(failoverMs - 250);
      speaker.silentNodes.clear();
      speaker.pass(10_000);
      assert.deepEqual(speaker.taken(), []);
      speaker.silentNodes.add("b");
      const lastAnswerMs = speaker.askedAtMs.at(-1)!;
      speaker.pass(lastAnswerMs + failoverMs - speaker.nowMs);
      assert.deepEqual(speaker.absent, ["b"]);
      speaker.pass(200);
      assert.match(speaker.taken().join(), /to c: b is gone,\d+ b silent$/);
    });
  }

  it("L2-230: is asked five times a second by its watchers, and less often by the others, who send no message", () => {
    for (const [self, count] of [
      [watchersOf("b", ten)[0]!, 50],
      [bystander, 20],
    ] as const) {
      const speaker = withAbsentB({ self, names: ten });
      speaker.pass(10_000);
      assert.equal(speaker.askedAtMs.length, count);
      speaker.silentNodes.add("b");
      speaker.pass(2000);
      assert.equal(speaker.taken().length, self === bystander ? 1 : 9);
    }
  });

  it("L2-230: is not judged by requests from before the goodbye of its speaker", () => {
    const speaker = new Speaker();
    speaker.silentNodes.add("b");
    speaker.inquire("b", 30);
    speaker.lose("b", "left");
    speaker.pass(400);
    assert.deepEqual(speaker.absent, ["b"]);
  });

  it("L2-230: is not judged by requests from before a pause of this speaker", () => {
    const speaker = withAbsentB();
    speaker.silentNodes.add("b");
    speaker.pass(500);
    speaker.absences.forgetRequests();
    speaker.pass(300);
    assert.deepEqual(speaker.absent, ["b"]);
  });

  it("L2-230: loses them when its Node ends, and gets no absence until that is over", () => {
    const speaker = withAbsentB();
    const setEnding = (name: string, isEnding: boolean) =>
      speaker.run(speaker.absences.setEnding(name, isEnding, 0));
    setEnding("b", false);
    setEnding("c", true);
    assert.deepEqual(speaker.absent, ["b"]);
    setEnding("b", true);
    speaker.lose("c", "left");
    assert.deepEqual([speaker.taken(), speaker.absent], [["0 b node-ends"], []]);
    speaker.join("c");
    setEnding("c", false);
    speaker.lose("c", "left");
    assert.deepEqual(speaker.absent, ["c"]);
  });

  it("L2-230: ignores timers of other parts, and its own after the speaker's return", () => {
    const speaker = withAbsentB();
    const [timer = ""] = speaker.timers.keys();
    assert.deepEqual([speaker.join("b"), speaker.timers.size, speaker.taken()], [true, 0, []]);
    assert.deepEqual(speaker.absences.onTimer(timer, 200), []);
    assert.equal(speaker.absences.onTimer("probe", 200), undefined);
  });

  it("L2-234: hears from a watcher, once, that its addresses had moved", () => {
    for (const self of [watchersOf("b", ten)[0]!, bystander]) {
      const speaker = withAbsentB({ self, names: ten });
      speaker.pass(graceMs);
      speaker.taken();
      assert.deepEqual([speaker.join("b"), speaker.join("b")], [false, false]);
      assert.deepEqual(speaker.taken(), self === bystander ? [] : ["60000 to b: b is gone"]);
    }
  });
});

describe("absent speakers beside one that does not wait for them", () => {
  it("L2-233: lose their addresses when it joins, and no node keeps any while it is alive", () => {
    const speaker = withAbsentB();
    speaker.run(speaker.absences.met(memberOf("c"), 0));
    assert.deepEqual(speaker.absent, ["b"]);
    speaker.members.set("old", memberOf("old", "alive", older));
    speaker.run(speaker.absences.met(speaker.members.get("old")!, 0));
    speaker.lose("c", "left");
    speaker.lose("old", "left");
    assert.deepEqual([speaker.taken(), speaker.absent], [["0 b older-speaker"], []]);
    assert.equal(speaker.absences.mayStay(memberOf("c")), true);
  });

  it("L2-233: are unprotected for a second after their node has answered, unless it ends", () => {
    const speaker = new Speaker();
    const isUnprotected = (atMs: number) => speaker.absences.isUnprotected(memberOf("b"), atMs);
    speaker.inquire("b", 1);
    assert.equal(isUnprotected(0), false);
    speaker.members.set("old", memberOf("old", "alive", older));
    assert.deepEqual([isUnprotected(999), isUnprotected(1000)], [true, false]);
    speaker.absences.setEnding("b", true, 0);
    assert.equal(isUnprotected(0), false);
  });

  it("L2-234: stay only until a speaker that heard no other one knows that it is not cut off", () => {
    const speaker = new Speaker();
    speaker.members.set("old", memberOf("old", "alive", older));
    speaker.silentNodes.add("c");
    for (const name of ["b", "c"]) speaker.lose(name, "dead", { isAlone: true });
    speaker.pass(1000);
    assert.deepEqual(speaker.taken(), ["0 b older-speaker", "90 c silent"]);
  });
});

describe("a speaker that may be cut off", () => {
  function cutOff(): Speaker {
    const speaker = new Speaker();
    speaker.run(speaker.absences.onNetworkAnswer(0));
    speaker.pass(1);
    speaker.isConnected = false;
    speaker.lose("b", "dead", { isAlone: true });
    speaker.pass(2 * graceMs);
    assert.deepEqual([speaker.taken(), speaker.absent], [["91 b cut-off"], ["b"]]);
    speaker.isConnected = true;
    return speaker;
  }

  it("L2-234: takes nothing over, also after the grace, and keeps asking the other members", () => {
    const speaker = cutOff();
    assert.deepEqual(new Set(speaker.pinged), new Set(["c"]));
    assert.equal(speaker.askedAtMs.filter((atMs) => atMs > graceMs).length, 300);
  });

  it("L2-234: gives the member time to come back when the network does, and then asks anew", () => {
    const speaker = cutOff();
    speaker.silentNodes.add("b");
    speaker.run(speaker.absences.onNetworkAnswer(speaker.nowMs));
    speaker.pass(1589);
    assert.deepEqual(speaker.absent, ["b"]);
    speaker.pass(1);
    assert.deepEqual(speaker.absent, []);
  });

  it("L2-234: does not count on a sign of the network from early in a long silence", () => {
    const speaker = withAbsentB({ failoverMs: 4000 });
    speaker.silentNodes.add("b");
    speaker.pass(1000);
    speaker.isConnected = false;
    speaker.pass(5000);
    assert.match(speaker.taken().join(), /^\d+ b cut-off$/);
  });

  it("L2-234: waits for the member also if its node answers first, and elects again when it returns", () => {
    const speaker = withAbsentB();
    speaker.isConnected = false;
    speaker.pass(1000);
    speaker.taken();
    speaker.isConnected = true;
    speaker.run(speaker.absences.onNodeAnswer("b", 1000));
    speaker.pass(1000);
    speaker.run(speaker.absences.onNodeAnswer("b", 2000));
    speaker.pass(1000);
    assert.deepEqual([speaker.taken(), speaker.join("b")], [["2500 b node-serves"], false]);
  });
});

describe("the message that a node is gone", () => {
  it("L2-232: is sent twice to each living member that waits, by a speaker whose node shuts down", () => {
    const speaker = withAbsentB();
    speaker.members.set("old", memberOf("old", "alive", older));
    assert.equal(speaker.absences.handOver().length, 2);
    assert.deepEqual(speaker.taken(), ["0 to c: a is gone"]);
  });

  it("L2-230: precedes a death only if the node is silent and the network is not", () => {
    for (const [requests, isConnected, said] of [
      [6, true, ["90 to c: b is gone"]],
      [5, true, []],
      [6, false, []],
    ] as const) {
      const speaker = new Speaker();
      speaker.silentNodes.add("b");
      speaker.isConnected = isConnected;
      speaker.inquire("b", requests);
      speaker.absences.beforeDeath("b", speaker.nowMs);
      assert.deepEqual([speaker.taken(), speaker.pinged], [said, []]);
    }
  });

  it("L2-233: is not sent beside a speaker that does not wait, where no node keeps its addresses", () => {
    const speaker = new Speaker();
    speaker.members.set("old", memberOf("old", "alive", older));
    speaker.silentNodes.add("b");
    speaker.inquire("b", 6);
    assert.deepEqual(speaker.absences.beforeDeath("b", speaker.nowMs), []);
  });

  it("L2-230: is not sent for a silence that ended when the member was found alive", () => {
    const speaker = new Speaker();
    speaker.silentNodes.add("b");
    speaker.inquire("b", 10);
    speaker.absences.cleared("b", speaker.nowMs);
    speaker.run(speaker.absences.onNetworkAnswer(speaker.nowMs));
    assert.deepEqual(speaker.absences.beforeDeath("b", speaker.nowMs), []);
  });

  it("L2-232: prevents an absence for five seconds if the node sent it, and for one if another did", () => {
    for (const [sender, afterMs, absent] of [
      ["b", 4999, []],
      ["b", 5000, ["b"]],
      ["c", 999, []],
      ["c", 1000, ["b"]],
      ["unknown", 0, ["b"]],
    ] as const) {
      const speaker = new Speaker();
      speaker.hearGone(sender, "b");
      speaker.pass(afterMs);
      speaker.lose("b", "left");
      assert.deepEqual(speaker.absent, absent, `${sender} ${afterMs}`);
    }
  });

  it("L2-232: outweighs an answer of the node only if the node sent it", () => {
    for (const sender of ["b", "c"]) {
      const speaker = new Speaker();
      speaker.inquire("b", 1);
      speaker.hearGone(sender, "b");
      speaker.silentNodes.add("b");
      speaker.lose("b", "dead");
      assert.deepEqual(speaker.taken(), sender === "b" ? [] : ["15 b node-serves"]);
    }
  });

  it("L2-232: ends an absence if the node sent it, and means nothing from another dead member", () => {
    const speaker = withAbsentB();
    speaker.members.set("c", memberOf("c", "dead"));
    speaker.hearGone("c", "b");
    assert.deepEqual(speaker.askedAtMs, []);
    speaker.hearGone("b", "b");
    assert.deepEqual(speaker.taken(), ["0 b node-ends"]);
  });

  it("L2-230: ends the wait for a first answer", () => {
    const speaker = new Speaker();
    speaker.silentNodes.add("b");
    speaker.lose("b", "dead");
    speaker.hearGone("c", "b");
    assert.deepEqual(speaker.taken(), ["0 b silent"]);
  });

  it("L2-230: shortens the wait for a node that serves, until its next answer", () => {
    const speaker = withAbsentB();
    speaker.hearGone("c", "b");
    speaker.silentNodes.add("b");
    speaker.pass(400);
    assert.deepEqual(speaker.absent, ["b"]);
    speaker.silentNodes.clear();
    speaker.pass(100);
    speaker.silentNodes.add("b");
    speaker.hearGone("c", "b");
    speaker.pass(90);
    assert.equal(speaker.taken().at(-1), "590 b silent");
  });
});

describe("absent speakers in another member's table", () => {
  it("L2-230: are adopted for the time that is left, at most this speaker's grace", () => {
    const speaker = new Speaker();
    speaker.adopt("x", 1000);
    speaker.adopt("y", hourMs);
    speaker.adopt("x", 5000);
    assert.deepEqual(speaker.promisedMs, [1000, graceMs]);
    assert.equal(speaker.absences.memberOf("x")?.address, "x");
    speaker.pass(hourMs);
    assert.deepEqual(speaker.taken().slice(2), ["1000 x expired", "60000 y expired"]);
  });

  it("L2-230: are not adopted if they are members, this speaker, or do not wait themselves", () => {
    const speaker = new Speaker({ names: ["b", "c"] });
    speaker.adopt("a", 1000);
    speaker.adopt("b", 1000);
    speaker.adopt("old", 1000, older);
    assert.deepEqual(speaker.absent, []);
  });

  it("L2-230: do not get their addresses back from a slower member for an hour", () => {
    const speaker = new Speaker();
    speaker.adopt("x", 1000);
    speaker.adopt("y", 2000);
    speaker.pass(hourMs + 999);
    speaker.adopt("x", 1000);
    assert.deepEqual(speaker.absent, []);
    speaker.pass(1);
    speaker.adopt("x", 1000);
    assert.deepEqual(speaker.absent, ["x"]);
  });
});
