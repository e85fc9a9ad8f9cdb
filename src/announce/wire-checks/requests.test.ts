import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SimulatedWire } from "../../../test/support/simulated-wire.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import { OpenRequests } from "./open-requests.ts";
import { Requests } from "./requests.ts";

const ownerMac = "02:00:00:00:00:01";
const period = { shortestMs: 2000, longestMs: 2000 };

describe("the queue of the wire check", () => {
  it("of the addresses that are due, a moved one is first, then a doubted, a new and a regular one", () => {
    const requests = new Requests();
    requests.asked("regular", 0);
    requests.add("new", "new", 2000);
    requests.add("doubted", "doubted", 2600);
    requests.add("moved", "moved", 2500);
    const order = Array.from({ length: 5 }, () => {
      const next = requests.next(3000, period);
      if (next) requests.remove(next.ip);
      return next && `${next.ip} ${next.dueMs}`;
    });
    assert.deepEqual(order, ["moved 3000", "doubted 2600", "new 2500", "regular 2000", undefined]);
  });

  it("while none is due the earliest is next, and a regular one goes half a second early with others", () => {
    const requests = new Requests();
    requests.asked("regular", 0);
    requests.add("moved", "moved", 1600);
    assert.deepEqual(requests.next(1600, period), { ip: "regular", dueMs: 2000 });
    assert.deepEqual(requests.next(1600, period, true), { ip: "regular", dueMs: 1500 });
  });

  it("ML-205: at rest a wake-up has ten requests with 10 addresses and with 10,000, and none waits longer than its period", () => {
    const atRest = (count: number, periodMs: number) => {
      const wire = new SimulatedWire();
      for (let at = 0; at < count; at++) {
        const address = `10.0.${at >> 8}.${at & 255}`;
        wire.answers.set(address, [ownerMac]);
        wire.own(address);
      }
      wire.step({ kind: "macs", macs: new Map([[ownerMac, "n1"]]) });
      const fromMs = 40_000 + count * 20;
      wire.run(fromMs + periodMs);
      const lastMs = new Map<string, number>();
      for (const { ip, atMs } of wire.asked) {
        assert.ok(atMs - (lastMs.get(ip) ?? atMs) <= periodMs, ip);
        lastMs.set(ip, atMs);
      }
      const late = wire.asked.filter(({ atMs }) => atMs > fromMs);
      const batches = Map.groupBy(late, ({ atMs }) => atMs);
      return [
        new Set(batches.values().map(({ length }) => length)),
        new Set(late.map(({ ip }) => ip)).size,
      ];
    };
    assert.deepEqual(atRest(10, 7500), [new Set([10]), 10]);
    assert.deepEqual(atRest(10_000, 1_875_000), [new Set([10]), 10_000]);
  });

  describe("with 1,000 addresses at rest", () => {
    const first = "10.0.0.0";
    const foreign = "02:00:00:00:00:99";
    const resting = (): SimulatedWire => {
      const wire = new SimulatedWire();
      wire.step({ kind: "macs", macs: new Map([[ownerMac, "n1"]]) });
      for (let at = 0; at < 1000; at++) {
        const address = `10.0.${at >> 8}.${at & 255}`;
        wire.answers.set(address, [ownerMac]);
        wire.own(address);
      }
      wire.run(250_000);
      return wire;
    };
    /** The requests per second in the next `ms`. */
    const rate = (wire: SimulatedWire, ms: number): number => {
      wire.asked.length = 0;
      wire.run(ms);
      return Math.round((1000 * wire.asked.length) / ms);
    };

    it("ML-204: checks are slow until another machine uses an address, and then have their full rate without a burst", () => {
      const wire = resting();
      wire.step({ kind: "use", ip: parseAddress(first)!, mac: ownerMac });
      assert.equal(rate(wire, 30_000), 5);
      wire.step({ kind: "use", ip: parseAddress(first)!, mac: foreign });
      assert.equal(rate(wire, 50_000), 20);
      assert.ok(wire.asked.some(({ ip }) => ip === first));
      wire.run(40_000);
      assert.equal(rate(wire, 30_000), 5);
    });

    it("ML-204: one bad address keeps the full rate, also between its checks, until it is gone", () => {
      const wire = resting();
      wire.answers.set(first, []);
      wire.run(200_000);
      assert.equal(rate(wire, 100_000), 20);
      wire.step({ kind: "no-owner", service: `shop/${first}` });
      wire.run(40_000);
      assert.equal(rate(wire, 30_000), 5);
    });
  });

  it("an address has one place, which a new Service on a moved address does not take from it", () => {
    const dueAfter = (...urgencies: Parameters<Requests["add"]>[1][]) => {
      const requests = new Requests();
      for (const [at, urgency] of urgencies.entries()) requests.add("a", urgency, at * 100);
      return requests.next(0, period)?.dueMs;
    };
    assert.deepEqual(
      [
        dueAfter("moved", "new"),
        dueAfter("moved", "moved"),
        dueAfter("doubted", "new"),
        dueAfter("moved", "doubted"),
      ],
      [500, 600, 600, 100],
    );
  });
});

describe("the open requests of the wire check", () => {
  const text = "192.0.2.1";
  const ip = parseAddress(text)!;

  it("collect up to eight different answers, until their time is over", () => {
    const open = new OpenRequests(1000);
    open.add(ip, [], 100);
    const answers = "abcde".split("").flatMap((mac) => ["eth0", "eth1"].map((on) => ({ mac, on })));
    for (const answer of answers.flatMap((twice) => [twice, twice])) open.addAnswer(text, answer);
    assert.deepEqual(
      [open.nextMs(), open.takeAgain(500, () => assert.fail()), open.takeClosed(1099)],
      [1100, [], []],
    );
    assert.deepEqual(
      [open.takeClosed(1100), open.nextMs()],
      [[[text, answers.slice(0, 8), []]], Infinity],
    );
  });

  it("are repeated four times, 200 ms apart, where that is worth it", () => {
    const open = new OpenRequests(1000);
    open.add(ip, [ip], 0);
    const repeated = [true, false, true, true].map((isWorthIt) => {
      const nowMs = open.nextMs();
      assert.deepEqual(
        open.takeAgain(nowMs - 1, () => true),
        [],
      );
      return [nowMs, open.takeAgain(nowMs, () => isWorthIt)];
    });
    assert.deepEqual(repeated, [
      [200, [ip]],
      [400, []],
      [600, [ip]],
      [800, [ip]],
    ]);
    assert.deepEqual([open.nextMs(), open.takeAgain(1000, () => true)], [1000, []]);
  });

  it("have no result once they are removed", () => {
    const open = new OpenRequests(1000);
    open.add(ip, [], 0);
    open.remove(text);
    assert.deepEqual(open.takeClosed(1000), []);
  });
});
