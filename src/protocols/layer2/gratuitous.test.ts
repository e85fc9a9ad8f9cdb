import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { formatAddress, parseAddress } from "../ip/index.ts";
import { AnnouncedAddresses } from "./announced-addresses.ts";
import {
  type GratuitousEvent,
  GratuitousSchedule,
  paceIntervalMs,
  repeatIntervalMs,
} from "./gratuitous.ts";

const ip = (text: string) => parseAddress(text)!;

/** The texts of `count` addresses, from 10.0.0.0 or fd00:: on. */
const addressesOf = (family: 4 | 6, count: number) =>
  Array.from({ length: count }, (_, index) =>
    formatAddress({
      family,
      value: (family === 4 ? 0x0a00_0000n : 0xfd00n << 112n) + BigInt(index),
    }),
  );

interface SentAnnouncement {
  readonly atMs: number;
  readonly address: string;
  readonly on: string;
}

/** Runs the state machine with a simulated clock and its two timers. */
function simulation(...announced: string[]) {
  const addresses = new AnnouncedAddresses();
  for (const text of announced) addresses.announce(text, ip(text), "all");
  const schedule = new GratuitousSchedule(addresses);
  const sent: SentAnnouncement[] = [];
  const timers = new Map<"repeat-timer" | "pace-timer", number>();
  const step = (event: GratuitousEvent): void => {
    const { nowMs } = event;
    for (const command of schedule.step(event)) {
      if (command.kind === "set-repeat-timer") timers.set("repeat-timer", nowMs + repeatIntervalMs);
      else if (command.kind === "set-pace-timer") timers.set("pace-timer", nowMs + paceIntervalMs);
      else
        sent.push({
          atMs: nowMs,
          address: formatAddress(command.ip),
          on: command.on ?? "all",
        });
    }
  };
  const announce = (text: string, nowMs: number): void =>
    step({ kind: "announced", ip: ip(text), nowMs });
  const runTo = (endMs: number): void => {
    for (;;) {
      const [next] = [...timers].sort(([, a], [, b]) => a - b);
      if (next === undefined || next[1] > endMs) return;
      timers.delete(next[0]);
      step({ kind: next[0], nowMs: next[1] });
    }
  };
  const announcements = (): string[] =>
    sent.map(({ atMs, address, on }) => `${atMs} ${address} ${on}`);
  return { addresses, sent, announcements, step, announce, runTo, isIdle: () => timers.size === 0 };
}

for (const [family, A, B] of [
  [4, "192.168.1.240", "192.168.1.241"],
  [6, "fd00:1::240", "fd00:1::241"],
] as const) {
  describe(`gratuitous announcements of IPv${family}`, () => {
    it("L2-130 L2-131 L2-132: are sent for an address at 0, 1.1, 2.2, 3.3 and 4.4 s, and then not any more", () => {
      const { announcements, announce, runTo, isIdle } = simulation(A);
      announce(A, 0);
      runTo(60_000);
      const all = ["0", "1100", "2200", "3300", "4400"].map((ms) => `${ms} ${A} all`);
      assert.deepEqual(announcements(), all);
      assert.ok(isIdle());
    });

    it("L2-132: use the running timer for a later address", () => {
      const { announcements, announce, runTo } = simulation(A, B);
      announce(A, 0);
      announce(B, 500);
      runTo(1100);
      const ofB = announcements().filter((announcement) => announcement.includes(B));
      assert.deepEqual(ofB, [`500 ${B} all`, `1100 ${B} all`]);
    });

    it("L2-133: go on for 5 s if an address is announced again meanwhile", () => {
      const { sent, announce, runTo } = simulation(A);
      announce(A, 0);
      announce(A, 1000);
      runTo(60_000);
      assert.deepEqual(
        sent.map(({ atMs }) => atMs),
        [0, 1100, 2200, 3300, 4400, 5500],
      );
    });

    it("L2-138: begin again if an address is announced after that time", () => {
      const { sent, announce, runTo } = simulation(A);
      announce(A, 0);
      runTo(20_000);
      announce(A, 20_000);
      runTo(60_000);
      assert.equal(sent.length, 10);
    });

    it("L2-134: are not sent for an address that was withdrawn meanwhile", () => {
      const { addresses, announcements, announce, runTo } = simulation(A);
      announce(A, 0);
      addresses.withdraw(A);
      runTo(60_000);
      assert.deepEqual(announcements(), [`0 ${A} all`]);
    });

    it("L2-87: are sent for all addresses of an interface that came up, and only there", () => {
      const { addresses, announcements, step, runTo } = simulation(A);
      addresses.announce("other", ip(B), new Set(["eth1"]));
      step({ kind: "interface-came-up", name: "eth0", family, nowMs: 0 });
      runTo(60_000);
      assert.equal(announcements().length, 5);
      assert.ok(announcements().every((announcement) => announcement.endsWith(`${A} eth0`)));
    });

    it("L2-87: include an interface that comes up meanwhile", () => {
      const { announcements, announce, step, runTo } = simulation(A);
      announce(A, 0);
      step({ kind: "interface-came-up", name: "eth0", family, nowMs: 1000 });
      runTo(1100);
      const expected = ["0 all", "1000 eth0", "1100 all"].map((r) => r.replace(" ", ` ${A} `));
      assert.deepEqual(announcements(), expected);
    });

    it("L2-131: are not made up for after the machine was suspended", () => {
      const { announcements, announce, step, isIdle } = simulation(A);
      announce(A, 0);
      step({ kind: "repeat-timer", nowMs: 3_600_000 });
      assert.deepEqual(announcements(), [`0 ${A} all`]);
      announce(A, 3_600_001);
      assert.equal(announcements().length, 2);
      assert.ok(!isIdle());
    });

    it("L2-139: have no delay for a hundred addresses", () => {
      const texts = addressesOf(family, 100);
      const { sent, announce } = simulation(...texts);
      for (const text of texts) announce(text, 0);
      assert.deepEqual(
        sent.map(({ address }) => address),
        texts,
      );
    });

    it("L2-139: are sent for 2,000 addresses within 0.2 s, and repeated during each whole interval", () => {
      const texts = addressesOf(family, 2000);
      const { sent, announce, runTo } = simulation(...texts);
      for (const text of texts) announce(text, 0);
      runTo(200);
      assert.equal(sent.length, 2000);
      assert.equal(new Set(sent.map(({ address }) => address)).size, 2000);
      runTo(60_000);
      assert.equal(sent.length, 5 * 2000);
      assert.ok(maxWithin(sent.slice(2000), 100) <= 2 * 100 + 128);
    });

    it("L2-139: are not repeated for any of ten thousand addresses before each was sent once", () => {
      const texts = addressesOf(family, 10_000);
      const { sent, announce, runTo, isIdle } = simulation(...texts);
      for (const text of texts) announce(text, 0);
      runTo(60_000);
      assert.equal(new Set(sent.slice(0, 10_000).map(({ address }) => address)).size, 10_000);
      assert.ok((sent[9999]?.atMs ?? Infinity) <= 1000);
      const times = new Map<string, number>();
      for (const { address } of sent) times.set(address, (times.get(address) ?? 0) + 1);
      assert.ok(Math.min(...times.values()) >= 2, "each is repeated for who missed it");
      assert.ok(isIdle());
    });

    it("L2-139 L2-87: have the same limit for an interface that came up", () => {
      const texts = addressesOf(family, 1000);
      const { sent, step, runTo } = simulation(...texts);
      step({ kind: "interface-came-up", name: "eth0", family, nowMs: 0 });
      assert.ok(sent.length > 0 && sent.length < 200, `${sent.length} announcements in one step`);
      runTo(100);
      assert.equal(new Set(sent.map(({ address }) => address)).size, 1000);
    });

    it("L2-131 L2-134: are not sent for an address that was withdrawn while it waited", () => {
      const texts = addressesOf(family, 1000);
      const last = texts[999]!;
      const { addresses, sent, announce, runTo } = simulation(...texts);
      for (const text of texts) announce(text, 0);
      addresses.withdraw(last);
      runTo(1000);
      assert.equal(sent.length, 999);
      assert.ok(!sent.some(({ address }) => address === last));
    });
  });
}

describe("gratuitous announcements of both families", () => {
  it("L2-87: are not repeated for ARP if an interface came up for NDP", () => {
    const { announcements, step } = simulation("192.168.1.240", "fd00:1::240");
    step({ kind: "interface-came-up", name: "eth0", family: 6, nowMs: 0 });
    assert.deepEqual(announcements(), ["0 fd00:1::240 eth0"]);
  });

  it("L2-139: are at most 228 in ten milliseconds, and each address is announced, in any order of events", () => {
    const anyTimes = fc.array(fc.nat(3000), { minLength: 1, maxLength: 600 });
    fc.assert(
      fc.property(anyTimes, (times) => {
        const texts = [...addressesOf(4, times.length), ...addressesOf(6, times.length)];
        const { sent, announce, runTo } = simulation(...texts);
        const inOrder = times.flatMap((atMs, index) => [
          { atMs, text: texts[index]! },
          { atMs, text: texts[times.length + index]! },
        ]);
        for (const { atMs, text } of inOrder.sort((a, b) => a.atMs - b.atMs)) {
          runTo(atMs);
          announce(text, atMs);
        }
        runTo(60_000);
        assert.ok(maxWithin(sent, 10) <= 228);
        assert.equal(new Set(sent.map(({ address }) => address)).size, texts.length);
      }),
      { numRuns: 30 },
    );
  });
});

/** The highest number in any period of `ms` milliseconds. */
function maxWithin(sent: readonly SentAnnouncement[], ms: number): number {
  let max = 0;
  let from = 0;
  for (const [to, { atMs }] of sent.entries()) {
    while ((sent[from]?.atMs ?? 0) <= atMs - ms) from++;
    max = Math.max(max, to - from + 1);
  }
  return max;
}

describe("an address that is handed over", () => {
  it("L2-134: gets no more gratuitous frames while it is still answered, and gets them at once if it returns", () => {
    const [address, addresses] = [ip("10.0.0.1"), new AnnouncedAddresses()];
    addresses.announce("web", address, "all");
    const schedule = new GratuitousSchedule(addresses);
    const sends = (event: GratuitousEvent) =>
      schedule.step(event).filter(({ kind }) => kind === "send").length;
    assert.equal(sends({ kind: "interface-came-up", name: "eth0", family: 4, nowMs: 0 }), 1);
    assert.equal(sends({ kind: "announced", ip: address, nowMs: 0 }), 1);
    sends({ kind: "handed-over", ip: address, nowMs: 1000 });
    assert.equal(sends({ kind: "repeat-timer", nowMs: 1100 }), 0);
    assert.equal(sends({ kind: "announced", ip: address, nowMs: 1200 }), 1);
    sends({ kind: "handed-over", ip: address, nowMs: 1300 });
    assert.equal(sends({ kind: "announced", ip: address, nowMs: 1400 }), 1);
  });
});

describe("periodic rounds", () => {
  it("L2-244, L2-139: 5,000 addresses take turns, even if the interval is shorter than a round", () => {
    const all = addressesOf(4, 5000);
    const { step, runTo, sent } = simulation(...all);
    for (const nowMs of [0, 1000, 2000]) {
      step({ kind: "refresh", ips: all.map(ip), nowMs });
      runTo(nowMs + 999);
    }
    const first = sent.slice(0, 5000);
    assert.equal(new Set(first.map(({ address }) => address)).size, 5000);
    assert.ok(sent.filter(({ atMs }) => atMs < 1000).length <= 2026);
  });
});
