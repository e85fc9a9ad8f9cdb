import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { heartbeatMsFor } from "../../src/protocols/ring/index.ts";
import { RingSimulation, type SimulationOptions } from "./ring-simulation.ts";

/** A ring after 20 s without a fault. */
function restingRing({
  failoverMs = 500,
  nodes = 3,
  ...more
}: Partial<SimulationOptions> & { failoverMs?: number } = {}) {
  const absence = { failoverMs, graceMs: 120_000 };
  const ring = new RingSimulation({
    seed: 1,
    nodes,
    withShort: nodes,
    absence,
    transcriptLines: 0,
    ...more,
  });
  // Their heartbeats have different phases.
  for (const { index } of ring.nodes) ring.at(index * 77, () => ring.start(index, [0]));
  ring.run(20_000);
  const seen = { deaths: 0, inquiries: 0, elections: 0 };
  ring.observer = {
    onMember: (_node, { change }) => void (seen.deaths += Number(change === "leave")),
    onDetectorNews: (_node, { kind }) =>
      void (seen.inquiries += Number(kind === "cleared" || kind === "decided")),
    onElect: () => void seen.elections++,
    onSuspicion() {},
    onRunning() {},
  };
  const pass = (ms: number) => ring.run(ring.nowMs + ms);
  return {
    ring,
    seen,
    pass,
    resting: () => ring.nodes.map((node) => node.ring.isResting),
    /** Of one speaker. */
    perSecond: () => {
      Object.assign(ring.work, { wakeUps: 0, steps: 0 });
      pass(60_000);
      return { wakeUps: ring.work.wakeUps / nodes / 60, steps: ring.work.steps / nodes / 60 };
    },
    /** The time until no other speaker elects the first node. */
    cutPower: () => {
      const beganMs = ring.nowMs;
      ring.kill(0);
      const isElected = () =>
        ring.nodes.slice(1).some((node) => [...node.ring.electable()].includes("node0"));
      while (isElected() && ring.nowMs < beganMs + 5000) pass(1);
      return ring.nowMs - beganMs;
    },
  };
}

describe("a ring at rest", () => {
  it("ML-201, ML-204: wakes a speaker for its own heartbeats, and hardly ever else", () => {
    const { perSecond, seen } = restingRing();
    const { wakeUps, steps } = perSecond();
    assert.ok(wakeUps < 5.5 && steps < 0.5, `${wakeUps} wake-ups and ${steps} steps a second`);
    assert.deepEqual(seen, { deaths: 0, inquiries: 0, elections: 0 });
  });

  for (const other of [{ withShort: 2 }, { metallbFrom: 2 }]) {
    it(`ML-200: does not begin beside a speaker without short heartbeats: ${Object.keys(other).join()}`, () => {
      assert.deepEqual(restingRing(other).resting(), [false, false, false]);
    });
  }

  it("ML-201: ends with a change of the members, and comes again", () => {
    const { ring, pass, resting } = restingRing();
    ring.step(ring.node(0), { kind: "meta", fields: new Map([["wait", "eth0"]]) });
    pass(4000);
    assert.deepEqual(resting(), [false, false, false]);
    pass(6000);
    assert.deepEqual(resting(), [true, true, true]);
  });

  it("ML-202: is tried ever more rarely on a network that drops short heartbeats, and nobody dies", () => {
    const { ring, pass, seen } = restingRing();
    ring.dropsShort = true;
    pass(600_000);
    assert.equal(seen.deaths, 0);
    assert.ok(seen.inquiries > 0 && seen.inquiries <= 40, `${seen.inquiries} inquiries`);
  });

  it("ML-200: is not fooled by recorded short heartbeats", () => {
    const { ring, pass, cutPower } = restingRing();
    ring.record(0);
    pass(3000);
    ring.replay(0, 5000);
    assert.ok(cutPower() <= 555);
  });

  it("ML-202: watches a member again that restarts before anyone misses it", () => {
    const { ring, pass, seen, cutPower } = restingRing({ nodes: 2 });
    ring.kill(1, "speaker");
    ring.start(1, [0]);
    pass(1000);
    assert.equal(seen.deaths, 0);
    assert.ok(cutPower() <= 555);
  });

  for (const [failoverMs, latestMs] of [
    [500, 555],
    [400, 435],
    [250, 255],
  ] as const) {
    const heartbeatMs = heartbeatMsFor(failoverMs);

    it(`ML-203: with a failover time of ${failoverMs} ms, a node is out within ${latestMs} ms`, () => {
      for (let seed = 1; seed <= 12; seed++) {
        const { pass, cutPower } = restingRing({ seed, failoverMs, nodes: 2 + (seed % 4) });
        pass(seed * 17);
        const tookMs = cutPower();
        assert.ok(
          tookMs <= latestMs && tookMs >= latestMs - heartbeatMs - 10,
          `seed ${seed}: ${tookMs} ms`,
        );
      }
    });

    it(`ML-203: with ${failoverMs} ms nobody dies of 2 % loss, throttling and pauses`, () => {
      const { ring, pass, seen } = restingRing({ failoverMs });
      ring.network.loss = 0.02;
      for (let round = 0; round < 12; round++) {
        pass(9037);
        ring.pause(round % 3, failoverMs / 3, "speaker");
        pass(9037);
        // A CPU limit of 0.2.
        for (let period = 0; period < 30; period++) {
          ring.pause(round % 3, 80, "speaker");
          pass(100);
        }
      }
      assert.equal(seen.deaths, 0);
    });
  }

  it("ML-200: takes a pause of all speakers together for no silence", () => {
    const { ring, pass, seen } = restingRing();
    for (const { index } of ring.nodes) ring.pause(index, 3000);
    pass(10_000);
    assert.deepEqual([seen.deaths, seen.elections], [0, 0]);
  });
});
