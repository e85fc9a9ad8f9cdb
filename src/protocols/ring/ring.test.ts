import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { takeoverMs } from "../../../test/simulation/ring-bounds.ts";
import { minSilenceLimitMs } from "./detector/heartbeat-record.ts";
import { answerTimeoutMs } from "./detector/inquiry.ts";
import { defaultHeartbeatMs } from "./index.ts";
import { RingSimulation } from "../../../test/simulation/ring-simulation.ts";

/** A ping and its answer, for this speaker and for another one. */
const probePacketsPerSecond = 2;

/** A ring that has existed for ten seconds. */
function ringOf(
  nodes: number,
  options: Partial<ConstructorParameters<typeof RingSimulation>[0]> = {},
) {
  const ring = new RingSimulation({ seed: 1, nodes, ...options });
  for (let index = 0; index < nodes; index++) ring.at(index * 10, () => ring.start(index, [0, 1]));
  ring.run(10_000);
  return ring;
}

/** On a quick network: the silence limit, an inquiry that asks MetalLB speakers, and a little more. */
const foundMs = minSilenceLimitMs(defaultHeartbeatMs) + answerTimeoutMs(0) + 20;

const aliveFor = (ring: RingSimulation, index: number): string[] =>
  [...ring.node(index).ring.alive()].sort();

describe("the ring", () => {
  it("ML-142, L2-171, L2-173: finds a dead member soon after the silence limit, and MetalLB speakers believe it at once", () => {
    const ring = ringOf(5, { metallbFrom: 3 });
    ring.kill(0);
    ring.run(10_000 + foundMs);
    const survivors = ["node1", "node2", "node3", "node4"];
    for (const index of [1, 2, 3, 4]) assert.deepEqual(aliveFor(ring, index), survivors);
  });

  it("L2-34: counts this speaker as alive from the start until it leaves, even if it is alone", () => {
    const ring = new RingSimulation({ seed: 1, nodes: 1 });
    ring.start(0, []);
    assert.deepEqual(aliveFor(ring, 0), ["node0"]);
    const other = ringOf(3);
    other.partition([0]);
    other.run(60_000);
    assert.ok(aliveFor(other, 0).includes("node0"));
    other.step(other.node(0), { kind: "leave" });
    assert.ok(!aliveFor(other, 0).includes("node0"));
  });

  it("informs all members at once when a speaker changes its metadata, and no member counts as dead for that", () => {
    const ring = ringOf(5, { metallbFrom: 3 });
    const fields = new Map([["l2", "eth0!carrier"]]);
    ring.step(ring.node(0), { kind: "meta", fields });
    ring.run(10_000 + 5);
    for (const index of [0, 1, 2, 3, 4]) {
      const { ring: seen } = ring.node(index);
      assert.deepEqual(seen.speakerMeta("node0")?.fields, fields, `node${index}`);
      assert.equal(seen.speakerMeta("stranger"), undefined);
      assert.equal(aliveFor(ring, index).length, 5);
    }
    ring.run(20_000);
    assert.deepEqual(ring.node(4).ring.speakerMeta("node0")?.fields, fields);
  });

  it("ML-145: detects failures of MetalLB speakers in memberlist's time, and all failures if the fast detector is off", () => {
    const ring = ringOf(3, { metallbFrom: 1 });
    ring.kill(1);
    ring.run(10_000 + 4 * foundMs);
    assert.ok(aliveFor(ring, 0).includes("node1"));
    const switchedOff = ringOf(3, { heartbeatMs: 0 });
    switchedOff.kill(1);
    switchedOff.run(10_000 + 4 * foundMs);
    assert.ok(aliveFor(switchedOff, 0).includes("node1"));
  });

  it("ML-140, L2-33: leaves a MetalLB speaker to memberlist's detector", () => {
    const ring = ringOf(5, { metallbFrom: 3 });
    ring.kill(4);
    ring.run(13_000);
    const stateFor = (index: number) => ring.node(index).ring.gossip.members.get("node4")!.state;
    assert.ok([0, 1, 2, 3].some((index) => stateFor(index) === "suspect"));
    for (const index of [0, 1, 2, 3]) assert.ok(aliveFor(ring, index).includes("node4"));
    ring.run(40_000);
    assert.ok(!aliveFor(ring, 0).includes("node4"));
  });

  it("finds a member that died together with all its watchers", () => {
    const ring = ringOf(12);
    const dead = [
      0,
      ...ring.node(0).ring.watchers.map((name) => Number(name.slice("node".length))),
    ];
    for (const index of dead) ring.kill(index);
    ring.run(12_000);
    const others = Array.from({ length: 12 }, (_, index) => index).filter((i) => !dead.includes(i));
    const expected = others.map((index) => `node${index}`).sort();
    for (const index of others) assert.deepEqual(aliveFor(ring, index), expected);
  });

  it("sends all heartbeats at the same time soon, and hardly more often than configured", () => {
    const ring = ringOf(9);
    ring.run(60_000);
    const { packets } = ring;
    ring.run(70_000);
    const perSecond = (ring.packets - packets) / 9 / 10 - probePacketsPerSecond;
    const atMost = (2 * 1000) / defaultHeartbeatMs;
    assert.ok(
      perSecond > 0.9 * atMost && perSecond < 1.1 * atMost,
      `${perSecond} heartbeats a second`,
    );
  });

  it("declares no member dead after a pause of one speaker", () => {
    const ring = ringOf(3);
    ring.pause(0, 300);
    ring.run(20_000);
    assert.deepEqual(
      ring.transcript
        .text()
        .split("\n")
        .filter((line) => / leave | dead /.test(line)),
      [],
    );
  });

  it("finds a member that is paused again and again as quickly as the first time, also after pauses of the others", () => {
    for (const seed of [1, 2, 3]) {
      const ring = ringOf(3, { seed });
      for (let round = 0; round < 12; round++) {
        const stopped = round % 3;
        const began = ring.nowMs;
        ring.pause(stopped, 1500);
        ring.run(began + foundMs + 150);
        const others = [0, 1, 2].filter((index) => index !== stopped);
        const expected = others.map((index) => `node${index}`);
        for (const index of others) {
          assert.deepEqual(aliveFor(ring, index), expected, `seed ${seed}, round ${round}`);
        }
        ring.run(began + 2500);
        assert.equal(aliveFor(ring, stopped).length, 3);
      }
    }
  });

  it("notices within a second that a partition has healed", () => {
    const ring = ringOf(4);
    ring.partition([0, 1]);
    ring.run(20_000);
    assert.deepEqual(aliveFor(ring, 0), ["node0", "node1"]);
    assert.deepEqual(aliveFor(ring, 2), ["node2", "node3"]);
    ring.heal();
    ring.run(21_000);
    for (const index of [0, 1, 2, 3]) assert.equal(aliveFor(ring, index).length, 4);
  });

  it("ML-109: accepts a member with a new address at once, even if its death was not noticed", () => {
    for (const awayMs of [50, 3000]) {
      const ring = ringOf(5, { seed: awayMs });
      ring.kill(4);
      ring.run(10_000 + awayMs);
      ring.move(4);
      ring.start(4, [0, 1, 2, 3]);
      ring.run(10_000 + awayMs + 2 * takeoverMs);
      for (const index of [0, 1, 2, 3]) {
        const { socketAddress } = ring.node(4);
        assert.equal(
          ring.node(index).ring.gossip.members.get("node4")!.address,
          socketAddress.address,
        );
        assert.equal(aliveFor(ring, index).length, 5);
      }
    }
  });

  it("ML-109: informs a speaker that was cut off meanwhile at once where a member has moved", () => {
    const ring = ringOf(6);
    ring.partition([0]);
    ring.run(11_000);
    ring.kill(3);
    ring.run(13_000);
    ring.move(3);
    ring.start(3, [1, 2]);
    ring.run(15_000);
    ring.heal();
    ring.run(15_000 + 2 * takeoverMs);
    const { socketAddress } = ring.node(3);
    assert.equal(ring.node(0).ring.gossip.members.get("node3")!.address, socketAddress.address);
    assert.equal(aliveFor(ring, 0).length, 6);
  });

  it("ML-109: has MetalLB speakers that accept a moved member once they have forgotten the dead one", () => {
    const ring = ringOf(4, { metallbFrom: 2 });
    ring.kill(0);
    ring.run(12_000);
    ring.move(0);
    ring.start(0, [1, 2, 3]);
    ring.run(14_000);
    assert.equal(aliveFor(ring, 1).length, 4);
    ring.run(60_000);
    for (const index of [2, 3]) ring.join(index, [0]);
    ring.run(61_000);
    for (const index of [1, 2, 3]) assert.equal(aliveFor(ring, index).length, 4);
  });

  it("finds a dead member as quickly while its recorded packets are sent again", () => {
    const ring = ringOf(5);
    ring.record(4);
    ring.run(20_000);
    ring.kill(4);
    ring.replay(4, 60_000);
    ring.run(20_000 + takeoverMs);
    for (const index of [0, 1, 2, 3]) assert.equal(aliveFor(ring, index).length, 4);
    ring.run(80_000);
    for (const index of [0, 1, 2, 3]) assert.equal(aliveFor(ring, index).length, 4);
  });

  it("L2-174: declares no member dead that only one speaker cannot reach", () => {
    const ring = ringOf(4);
    ring.cut(0, 1);
    ring.cut(1, 0);
    ring.run(30_000);
    assert.deepEqual(
      ring.transcript
        .text()
        .split("\n")
        .filter((line) => line.includes(" leave ")),
      [],
    );
  });

  it("ML-108, ML-170..176, L2-170: believes a member that leaves, and makes no inquiry about it", () => {
    const ring = ringOf(3);
    ring.step(ring.node(0), { kind: "leave" });
    ring.run(10_100);
    assert.deepEqual(aliveFor(ring, 1), ["node1", "node2"]);
    assert.ok(
      !ring.transcript
        .text()
        .split("\n")
        .some((line) => line.includes("decided")),
    );
  });
});
