import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { memberToPushPull } from "../../src/protocols/memberlist/member.ts";
import { splitAbsences, withAbsences } from "../../src/protocols/ring/absence-state.ts";
import { RingSimulation, type SimulationOptions } from "./ring-simulation.ts";

const absence = { failoverMs: 500, graceMs: 20_000 };

/** A ring at rest, whose watchers trust the heartbeats that they get. */
function ringOf(nodes: number, more: Partial<SimulationOptions> = {}) {
  const simulation = new RingSimulation({ seed: 1, nodes, absence, ...more });
  simulation.startComplete();
  simulation.run(6000);
  const pass = (ms: number) => simulation.run(simulation.nowMs + ms);
  /** The running speakers that count the node in their elections. */
  const counting = (index: number) =>
    simulation.nodes.filter(
      ({ isUp, ring, index: own }) =>
        isUp && own !== index && [...ring.electable()].includes(`node${index}`),
    ).length;
  return { simulation, pass, counting };
}

describe("the node of an absent speaker", () => {
  it("L2-230: keeps its addresses for the restart grace, on all members of a large ring", () => {
    const { simulation, pass, counting } = ringOf(30);
    simulation.kill(3, "speaker");
    pass(19_000);
    assert.equal(simulation.node(0).ring.isAlive("node3"), false);
    assert.equal(counting(3), 29);
    pass(2000);
    assert.equal(counting(3), 0);
  });

  it("L2-230: loses them in the failover time if it dies meanwhile, and a blink costs nothing", () => {
    const { simulation, pass, counting } = ringOf(30);
    simulation.leave(3, "speaker");
    pass(3000);
    simulation.machines.setLink(3, "switch");
    pass(300);
    simulation.machines.setLink(3, undefined);
    pass(3000);
    assert.equal(counting(3), 29);
    simulation.machines.setLink(3, "switch");
    pass(700);
    assert.equal(counting(3), 0);
  });

  it("L2-235: a real death needs no time for requests, on any member of a large ring", () => {
    const { simulation, pass, counting } = ringOf(30);
    simulation.kill(3);
    pass(555);
    assert.equal(counting(3), 0);
  });

  it("L2-232: hands over at once if it shuts down, or its Node says so later", () => {
    const { simulation, pass, counting } = ringOf(4);
    simulation.leave(0, "machine");
    simulation.leave(1, "speaker");
    pass(5);
    assert.deepEqual([counting(0), simulation.node(2).ring.absent(0).length], [0, 1]);
    simulation.step(simulation.node(2), { kind: "node-ending", node: "node1", isEnding: true });
    assert.deepEqual([...simulation.node(2).ring.electable()].sort(), ["node2", "node3"]);
  });

  it("L2-232: hands over also if its speaker had restarted unnoticed, and got a table before its start", () => {
    const { simulation, pass, counting } = ringOf(3);
    const [node, other] = [simulation.node(0), simulation.node(1)];
    simulation.step(node, { kind: "meta", fields: new Map(Object.entries({ wait: "", x: "1" })) });
    pass(3000);
    const nodes = [...other.ring.gossip.members.values()].map(memberToPushPull);
    const table = { kind: "push-pull", isJoin: false, nodes, userState: new Uint8Array() } as const;
    simulation.open(0);
    simulation.step(node, { kind: "stream-answer", stream: "", message: table });
    simulation.step(node, { kind: "start" });
    simulation.leave(0, "machine");
    pass(5);
    assert.equal(counting(0), 0);
  });

  it("L2-233: beside a MetalLB speaker is left to memberlist's detector, as among MetalLB speakers", () => {
    const { simulation, pass, counting } = ringOf(4, { metallbFrom: 3 });
    simulation.kill(0, "speaker");
    pass(4000);
    assert.equal(counting(0), 3);
    pass(26_000);
    assert.equal(counting(0), 0);
  });

  it("L2-233: loses them when a speaker joins that does not wait", () => {
    const { simulation, pass, counting } = ringOf(3);
    simulation.kill(0, "speaker");
    pass(1000);
    simulation.step(simulation.node(1), { kind: "meta", fields: new Map() });
    pass(5);
    assert.equal(counting(0), 0);
  });

  it("L2-230: is known to a speaker that starts meanwhile", () => {
    const { simulation, pass, counting } = ringOf(3);
    simulation.kill(0, "speaker");
    simulation.kill(1, "speaker");
    pass(9000);
    simulation.start(1, [2]);
    pass(10);
    assert.equal(counting(0), 2);
  });

  it("is left out of a received state that cannot be read, and the claims behind it are kept", () => {
    const member = { name: "a", address: "10.0.0.1", port: 7946, meta: Uint8Array.of(65) };
    const bytes = withAbsences([{ member, leftMs: 5 }], Uint8Array.of(7));
    assert.deepEqual(splitAbsences(bytes).absences, [{ member, leftMs: 5 }]);
    bytes[8] = 0;
    assert.deepEqual(splitAbsences(bytes), { absences: [], rest: Uint8Array.of(7) });
  });
});

describe("a speaker that was cut off", () => {
  it("ML-181: reports no member as suspect or dead when it is back", () => {
    for (const ms of [2000, 4000, 6000, 8000, 22_000]) {
      const { simulation, pass } = ringOf(3);
      simulation.machines.setLink(0, "cable");
      pass(ms);
      simulation.machines.setLink(0, undefined);
      pass(5000);
      assert.doesNotMatch(simulation.transcript.text(), /member node0 reported/, `after ${ms} ms`);
    }
  });

  it("ML-182: is not believed that a member is dead whose heartbeats arrive", () => {
    const { simulation } = ringOf(3);
    const [from, told] = [simulation.node(0), simulation.node(1)];
    const dead = { kind: "dead", node: "node2", incarnation: 1, from: "node0" } as const;
    simulation.step(told, { kind: "packet", from: from.socketAddress, messages: [dead] });
    assert.equal(told.ring.gossip.members.get("node2")?.state, "suspect");
  });
});
