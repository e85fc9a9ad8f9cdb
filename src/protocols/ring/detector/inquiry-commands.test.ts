/** The commands of inquiries and of the sender of heartbeats, and the bytes of their messages. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  linesOf,
  metallbMeta,
  testMember,
  testTable,
} from "../../../../test/support/gossip-lines.ts";
import { isWatcher, watchersOf } from "../watchers.ts";
import { AckTimes } from "./ack-times.ts";
import {
  decodeDetectorMessage,
  type DetectorMessage,
  encodeDetectorMessage,
} from "./detector-messages.ts";
import type { DetectorTools } from "./detector-tools.ts";
import { checksumOfMembers, HeartbeatSender } from "./heartbeat-sender.ts";
import { Inquiries } from "./inquiries.ts";
import { helperPingMs } from "./inquiry.ts";
import { WatchedMembers } from "./watched-members.ts";

const asks = (name: string, id = 100) => `${name}: request name=self id=${id} about=x`;
const nextPing = ["set inquiry-x 10", "ping x"];

/** The inquiries are about "x". Members whose name begins with "m" are MetalLB speakers. */
function open(others: string[], more: Partial<DetectorTools> = {}) {
  const table = testTable(["x", ...others], more);
  for (const name of others) if (name.startsWith("m")) table.change(name, metallbMeta);
  const watched = new WatchedMembers(table.tools);
  const inquiries = new Inquiries(table.tools, watched, new AckTimes());
  const fire = (nowMs: number, timer = "inquiry-x") =>
    linesOf(inquiries.onTimer(timer, nowMs)?.commands);
  return {
    ...table,
    inquiries,
    fire,
    begin: (nowMs = 1000) => linesOf(inquiries.begin("x", nowMs)),
    beat: (seq: number, nowMs: number) =>
      watched.onHeartbeat({ name: "x", seq }, testMember("x"), nowMs),
    request: (id: number, about = "x", name = "a") =>
      linesOf(inquiries.onRequest({ kind: "request", name, id, about }, 1000)),
    /** The outcome at the first time, in steps of 5 ms, at which the inquiry ends. */
    conclude: (fromMs = 1000) => {
      for (let nowMs = fromMs; nowMs < fromMs + 3000; nowMs += 5) {
        const { outcome, commands } = inquiries.onTimer("inquiry-x", nowMs)!;
        if (outcome === undefined) continue;
        assert.deepEqual(commands, []);
        return `${outcome.result} after ${outcome.tookMs} [${outcome.unreachableFrom.join()}]`;
      }
      return assert.fail("the inquiry does not end");
    },
  };
}

describe("an inquiry", () => {
  it("sends requests to metallb-ts speakers, and pings MetalLB speakers and through them", () => {
    const { begin, change } = open(["a", "m", "gone"], { checksNodes: true });
    change("gone", { state: "dead" });
    const expected = ["set inquiry-x 10", "ping x via m", asks("a"), "ping m", "check-node node=x"];
    assert.deepEqual([begin(), begin()], [expected, []]);
  });

  it("asks three members, and the other watchers first", () => {
    const speakers = ["a", "b", "c", "d", "e", "f", "g"];
    const watchers = watchersOf("x", [...speakers, "self"]).filter((name) => name !== "self");
    const rest = speakers.filter((name) => !watchers.includes(name));
    const metallb = Array.from({ length: 20 }, (_, index) => `m${index}`);
    const asked = [...watchers, ...rest].slice(0, 3).map((name) => asks(name));
    assert.deepEqual(open([...rest, ...watchers, ...metallb]).begin(), [...nextPing, ...asked]);
  });

  it("has a new number each time, and takes only answers with it from members that it asked", () => {
    const { inquiries, begin } = open(["a"], { checksNodes: false });
    const isAwaited = (name: string, id: number) =>
      inquiries.isAwaited({ kind: "answer", name, id, about: "x", isReachable: true });
    begin();
    assert.deepEqual([inquiries.end("x"), inquiries.end("x")].map(linesOf), [
      ["cancel inquiry-x"],
      [],
    ]);
    assert.deepEqual([isAwaited("a", 100), inquiries.onUnreachable("x", "a", 0)], [false, []]);
    assert.deepEqual(begin(), [...nextPing, asks("a", 101)]);
    assert.deepEqual(
      [isAwaited("a", 101), isAwaited("a", 100), isAwaited("b", 101)],
      [true, false, false],
    );
  });

  it("asks again every 100 ms those that have not answered and are still known", () => {
    const { inquiries, members, begin, fire } = open(["a", "b", "c"]);
    begin();
    inquiries.onUnreachable("x", "a", 1010);
    members.delete("c");
    assert.deepEqual(
      [1099, 1100, 1199, 1200].map((nowMs) => fire(nowMs)),
      [nextPing, [...nextPing, asks("b")], nextPing, [...nextPing, asks("b")]],
    );
  });

  it("pings through MetalLB speakers every 50 ms", () => {
    const { begin, fire } = open(["a", "m"]);
    begin();
    assert.deepEqual(
      [1049, 1050, 1099, 1100].map((nowMs) => fire(nowMs)[1]),
      ["ping x", "ping x via m", "ping x", "ping x via m"],
    );
  });

  it("takes the longer the fewer members have answered", () => {
    const outcomeOf = (others: string[], ...answering: string[]) => {
      const { inquiries, begin, conclude } = open(others);
      begin();
      for (const name of answering) inquiries.onUnreachable("x", name, 1000);
      return conclude();
    };
    assert.equal(outcomeOf([]), "dead after 100 []");
    assert.equal(outcomeOf(["a"], "a"), "dead after 50 [a]");
    assert.equal(outcomeOf(["a", "m"], "a", "m"), "dead after 100 [a,m]");
    assert.equal(outcomeOf(["a", "b", "c"], "a", "b"), "dead after 100 [a,b]");
    assert.equal(outcomeOf(["a", "b", "m"], "a", "b"), "dead after 300 [a,b]");
    assert.equal(outcomeOf(["a", "b", "c"], "a"), "dead after 300 [a]");
    assert.equal(outcomeOf(["a"], "stranger"), "isolated after 300 []");
  });

  it("without other members pings for longer if heartbeats were lost", () => {
    const outcomes = [[], ["a"]].map((others) => {
      const { beat, begin, conclude } = open(others);
      for (let count = 0; count < 80; count++) beat(2 * count, 400 * count - 32_000);
      begin();
      return conclude();
    });
    assert.deepEqual(outcomes, ["dead after 600 []", "isolated after 300 []"]);
  });

  it("moves its timer for an answer only if it ends before the next ping", () => {
    const linesAt = (nowMs: number) => {
      const { inquiries, begin } = open(["a"]);
      begin();
      return linesOf(inquiries.onUnreachable("x", "a", nowMs));
    };
    assert.deepEqual([1039, 1040, 1060].map(linesAt), [[], [nextPing[0]], ["set inquiry-x 0"]]);
    const { begin, fire } = open([]);
    begin();
    assert.deepEqual([fire(1099), fire(1099.5)], [["set inquiry-x 1", "ping x"], []]);
  });

  it("counts the ack of a MetalLB speaker as its answer, and that of no other member", () => {
    const { inquiries, members, begin, conclude } = open(["a", "b", "m"]);
    begin();
    members.delete("b");
    for (const name of ["a", "x", "stranger"])
      assert.deepEqual(inquiries.onPingAnswered(name, 1299), []);
    assert.deepEqual(linesOf(inquiries.onPingAnswered("m", 1299)), ["set inquiry-x 1"]);
    assert.equal(conclude(), "dead after 300 [m]");
  });

  it("L2-235: ends no sooner than 50 ms after the failover time of a watched member", () => {
    const outcomes = [true, false].map((isWatched) => {
      const { beat, begin, conclude } = open([], { failoverMs: 800 });
      if (isWatched) beat(1, 400);
      begin();
      return conclude();
    });
    assert.deepEqual(outcomes, ["dead after 250 []", "dead after 100 []"]);
  });

  it("waits for a second heartbeat only once", () => {
    const { inquiries, begin, conclude } = open([]);
    begin();
    for (const untilMs of [1400, 1800]) inquiries.awaitSecondHeartbeat("x", untilMs);
    assert.equal(conclude(), "dead after 400 []");
  });

  it("ignores its timers of the past, and leaves those of others", () => {
    const { fire } = open([]);
    assert.deepEqual(
      ["inquiry-x", "request-a-1", "probe"].map((timer) => fire(0, timer)),
      [[], [], ["undefined"]],
    );
  });
});

describe("the request of another member", () => {
  const pinged = ["set request-a-1 10", "ping x"];
  const unreachable = ["a: answer name=self id=1 about=x"];

  it("causes five pings, then one answer, also if it is repeated", () => {
    const { request, fire } = open(["a"]);
    assert.deepEqual([request(1), request(1)], [pinged, []]);
    assert.deepEqual(
      [1, 2, 3, 4, 5, 6].map(() => fire(1000, "request-a-1")),
      [pinged, pinged, pinged, pinged, unreachable, []],
    );
  });

  it("is answered when its member acks a ping, and not when another does", () => {
    const { inquiries, request } = open(["a"]);
    request(1);
    assert.deepEqual(
      ["a", "x", "x"].map((name) => linesOf(inquiries.onPingAnswered(name, 1000))),
      [[], ["cancel request-a-1", "a: answer name=self id=1 about=x isReachable"], []],
    );
  });

  it("is answered at once about a silent or dead member, if the sender is known", () => {
    const { request, beat, change } = open(["a"]);
    beat(1, 560);
    assert.deepEqual([request(1), request(1, "x", "stranger")], [unreachable, []]);
    beat(2, 1000);
    change("x", { state: "dead" });
    assert.deepEqual(request(1), unreachable);
  });

  it("is ignored while 256 others are open", () => {
    const { request } = open(["a"]);
    for (let id = 0; id < 255; id++) request(id);
    assert.deepEqual([request(255).length, request(256)], [2, []]);
  });

  it("waits for an ack as long as acks take, from 50 ms to a third of a second", () => {
    assert.deepEqual([0, 80, 5000].map(helperPingMs).map(Math.round), [50, 80, 333]);
  });
});

describe("the sender of heartbeats", () => {
  function openSender(others: string[], more: Partial<DetectorTools> = {}) {
    const table = testTable(others, more);
    const sender = new HeartbeatSender(table.tools);
    const short = (lines: string[]) =>
      lines.map((line) => line.replace(/ heartbeat name=self| membersChecksum=\d+/g, "")).sort();
    return { ...table, sender, short, send: (nowMs = 0) => short(linesOf(sender.send(nowMs))) };
  }

  it("numbers them, and sends the last number again when it stops", () => {
    const { sender, members, send, short } = openSender(["a", "b"]);
    assert.deepEqual([sender.watchers, sender.stop()], [[], []]);
    assert.deepEqual(send(), ["a: seq=101", "b: seq=101"]);
    assert.equal(sender.membersChecksum, checksumOfMembers(members.values()));
    assert.deepEqual(short(linesOf(sender.stop())), ["a: seq=101 isLast", "b: seq=101 isLast"]);
    assert.deepEqual([sender.watchers, send()], [[], []]);
  });

  it("ML-183: says whether it is deaf, and has a checksum of claims only if there are any", () => {
    const more = { isDeaf: (nowMs: number) => nowMs > 0, claimsChecksum: () => 9 };
    const { send } = openSender(["a"], more);
    assert.deepEqual(
      [send(0), send(1)],
      [["a: seq=101 claimsChecksum=9"], ["a: seq=102 claimsChecksum=9 isDeaf"]],
    );
  });

  it("releases a watcher that another replaces, unless it is dead or forgotten", () => {
    const [first, second] = watchersOf("self", ["a", "b", "c"]);
    const third = ["a", "b", "c"].find((name) => name !== first && name !== second)!;
    const released = ["alive", "dead", "forgotten"].map((state) => {
      const { sender, members, change, send } = openSender([first!, third]);
      send();
      change(second!);
      if (state === "dead") change(third, { state });
      if (state === "forgotten") members.delete(third);
      sender.membersChanged();
      return send().filter((line) => !line.endsWith("seq=102"));
    });
    assert.deepEqual(released, [[`${third}: seq=101 isLast`], [], []]);
  });

  it("keeps its watchers until the members change, and skips one that is forgotten", () => {
    const { sender, members, change, send } = openSender(["a", "b"]);
    send();
    members.delete("a");
    change("c");
    assert.deepEqual(send(), ["b: seq=102"]);
    assert.deepEqual(linesOf(sender.linkReturned()), ["resolve address=b"]);
  });

  it("tries to reach the dead members that it would watch", () => {
    const living = ["a", "b", "c", "d"];
    const dead = Array.from({ length: 6 }, (_, index) => `dead${index}`);
    const own = dead.filter((name) => isWatcher("self", name, living));
    const { sender, send } = openSender(living);
    for (const name of dead) sender.deadMembers.add(name, testMember(name), 0);
    const attempts = (nowMs: number) => send(nowMs).filter((line) => line.includes("dead"));
    assert.ok(own.length > 0 && own.length < 3);
    assert.deepEqual(
      attempts(200),
      own.map((name) => `${name}: seq=101 isReconnect`),
    );
    assert.deepEqual(
      attempts(400).slice(own.length),
      own.map((name) => `resolve address=${name}`),
    );
  });

  it("has a checksum that tells name, address and metadata apart", () => {
    const checksums = [
      testMember("ab", { address: "c" }),
      testMember("a", { address: "bc" }),
      testMember("a", { address: "bc", ...metallbMeta }),
    ].map((member) => checksumOfMembers([member]));
    assert.equal(new Set(checksums).size, 3);
  });
});

describe("the bytes of the detector's messages", () => {
  const bytesOf = (hex: string) => Uint8Array.from(Buffer.from(hex.replaceAll(" ", ""), "hex"));
  const heartbeat = {
    kind: "heartbeat",
    name: "a",
    seq: 0x0102_0304,
    membersChecksum: 0x0a0b_0c0d,
    isLast: false,
    isReconnect: false,
  } as const;
  const about = { name: "a", about: "bc" };
  const examples: [DetectorMessage, string][] = [
    [heartbeat, "00 00 01020304 0a0b0c0d 0161"],
    [{ ...heartbeat, isLast: true, isDeaf: true }, "00 09 01020304 0a0b0c0d 0161"],
    [
      { ...heartbeat, isReconnect: true, claimsChecksum: 0x1122_3344 },
      "00 06 01020304 0a0b0c0d 0161 11223344",
    ],
    [{ kind: "request", ...about, id: 7 }, "01 00 00000007 0161 026263"],
    [{ kind: "answer", ...about, id: 7, isReachable: true }, "02 01 00000007 0161 026263"],
    [{ kind: "answer", ...about, id: 7, isReachable: false }, "02 00 00000007 0161 026263"],
    [{ kind: "counted-dead", name: "a", incarnation: 9 }, "03 00 00000009 0161"],
    [{ kind: "node-silent", ...about }, "04 00 00000000 0161 026263"],
    [{ kind: "node-marked", ...about }, "05 00 00000000 0161 026263"],
    [{ kind: "node-gone", ...about }, "06 00 00000000 0161 026263"],
  ];

  it("stay the same, as speakers of other releases read them", () => {
    for (const [message, hex] of examples) {
      assert.deepEqual(encodeDetectorMessage(message), bytesOf(`6d747301 ${hex}`));
      assert.deepEqual(decodeDetectorMessage(bytesOf(`6d747301 ${hex}`)), message);
    }
  });

  it("are refused if they are cut short, or of a later version or type", () => {
    const request = bytesOf("6d747301 01 00 00000007 0161 026263");
    for (let length = 0; length < request.length; length++)
      assert.equal(decodeDetectorMessage(request.slice(0, length)), undefined);
    for (const hex of ["6d747302 03 00 00000009 0161", "6d747301 08 00 00000000 0161 0162"])
      assert.equal(decodeDetectorMessage(bytesOf(hex)), undefined);
    assert.equal(decodeDetectorMessage(bytesOf("6d747301 03 00 00000009 00")), undefined);
  });

  it("have a checksum of claims only with its flag and its room", () => {
    for (const hex of ["00 04 01020304 0a0b0c0d 0161", "00 00 01020304 0a0b0c0d 0161 11223344"])
      assert.deepEqual(decodeDetectorMessage(bytesOf(`6d747301 ${hex}`)), heartbeat);
  });
});
