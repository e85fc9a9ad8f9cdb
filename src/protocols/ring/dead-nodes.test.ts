import assert from "node:assert/strict";
import { describe, it, mock } from "node:test";
import type { GossipCommand, Member, MemberState } from "../memberlist/index.ts";
import { type DeadNodeCommand, DeadNodes } from "./dead-nodes.ts";
import { decodeDetectorMessage } from "./detector/detector-messages.ts";
import { encodeSpeakerMeta } from "./speaker-meta.ts";
import { watchersOf } from "./watchers.ts";

/** A ring in which each speaker's messages arrive at once. `silent`: the nodes that do not answer. */
class TestRing {
  readonly states = new Map<string, MemberState>();
  readonly silent = new Set<string>();
  readonly #speakers = new Map<string, DeadNodes>();
  readonly #metallb: ReadonlySet<string>;
  /** `speaker: command node`, but for messages. */
  readonly log: string[] = [];
  readonly #timers = new Map<string, number>();
  #nowMs = 0;
  #changedMs = 0;

  constructor(names: readonly string[], metallbSpeakers: readonly string[] = [], stallMs = 0) {
    this.#metallb = new Set(metallbSpeakers);
    for (const name of names) {
      this.states.set(name, "alive");
      if (this.#metallb.has(name)) continue;
      const tools = {
        name,
        members: () => new Map(names.map((name) => [name, this.#member(name)])),
        user: (to: { address: string }, payload: Uint8Array): GossipCommand => {
          const message = decodeDetectorMessage(payload);
          assert.ok(message?.kind === "node-silent" || message?.kind === "node-marked");
          if (this.states.get(to.address) === "alive") {
            const receiver = this.#speakers.get(to.address)!;
            this.#run(to.address, receiver.onMessage(message, this.#nowMs));
          }
          return { kind: "cancel-timer", name: "nothing" };
        },
      };
      this.#speakers.set(name, new DeadNodes(tools, { stallMs, failoverMs: 500 }));
    }
  }

  #member(name: string): Member {
    const meta = this.#metallb.has(name) ? new Uint8Array() : encodeSpeakerMeta(200);
    const state = this.states.get(name)!;
    const rest = {
      addr: new Uint8Array(4),
      vsn: new Uint8Array(),
      incarnation: 1,
      changedMs: this.#changedMs,
    };
    return { name, address: name, port: 7946, meta, state, ...rest };
  }

  change(name: string, state: MemberState): void {
    this.states.set(name, state);
    this.#changedMs = this.#nowMs;
    const change = state === "alive" ? "join" : "leave";
    for (const [speaker, nodes] of this.#speakers) {
      if (this.states.get(speaker) !== "alive" || this.silent.has(speaker)) continue;
      this.#run(speaker, nodes.onMember(change, this.#member(name)));
    }
  }

  /** Runs the timers that become due. */
  pass(ms: number): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      this.#nowMs += 100;
      for (const [key, dueMs] of this.#timers) {
        const [speaker = "", name = ""] = key.split("/");
        if (dueMs > this.#nowMs || this.states.get(speaker) !== "alive") continue;
        this.#timers.delete(key);
        this.#run(speaker, this.#speakers.get(speaker)!.onTimer(name, this.#nowMs) ?? []);
      }
    }
  }

  marked(speaker: string, node: string): void {
    this.#speakers.get(speaker)!.marked(node);
  }

  #run(speaker: string, commands: readonly DeadNodeCommand[]): void {
    for (const command of commands) {
      if (command.kind === "check-node") {
        const { node } = command;
        this.#run(
          speaker,
          this.#speakers.get(speaker)!.checked(node, this.silent.has(node), this.#nowMs),
        );
      } else if (command.kind === "node-dead") {
        const { node, silentFor, speakers } = command;
        this.log.push(`${speaker}: ${node} is dead for ${silentFor.length} of ${speakers}`);
      } else if (command.kind === "node-alive") {
        this.log.push(`${speaker}: ${command.node} answers`);
      } else if (command.kind === "network-fault") {
        this.log.push(
          `${speaker}: fault of ${command.nodes.join()}${command.isInMinority ? ", or of itself" : ""}`,
        );
      } else if (command.kind === "set-timer") {
        this.#timers.set(`${speaker}/${command.name}`, this.#nowMs + command.ms);
      }
    }
  }
}

const five = ["n1", "n2", "n3", "n4", "n5"];

describe("dead nodes", () => {
  it("are marked by one speaker when most of the ring get no answer from the node", () => {
    const ring = new TestRing(five);
    ring.silent.add("n5");
    ring.change("n5", "dead");
    const [first, second] = watchersOf("n5", five);
    assert.equal(ring.log.length, 1);
    assert.match(ring.log[0]!, new RegExp(`^${first}: n5 is dead for [34] of 5$`));
    // If the first one is cut off from the API server, the second one does it.
    ring.pass(3000);
    assert.match(ring.log[1]!, new RegExp(`^${second}: n5 is dead`));
  });

  it("NODE-2: are none that only stand still, again and again, but those that stay silent for the stall time", () => {
    const ring = new TestRing(five, [], 5000);
    for (const _ of [1, 2, 3]) {
      ring.silent.add("n5");
      ring.change("n5", "dead");
      ring.pass(4400);
      ring.silent.clear();
      ring.change("n5", "alive");
    }
    ring.silent.add("n5");
    ring.change("n5", "dead");
    ring.pass(4400);
    assert.deepEqual(ring.log, []);
    ring.pass(100);
    assert.match(ring.log.join(), /^n\d: n5 is dead for [34] of 5$/);
  });

  it("NODE-2: have the whole stall time after their last answer, if the speaker died before", () => {
    const ring = new TestRing(five, [], 5000);
    ring.change("n5", "dead");
    ring.pass(9900);
    ring.log.length = 0;
    ring.silent.add("n5");
    ring.pass(5000);
    assert.deepEqual(ring.log, []);
    ring.pass(100);
    assert.match(ring.log.join(), /n5 is dead/);
  });

  it("cost a watcher no pass over the members for each vote", () => {
    const names = Array.from({ length: 300 }, (_, at) => `n${at}`);
    const meta = encodeSpeakerMeta(200);
    const members = new Map(
      names.map((name) => [
        name,
        { name, meta, state: name === "n0" ? "dead" : "alive" } as Member,
      ]),
    );
    const passes = mock.method(members, "values");
    const [name = ""] = watchersOf("n0", names);
    const user = (): GossipCommand => ({ kind: "departed" });
    const watcher = new DeadNodes({ name, members: () => members, user });
    watcher.checked("n0", true, 0);
    const commands = names.flatMap((voter) =>
      watcher.onMessage({ kind: "node-silent", name: voter, about: "n0" }, 0),
    );
    assert.ok(commands.some(({ kind }) => kind === "node-dead"));
    assert.ok(passes.mock.callCount() < 10, `${passes.mock.callCount()} passes`);
  });

  it("are no dead nodes if only the speaker died, or left", () => {
    const ring = new TestRing(five);
    ring.change("n5", "dead");
    assert.deepEqual(ring.log, [`${watchersOf("n5", five)[0]}: n5 answers`]);
    ring.silent.add("n4");
    ring.change("n4", "left");
    assert.equal(ring.log.length, 1);
  });

  it("NODE-2: need more than half of all speakers, whatever MetalLB speakers find", () => {
    const two = new TestRing(["n1", "n2"]);
    two.silent.add("n2");
    two.change("n2", "dead");
    const mixed = new TestRing(five, ["n3", "n4"]);
    mixed.silent.add("n5");
    mixed.change("n5", "dead");
    two.pass(5000);
    mixed.pass(5000);
    assert.deepEqual([two.log, mixed.log], [[], []]);
  });

  it("NODE-2: are marked without a wait if the watcher that got the votes died too", () => {
    const six = [...five, "n6"];
    const ring = new TestRing(six);
    const watcher = watchersOf("n6", six)[0]!;
    const silent = ["n6", watcher];
    for (const node of silent) ring.silent.add(node);
    for (const node of silent) ring.change(node, "dead");
    assert.deepEqual(ring.log.map((line) => /(\w+) is dead/.exec(line)?.[1]).sort(), silent.sort());
  });

  it("NODE-3: count as a fault of the network if they are more than a third", () => {
    const ring = new TestRing(["n1", "n2", "n3"]);
    ring.silent.add("n2").add("n3");
    ring.states.set("n3", "dead");
    ring.change("n2", "dead");
    assert.deepEqual(ring.log, ["n1: fault of n2,n3, or of itself"]);
  });

  it("NODE-4: are not marked a second time, which would undo what the kubelet corrected", () => {
    const ring = new TestRing(five);
    ring.silent.add("n5");
    ring.change("n5", "dead");
    ring.marked(watchersOf("n5", five)[0]!, "n5");
    ring.pass(30_000);
    assert.equal(ring.log.length, 1);
  });

  it("NODE-9: are marked again if they fall silent after an answer, although their speaker stayed dead", () => {
    const ring = new TestRing(five);
    ring.silent.add("n5");
    ring.change("n5", "dead");
    ring.marked(watchersOf("n5", five)[0]!, "n5");
    ring.silent.delete("n5");
    ring.pass(1000);
    ring.silent.add("n5");
    ring.pass(1000);
    assert.equal(ring.log.filter((line) => line.includes("n5 is dead")).length, 2);
  });

  it("NODE-1: are found if they die after their speaker", () => {
    const ring = new TestRing(five);
    ring.change("n5", "dead");
    ring.pass(5000);
    ring.silent.add("n5");
    ring.pass(1000);
    assert.deepEqual(
      ring.log.map((line) => line.slice(4)),
      ["n5 answers", "n5 is dead for 4 of 5"],
    );
  });

  it("NODE-2, NODE-3: are not marked if a fault of the network shows, and ends, one node after the other", () => {
    const ring = new TestRing(five);
    const other = five.find((name) => !watchersOf("n5", five).includes(name))!;
    ring.silent.add("n5").add(other);
    ring.change("n5", "dead");
    ring.pass(500);
    ring.change(other, "dead");
    ring.pass(5000);
    ring.silent.delete(other);
    ring.change(other, "alive");
    ring.pass(5000);
    assert.deepEqual(
      ring.log.map((line) => line.slice(4)),
      [`fault of ${other},n5`],
    );
  });

  it("NODE-2, NODE-3: are marked by a bare majority, beside a node that only lost its speaker", () => {
    const ring = new TestRing(five);
    ring.change("n4", "dead");
    ring.silent.add("n5");
    ring.change("n5", "dead");
    ring.pass(1500);
    assert.deepEqual(
      ring.log.map((line) => line.slice(4)),
      ["n4 answers", "n5 is dead for 3 of 5"],
    );
  });

  it("are marked again after they were back", () => {
    const ring = new TestRing(five);
    ring.silent.add("n5");
    ring.change("n5", "dead");
    ring.change("n5", "alive");
    ring.change("n5", "dead");
    assert.equal(ring.log.filter((line) => line.includes("n5 is dead")).length, 2);
  });
});
