import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import type { Member } from "../../memberlist/index.ts";
import { AckTimes } from "./ack-times.ts";
import {
  type DetectorMessage,
  decodeDetectorMessage,
  encodeDetectorMessage,
} from "./detector-messages.ts";
import {
  firstHeartbeat,
  minSilenceLimitMs,
  silenceLimitMs,
  withHeartbeat,
} from "./heartbeat-record.ts";
import {
  pingsAloneMs,
  answerTimeoutMs,
  type Inquiry,
  endMs,
  resultOfInquiry,
  withUnreachable,
} from "./inquiry.ts";
import { defaultHeartbeatMs } from "./failover-times.ts";
import { encodeSpeakerMeta } from "../speaker-meta.ts";
import { checksumOfMembers } from "./heartbeat-sender.ts";
import { isWatcher, watcherCount, watchersOf } from "../watchers.ts";

const name = fc.string({ minLength: 1, maxLength: 60 });
const number = fc.integer({ min: 0, max: 0xffff_ffff });
const anyMessage: fc.Arbitrary<DetectorMessage> = fc.oneof(
  fc.record({
    kind: fc.constant("heartbeat" as const),
    name,
    seq: number,
    membersChecksum: number,
    isLast: fc.boolean(),
    isReconnect: fc.boolean(),
  }),
  fc.record({ kind: fc.constant("request" as const), name, id: number, about: name }),
  fc.record({
    kind: fc.constant("answer" as const),
    name,
    id: number,
    about: name,
    isReachable: fc.boolean(),
  }),
  fc.record({ kind: fc.constant("counted-dead" as const), name, incarnation: number }),
);

describe("detector messages (ML-27d)", () => {
  it("can be decoded", () => {
    fc.assert(
      fc.property(anyMessage, (message) => {
        assert.deepEqual(decodeDetectorMessage(encodeDetectorMessage(message)), { ...message });
      }),
    );
  });

  it("are undefined if they are cut short, or from another program", () => {
    fc.assert(
      fc.property(anyMessage, fc.nat(40), (message, bytes) => {
        const encoded = encodeDetectorMessage(message);
        if (bytes < encoded.length)
          assert.equal(decodeDetectorMessage(encoded.subarray(0, bytes)), undefined);
      }),
    );
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
        assert.equal(bytes[0] === 0x6d ? undefined : decodeDetectorMessage(bytes), undefined);
      }),
    );
  });
});

describe("the silence limit", () => {
  /** The record after 600 heartbeats, of which only those arrive for which `arrives` is true. */
  function limitMs(arrives: (seq: number) => boolean): number {
    let record = firstHeartbeat(defaultHeartbeatMs, 0, 0);
    for (let seq = 1; seq <= 600; seq++)
      if (arrives(seq)) record = withHeartbeat(record, seq, seq * defaultHeartbeatMs);
    return silenceLimitMs(record);
  }

  it("is two intervals and a little more on a perfect network, and grows with the loss", () => {
    assert.equal(
      limitMs(() => true),
      minSilenceLimitMs(defaultHeartbeatMs),
    );
    assert.equal(minSilenceLimitMs(defaultHeartbeatMs), 440);
    const tenth = limitMs((seq) => seq % 10 !== 0);
    const third = limitMs((seq) => seq % 3 !== 0);
    assert.ok(tenth > 500 && third > tenth && third < 2000, `${tenth} ${third}`);
  });

  it("hardly grows after an outage of seconds, which is no loss by chance", () => {
    assert.ok(limitMs((seq) => seq < 560 || seq === 600) < 900);
  });

  it("does not fall below its minimum, whatever numbers arrive", () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(number, fc.nat(1000)), { maxLength: 50 }), (heartbeats) => {
        let record = firstHeartbeat(defaultHeartbeatMs, 5, 0);
        let nowMs = 0;
        for (const [seq, ms] of heartbeats) record = withHeartbeat(record, seq, (nowMs += ms));
        assert.ok(
          silenceLimitMs(record) >= minSilenceLimitMs(defaultHeartbeatMs) &&
            silenceLimitMs(record) < 20_000,
        );
      }),
    );
  });
});

describe("watchers", () => {
  const names = fc.uniqueArray(name, { maxLength: 20 });

  it("are the same for all members, two if there are enough, and never the watched member itself", () => {
    fc.assert(
      fc.property(names, name, (others, watched) => {
        const watchers = watchersOf(watched, others);
        assert.deepEqual(watchersOf(watched, [...others].reverse()), watchers);
        assert.ok(!watchers.includes(watched));
        assert.equal(
          watchers.length,
          Math.min(watcherCount, others.filter((name) => name !== watched).length),
        );
      }),
    );
  });

  it("can be checked one by one", () => {
    fc.assert(
      fc.property(names, name, name, (others, watched, own) => {
        const all = new Set([...others, own]);
        assert.equal(isWatcher(own, watched, all), watchersOf(watched, all).includes(own));
      }),
    );
  });

  it("stay when another member joins or leaves", () => {
    fc.assert(
      fc.property(names, name, name, (others, watched, added) => {
        const before = watchersOf(watched, others);
        const after = watchersOf(watched, new Set([...others, added]));
        assert.ok(after.filter((name) => !before.includes(name)).every((name) => name === added));
      }),
    );
  });
});

describe("an inquiry", () => {
  const begun: Inquiry = {
    about: "x",
    id: 1,
    startedMs: 0,
    answerTimeoutMs: answerTimeoutMs(0),
    askAgainMs: 100,
    relayAgainMs: 50,
    notBeforeMs: 0,
    asked: new Set(["a", "b", "c"]),
    hasRelays: false,
    unreachableFrom: new Set(),
  };
  const allUnreachable = ["a", "b", "c"].reduce(withUnreachable, begun);

  it("ends as soon as all members have answered, and asks again before a missing answer counts", () => {
    assert.equal(endMs(allUnreachable), 50);
    assert.equal(endMs(withUnreachable(begun, "a")), 300);
  });

  it("without other members lasts for as many pings as the loss demands, up to a limit", () => {
    assert.equal(pingsAloneMs(1, 0), answerTimeoutMs(1));
    const [some, many] = [pingsAloneMs(1, 0.05), pingsAloneMs(1, 0.3)];
    assert.ok(some > answerTimeoutMs(1) && many > 2 * some, `${some} ${many}`);
    assert.equal(pingsAloneMs(1, 1), 600);
  });

  it("finds this speaker isolated if no member answers, so no member is declared dead", () => {
    assert.equal(resultOfInquiry(begun), "isolated");
    assert.equal(resultOfInquiry(withUnreachable(begun, "a")), "dead");
    assert.equal(resultOfInquiry(withUnreachable(begun, "stranger")), "isolated");
    assert.equal(resultOfInquiry({ ...begun, asked: new Set() }), "dead");
  });
});

describe("ack times", () => {
  it("follow a network that becomes slow, but not a single answer of a member that was paused", () => {
    const times = new AckTimes();
    for (let count = 0; count < 20; count++) times.add("x", 1);
    times.add("x", 1600);
    assert.ok(times.worstMs("x") < 20);
    for (let count = 0; count < 10; count++) times.add("x", 80);
    assert.ok(times.worstMs("x") > 80);
  });
});

describe("the checksum of the members", () => {
  const at = (member: string, address: string, state: "alive" | "dead" = "alive") => {
    return { name: member, address, state, meta: encodeSpeakerMeta(200) } as Member;
  };

  it("depends on the living members and their addresses, and not on their order or on dead ones", () => {
    const [a, b] = [at("a", "10.0.0.1"), at("b", "10.0.0.2")];
    assert.equal(checksumOfMembers([a, b]), checksumOfMembers([b, at("c", "10.0.0.3", "dead"), a]));
    for (const others of [[a], [a, at("b", "10.0.0.9")], [a, b, at("c", "10.0.0.3")]]) {
      assert.notEqual(checksumOfMembers([a, b]), checksumOfMembers(others));
    }
  });

  it("depends on the metadata of metallb-ts speakers", () => {
    const a = at("a", "10.0.0.1");
    const meta = encodeSpeakerMeta(200, new Map([["l2", "eth0!carrier"]]));
    assert.notEqual(checksumOfMembers([a]), checksumOfMembers([{ ...a, meta }]));
  });
});
