/** The ring's part in elections, and how it passes each event to its parts. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { linesOf, metallbMeta, testMember } from "../../../test/support/gossip-lines.ts";
import { seededRandom } from "../../../test/simulation/seeded-random.ts";
import { lanTimings, type PacketMessage, type StreamMessage } from "../memberlist/index.ts";
import { ourVersions } from "../memberlist/member.ts";
import { splitAbsences, withAbsences } from "./absence-state.ts";
import { encodeClaims } from "./claim-messages.ts";
import { type DetectorMessage, encodeDetectorMessage } from "./detector/detector-messages.ts";
import { Ring } from "./ring.ts";
import type { RingEvent, RingOptions } from "./ring-messages.ts";
import { encodeSpeakerMeta } from "./speaker-meta.ts";

const waiting = new Map([["wait", ""]]);
const absence = { failoverMs: 500, graceMs: 60_000 };
const hosts: Record<string, number> = { self: 9, a: 1, b: 2, c: 3 };
const placeOf = (name: string) => ({ address: `10.0.0.${hosts[name]}`, port: 7946 });
const claim = { address: "192.0.2.1", owner: "a", term: 1 };
const nack = { kind: "nack", seqNo: 1 } as const;
const none = new Uint8Array();
const only = (lines: string[], pattern: RegExp) => lines.filter((line) => pattern.test(line));
const elections = (lines: string[]) => only(lines, /^elect/);

/** A speaker that has just met "a" and "b", at 10 s. No timer fires unless the test says so. */
function open(options: Partial<RingOptions> = {}) {
  const ring = new Ring({
    name: "self",
    addr: Uint8Array.of(10, 0, 0, 9),
    port: 7946,
    timings: lanTimings,
    isEncrypted: false,
    random: seededRandom(1),
    heartbeatMs: 0,
    firstSeq: 0,
    ...options,
  });
  const clock = { nowMs: 10_000 };
  const step = (event: RingEvent, afterMs = 0) =>
    linesOf(ring.step(event, (clock.nowMs += afterMs)));
  const packet = (messages: PacketMessage[], afterMs = 0) =>
    step({ kind: "packet", from: placeOf("a"), messages }, afterMs);
  const user = (payload: Uint8Array, afterMs = 0) => packet([{ kind: "user", payload }], afterMs);
  const hear = (message: DetectorMessage, afterMs = 0) =>
    user(encodeDetectorMessage(message), afterMs);
  const fire = (name: string, afterMs = 0) => step({ kind: "timer", name }, afterMs);
  const alive = (node: string, incarnation = 1, meta = encodeSpeakerMeta(200, waiting)) => {
    const addr = Uint8Array.of(10, 0, 0, hosts[node]!);
    return packet([{ kind: "alive", node, incarnation, addr, port: 7946, meta, vsn: ourVersions }]);
  };
  const dead = (node: string, from = "a") => packet([{ kind: "dead", node, incarnation: 1, from }]);
  /** A table in which the member is dead makes this speaker suspect it. */
  const table = (userState: Uint8Array, ...suspects: string[]): StreamMessage => {
    const nodes = suspects.map((name) => ({ ...testMember(name), state: 2 }));
    return { kind: "push-pull", isJoin: false, nodes, userState };
  };
  const receive = (message: StreamMessage) =>
    step({ kind: "stream-message", stream: "in", message });
  let seq = 0;
  const beat = (name: string, afterMs = 0, isReconnect = false) => {
    const fields = { seq: ++seq, membersChecksum: 0, isLast: false, isReconnect };
    return hear({ kind: "heartbeat", name, ...fields }, afterMs);
  };
  step({ kind: "meta", fields: waiting });
  const started = step({ kind: "start" });
  for (const name of ["a", "b"]) alive(name);
  return {
    ring,
    clock,
    started,
    step,
    packet,
    user,
    hear,
    fire,
    alive,
    dead,
    table,
    receive,
    beat,
  };
}

/** It has heard nobody for 30 s, and found these members dead meanwhile. */
function isolated(names: string[], graceMs = 60_000) {
  const rig = open({ absence: { ...absence, graceMs } });
  rig.receive(rig.table(none, ...names));
  rig.clock.nowMs += 30_000;
  for (const name of names) {
    rig.fire(`suspicion-${name}`);
    rig.fire(`suspicion-${name}`, 4000);
  }
  return rig;
}

describe("a ring that asks no nodes", () => {
  it("reports each change of a member, and elects again", () => {
    const { ring, alive, dead } = open();
    const joined = alive("c", 1, none);
    assert.deepEqual(joined, ["member change=join member=c", "elect repeats"]);
    assert.deepEqual(dead("b"), ["member change=leave member=b reportedBy=a", "elect repeats"]);
    assert.deepEqual([...ring.electable()], ["self", "a", "c"]);
    assert.deepEqual([...ring.metallbSpeakers()], ["c"]);
    assert.deepEqual(
      ["a", "b", "x"].map((name) => ring.isAlive(name)),
      [true, false, false],
    );
  });

  it("knows no absence, isolation, watcher or dead node", () => {
    const { ring, step, hear, beat, receive, table, dead } = open();
    const about = { name: "a", about: "b" };
    const lines = [
      step({ kind: "hand-over" }),
      step({ kind: "link-returned" }),
      hear({ kind: "node-gone", ...about }),
      hear({ kind: "node-silent", ...about }),
      beat("a"),
    ];
    assert.deepEqual(lines.flat(), []);
    assert.deepEqual(only(receive(table(none, "b")), /inquiry|suspected/), []);
    dead("b");
    assert.deepEqual(step({ kind: "node-checked", node: "b", isSilent: true }), []);
    assert.deepEqual(step({ kind: "node-marked", node: "b" }), []);
    assert.deepEqual([ring.absent(0), ring.watchers, ring.watched()], [[], [], []]);
    assert.deepEqual(
      [ring.isIsolated(1e6), ring.isAwaited, ring.ackMs("a")],
      [false, false, undefined],
    );
    assert.deepEqual(step({ kind: "addresses", addresses: new Set() }), []);
  });

  it("ML-27d: passes messages of other parts of the speaker on, in both directions", () => {
    const { ring, step, user } = open();
    const payload = Uint8Array.of(1, 2, 3);
    const messages = [{ kind: "user", payload }] as const;
    assert.deepEqual(ring.step({ kind: "packet", from: placeOf("a"), messages }, 10_000), [
      { kind: "message", payload },
    ]);
    assert.deepEqual(step({ kind: "send-message", member: "b", payload }), ["10.0.0.2: user"]);
    assert.deepEqual(step({ kind: "send-message", member: "x", payload }), []);
    assert.equal(user(encodeClaims([claim]))[0]?.split(" ")[0], "claims");
  });

  it("claims a first address only in a complete ring that it hears, with enough of its pods", () => {
    const claims = (change: (rig: ReturnType<typeof open>) => unknown) => {
      const rig = open();
      rig.step({ kind: "use", use: { address: claim.address, isWanted: true, isHeld: true } });
      rig.clock.nowMs += 30_000;
      change(rig);
      return only(rig.fire("claims"), /^claims/).length;
    };
    const addresses = new Set("1234567");
    assert.equal(
      claims(({ alive }) => alive("a", 2, none)),
      1,
    );
    assert.equal(
      claims(() => {}),
      0,
    );
    assert.equal(
      claims(({ alive }) => alive("c")),
      0,
    );
    assert.equal(
      claims((rig) => [rig.packet([nack]), rig.step({ kind: "addresses", addresses })]),
      0,
    );
  });
});

describe("a ring with the fast detector", () => {
  const fast = { heartbeatMs: 200 };

  it("sends heartbeats with the checksum of its claims, and at once when its link returns", () => {
    const { ring, started, step, user, fire } = open(fast);
    assert.equal(started.at(-1), "set heartbeat 200");
    step({ kind: "use", use: { address: claim.address, isWanted: true, isHeld: false } });
    user(encodeClaims([claim]));
    assert.equal(only(fire("heartbeat", 200), /heartbeat.* claimsChecksum=\d+$/).length, 2);
    assert.deepEqual(ring.watchers.toSorted(), ["a", "b"]);
    assert.equal(only(step({ kind: "link-returned" }), /^resolve|: heartbeat/).length, 4);
  });

  it("says how long a dead member was silent", () => {
    const { ring, clock, beat, dead } = open(fast);
    beat("b");
    assert.deepEqual(
      ring.watched().map(({ name }) => name),
      ["b"],
    );
    clock.nowMs += 70;
    assert.equal(dead("b")[0], "member change=leave member=b reportedBy=a silentMs=70");
  });

  it("ML-182: takes the death of a member whose heartbeats arrive for a suspicion, and extends that", () => {
    const { ring, fire, beat, dead } = open(fast);
    const live = (count: number) => {
      for (let beats = 0; beats < count; beats++) {
        fire("heartbeat", 200);
        beat("b");
      }
    };
    live(26);
    assert.deepEqual(dead("b"), ["set suspicion-b 4000"]);
    live(20);
    assert.deepEqual([fire("suspicion-b"), ring.isAlive("b")], [["set suspicion-b 4000"], true]);
  });

  it("measures acks, and ends an inquiry when its ping is answered", () => {
    const { ring, fire, packet, receive, table } = open(fast);
    const ackOf = (lines: string[]) => {
      const [, seqNo, node] = /: ping seqNo=(\d+) node=(\w+)/.exec(lines.join())!;
      return { ack: { kind: "ack", seqNo: Number(seqNo) }, node: node! } as const;
    };
    const probe = ackOf(fire("probe"));
    assert.deepEqual(packet([probe.ack], 7), ["cancel probe-no-answer", "cancel probe-deadline"]);
    assert.equal(ring.ackMs(probe.node), 7);
    const inquiry = receive(table(none, "b"));
    assert.deepEqual(only(inquiry, /^(check|ask)-node/), []);
    assert.deepEqual(packet([ackOf(inquiry).ack]), ["cancel inquiry-b", "cleared about=b"]);
  });

  it("takes a late timer of an inquiry for a pause, and one that it cancelled for none", () => {
    const { fire, receive, table } = open(fast);
    receive(table(none, "b"));
    assert.deepEqual(only(fire("inquiry-b", 110), /^paused/), []);
    assert.deepEqual(fire("inquiry-b", 111), ["paused ms=101", "cancel inquiry-b"]);
    assert.deepEqual(fire("inquiry-b", 70), []);
  });

  it("suspects nobody for a probe that ran during a pause", () => {
    const { fire, step } = open(fast);
    fire("probe");
    step({ kind: "link-returned" }, 900);
    assert.deepEqual(only(fire("probe-deadline", 100), /suspicion/), []);
  });

  it("NODE-1, NODE-2: asks the node of a silent member, and counts the votes about a dead one", () => {
    const { ring, step, hear, dead, receive, table, fire } = open({
      ...fast,
      findsDeadNodes: true,
    });
    const checked = { kind: "node-checked", node: "b", isSilent: true } as const;
    assert.deepEqual(only(receive(table(none, "b")), /^check/), ["check-node node=b"]);
    assert.deepEqual(step({ ...checked, gatewayAnswers: true }), []);
    for (let count = 0; count < 3; count++) {
      fire("heartbeat", 100);
      fire("inquiry-b");
    }
    assert.equal(ring.isAlive("b"), false);
    dead("b");
    assert.equal(step(checked)[1], "10.0.0.1: node-silent name=self about=b");
    const vote = { kind: "node-silent", name: "a", about: "b" } as const;
    step({ kind: "addresses", addresses: new Set("1234") });
    assert.deepEqual(hear(vote), []);
    step({ kind: "addresses", addresses: new Set("123") });
    assert.equal(only(hear(vote), /dead/).length, 1);
    assert.deepEqual(step({ kind: "node-marked", node: "b" }), [
      "10.0.0.1: node-marked name=self about=b",
    ]);
    assert.deepEqual([hear({ ...vote, kind: "node-marked" }), fire("dead-node b")], [[], []]);
  });
});

describe("a ring that waits for absent speakers", () => {
  const gone = { kind: "node-gone", name: "a", about: "b" } as const;
  const released = (why: string) => ["cancel absent b", `node-released name=b why=${why}`, "elect"];

  it("L2-230: keeps the node of a speaker that left in the election, until it is back", () => {
    const { ring, started, dead, alive } = open({ absence });
    assert.deepEqual([elections(started), ring.isAwaited], [["elect repeats"], true]);
    assert.deepEqual(dead("b", "b").slice(1), [
      "node-serves name=b leftMs=60000",
      "elect",
      "set absent b 200",
      "elect",
    ]);
    assert.deepEqual(
      [[...ring.electable()], [...ring.metallbSpeakers()]],
      [["self", "a", "b"], []],
    );
    assert.deepEqual(alive("b", 2).slice(1), ["cancel absent b", "elect"]);
    assert.deepEqual(alive("c").slice(1), ["elect repeats"]);
  });

  it("L2-230: asks the node of a dead speaker, and releases it when it ends or others say so", () => {
    const { step, dead, fire } = open({ absence });
    assert.deepEqual(dead("b").slice(1), ["ask-node member=b", "set absent b 15", "elect"]);
    assert.equal(fire("absent b", 15)[0], "ask-node member=b");
    assert.equal(step({ kind: "node-answered", node: "b" })[0], "node-serves name=b leftMs=59985");
    assert.deepEqual(
      step({ kind: "node-ending", node: "b", isEnding: true }),
      released("node-ends"),
    );
    const other = open({ absence });
    other.dead("b");
    assert.deepEqual(other.hear(gone), released("silent"));
    assert.deepEqual(other.hear({ ...gone, about: "self" }), ["elect repeats"]);
  });

  it("L2-233: stops waiting when a member does not, also if that is this speaker", () => {
    const { ring, dead, alive, packet } = open({ absence });
    dead("b", "b");
    assert.deepEqual(alive("a", 2, none).slice(1), [...released("older-speaker"), "elect repeats"]);
    assert.equal(ring.isAwaited, false);
    const left = packet([{ kind: "dead", node: "a", incarnation: 2, from: "a" }]);
    assert.deepEqual(elections(left), ["elect repeats"]);
    const own = open({ absence });
    own.dead("b", "b");
    const changed = own.step({ kind: "meta", fields: new Map() });
    assert.deepEqual(changed.slice(-4), [...released("older-speaker"), "elect repeats"]);
  });

  it("L2-232: tells each member twice that its node hands over, and is not absent itself", () => {
    const { ring, step } = open({ absence });
    const told = [1, 2, 1, 2].map((host) => `10.0.0.${host}: node-gone name=self about=self`);
    assert.deepEqual(step({ kind: "hand-over" }), told);
    assert.deepEqual(elections(step({ kind: "leave" })), ["elect repeats"]);
    assert.deepEqual([...ring.electable()], ["a", "b"]);
  });

  it("sends absent speakers and claims with its table, and takes those of others", () => {
    const { ring, step, receive, table } = open({ absence });
    const member = { name: "c", ...placeOf("c"), meta: encodeSpeakerMeta(200, waiting) };
    const state = withAbsences([{ member, leftMs: 5000 }], encodeClaims([claim]));
    step({ kind: "use", use: { address: claim.address, isWanted: true, isHeld: false } });
    assert.deepEqual(receive(table(state)).slice(2), [
      "node-serves name=c leftMs=5000",
      "elect",
      "set absent c 200",
    ]);
    assert.deepEqual([ring.speakerMeta("c")?.fields, ring.claimedAddresses], [waiting, 1]);
    const [answer] = ring.step(
      { kind: "stream-message", stream: "in", message: table(none) },
      10_000,
    );
    assert.ok(answer?.kind === "answer" && answer.message?.kind === "push-pull");
    assert.deepEqual(answer.message.userState, state);
    assert.deepEqual(only(open().receive(table(state)), /^(claims|node)/).length, 1);
  });

  it("asks the node with each ping of an inquiry, and tells the others if it is silent too", () => {
    const { step, fire, hear, receive, table } = open({ absence, heartbeatMs: 200 });
    assert.equal(receive(table(none, "b")).at(-1), "ask-node member=b");
    for (let count = 0; count < 6; count++) fire("inquiry-b", 15);
    assert.deepEqual(
      step({ kind: "link-returned" }).filter((line) => line.startsWith("ask")),
      [],
    );
    hear({ kind: "answer", name: "a", id: 0, about: "b", isReachable: false });
    assert.deepEqual(only(fire("inquiry-b"), /^10.0.0.1: /).slice(0, 2), [
      "10.0.0.1: node-gone name=self about=b",
      "10.0.0.1: dead incarnation=1 node=b from=self",
    ]);
  });

  it("L2-233: leaves a death to memberlist if it would move the addresses of a node that answers", () => {
    const livesOn = (graceMs: number, answers: boolean) => {
      const rig = open({ absence: { ...absence, graceMs }, heartbeatMs: 200 });
      rig.alive("a", 2, encodeSpeakerMeta(200));
      rig.receive(rig.table(none, "b"));
      if (answers) rig.step({ kind: "node-answered", node: "b" });
      rig.hear({ kind: "answer", name: "a", id: 0, about: "b", isReachable: false });
      rig.fire("inquiry-b", 50);
      return rig.ring.isAlive("b");
    };
    assert.deepEqual([livesOn(1, true), livesOn(1, false), livesOn(0, true)], [true, false, false]);
  });

  it("ML-183: says after 1.2 s without a packet that it is deaf", () => {
    const { fire } = open({ absence, heartbeatMs: 200 });
    const deaf = [200, 200, 200, 200, 200, 200, 1].map((ms) =>
      fire("heartbeat", ms).join().includes("isDeaf"),
    );
    assert.deepEqual(deaf, [false, false, false, false, false, false, true]);
  });

  it("ML-183: counts the heartbeat of a deaf member once its node has answered", () => {
    const { ring, step, hear } = open({ absence, heartbeatMs: 200 });
    const fields = { seq: 1, membersChecksum: 0, isLast: false, isReconnect: false };
    const deaf = { kind: "heartbeat", name: "a", ...fields, isDeaf: true } as const;
    hear(deaf);
    assert.equal(ring.watched().length, 0);
    step({ kind: "node-answered", node: "a" });
    hear(deaf);
    assert.equal(ring.watched().length, 1);
  });
});

describe("ML-181: a speaker that hears nobody", () => {
  it("is isolated after 2.5 probe intervals, or after 440 ms if it expects heartbeats", () => {
    for (const [heartbeatMs, isWatching, limitMs] of [
      [0, false, 2500],
      [200, false, 2500],
      [200, true, 440],
    ] as const) {
      const { ring, beat } = open({ absence, heartbeatMs });
      if (isWatching) beat("a");
      const states = [limitMs, limitMs + 1, 0].map((ms) => ring.isIsolated(10_000 + ms));
      assert.deepEqual(states, [false, true, true]);
    }
  });

  it("elects again at any message of a member, except a reconnect or one that is not the ring's", () => {
    const ping = { kind: "ping", seqNo: 1, node: "self" } as const;
    const foreign = { kind: "user", payload: none } as const;
    const events: ((rig: ReturnType<typeof open>) => string[])[] = [
      ({ packet }) => packet([foreign, nack]),
      ({ receive }) => receive(ping),
      ({ step }) => step({ kind: "stream-answer", stream: "out", message: ping }),
      ({ beat }) => beat("a"),
      ({ beat }) => beat("a", 0, true),
      ({ packet }) => packet([foreign]),
      ({ fire }) => fire("reunion"),
    ];
    const outcomes = events.map((event) => {
      const rig = open({ absence });
      rig.clock.nowMs += 2501;
      return `${elections(event(rig)).join()} ${rig.ring.isIsolated(rig.clock.nowMs)}`;
    });
    const [back, still] = ["elect repeats false", " true"];
    assert.deepEqual(outcomes, [back, back, back, back, still, still, still]);
  });

  it("was not isolated by a silence within the failover time, nor by a pause within the grace", () => {
    const slow = open({ absence: { ...absence, failoverMs: 5000 } });
    assert.deepEqual(slow.packet([nack], 5000), []);
    const afterPause = (ms: number) =>
      elections(open({ absence, heartbeatMs: 200 }).packet([nack], ms));
    assert.deepEqual([afterPause(59_999), afterPause(60_000)], [[], ["elect repeats"]]);
  });

  /** Their nodes count as gone, so only the return of the members brings them into the election again. */
  function reunited() {
    const rig = isolated(["a", "b"]);
    for (const name of ["a", "b"]) rig.hear({ kind: "node-gone", name, about: name }, 0);
    return rig;
  }

  it("keeps the nodes of members that it found dead in the election, and exchanges tables with them", () => {
    const { ring, packet } = isolated(["a", "b"]);
    assert.deepEqual([[...ring.alive()], [...ring.electable()]], [["self"], ["self", "a", "b"]]);
    const lines = packet([nack]);
    assert.deepEqual([only(lines, /^dial/).length, lines.at(-1)], [2, "elect repeats"]);
    assert.deepEqual([...reunited().ring.electable()], ["self"]);
  });

  function awaiting() {
    const rig = isolated(["a", "b"]);
    for (const node of ["a", "b"]) {
      rig.step({ kind: "node-answered", node });
      rig.step({ kind: "node-ending", node, isEnding: true });
    }
    const lines = rig.packet([nack]);
    assert.deepEqual([lines.at(-1), elections(lines)], ["set reunion 700", []]);
    return rig;
  }

  it("elects only when all members whose nodes it had given up are back, or after 700 ms", () => {
    const { alive, fire } = awaiting();
    assert.deepEqual([alive("a", 2), alive("b", 2), fire("reunion")].map(elections), [
      [],
      ["elect repeats"],
      [],
    ]);
    assert.deepEqual(awaiting().fire("reunion"), ["elect repeats"]);
  });

  it("L2-234: is on a network again when something answers it, and not when a packet only arrives", () => {
    const answer = { kind: "answer", name: "a", id: 1, about: "b", isReachable: true } as const;
    const ack = { kind: "ack", seqNo: 1 } as const;
    const events: ((rig: ReturnType<typeof open>) => string[])[] = [
      ({ step }) => step({ kind: "network-answered" }),
      ({ packet }) => packet([nack, ack]),
      ({ step }) => step({ kind: "stream-answer", stream: "out", message: ack }),
      ({ hear }) => hear(answer),
      ({ packet }) => packet([nack], 3000),
      ({ packet }) => packet([nack]),
      ({ receive }) => receive(ack),
      ({ beat }) => beat("a"),
    ];
    const outcomes = events.map((event) => {
      const rig = open({ absence });
      rig.dead("b");
      const lines = [1, 2, 3, 4, 5, 6].flatMap(() => rig.fire("absent b", 15));
      assert.ok(lines.includes("cut-off name=b"));
      return event(rig).includes("set absent b 1500");
    });
    assert.deepEqual(outcomes, [true, true, true, true, true, false, false, false]);
  });
});

describe("absent speakers in the state of a table", () => {
  const rest = Uint8Array.of(7, 8);
  const member = { name: "a", address: "::1", port: 1, meta: Uint8Array.of(0x78) };
  const stateOf = (json: string) =>
    Uint8Array.of(0x6d, 0x74, 0x61, 1, 0, 0, 0, json.length, ...Buffer.from(json), ...rest);

  it("come before the claims, which stand alone if there are none", () => {
    const state = stateOf('[["a","::1",1,"x",3]]');
    assert.deepEqual(withAbsences([{ member, leftMs: 2.6 }], rest), state);
    assert.deepEqual(splitAbsences(state), { absences: [{ member, leftMs: 3 }], rest });
    assert.deepEqual(withAbsences([], rest), rest);
    for (const other of [rest, state.slice(0, 7), state.with(3, 2)])
      assert.deepEqual(splitAbsences(other), { absences: [], rest: other });
    assert.deepEqual(splitAbsences(stateOf("").slice(0, 8)), { absences: [], rest: none });
  });

  it("are left out where they cannot be read", () => {
    const row: unknown[] = ["a", "::1", 65_535, "x", 3];
    const count = (rows: unknown) => splitAbsences(stateOf(JSON.stringify(rows))).absences.length;
    const broken = [
      ...[0, 1, 2, 3, 4].map((at) => row.with(at, null)),
      ...[0, 1.5, 65_536].map((port) => row.with(2, port)),
      5,
    ];
    for (const other of broken) assert.equal(count([other, row]), 1);
    assert.equal(count({}), 0);
  });

  it("are not awaited by a MetalLB speaker", () => {
    const { ring, alive } = open({ absence });
    alive("c", 1, metallbMeta.meta);
    assert.equal(ring.isAwaited, false);
  });
});
