/**
 * Faults of speakers and links in a ring of metallb-ts speakers, as a client sees them. The invariant: an address leaves a
 * node that can serve it only for a reason that the user configured. These are the failover time, the restart grace, and
 * the return of a node that comes earlier in the order.
 */

import { electionKey, electionOrder } from "../../src/announce/election/layer2-election.ts";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import type { AbsenceTimes, Ring } from "../../src/protocols/ring/index.ts";
import type { HistoryOutcome } from "./ring-history.ts";
import { RingSimulation, type SimulationObserver } from "./ring-simulation.ts";
import { seededRandom } from "./seeded-random.ts";
import type { LinkFault } from "./simulated-machines.ts";
import type { SimulatedNode } from "./simulated-node.ts";

type SpeakerFault = "crash" | "restart" | "pause" | "throttle";

export interface HarmFault {
  readonly kind: SpeakerFault | LinkFault | "power";
  readonly node: number;
  readonly ms: number;
  /** The time after the start of its episode. */
  readonly afterMs: number;
}

export interface HarmPlan {
  readonly seed: number;
  readonly nodes: number;
  readonly loss: number;
  readonly hasGateway: boolean;
  readonly times: AbsenceTimes;
  readonly episodes: readonly (readonly HarmFault[])[];
}

const speakerFaults = ["crash", "restart", "pause", "throttle"] as const;
const anyFault = [...speakerFaults, "cable", "switch", "deaf", "mute", "power"] as const;
/** The failover time less this is the longest fault of a machine that moves nothing. */
const blinkMarginMs = 180;
/** Gratuitous frames are repeated for this time. */
const repeatedMs = 5000;
const repeatIntervalMs = 1100;
/** A fault may still move an address for this time after it has ended. */
const lateEffectMs = 3500;
const settleMs = 12_000;

export function planHarm(seed: number, kinds: readonly HarmFault["kind"][] = anyFault): HarmPlan {
  const random = seededRandom(Math.imul(seed, 2_654_435_761) ^ 0x4a53);
  const oneOf = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;
  const nodes = oneOf([2, 3, 3, 3, 4, 5, 7]);
  const times = { failoverMs: oneOf([500, 500, 250, 3000]), graceMs: oneOf([15_000, 120_000]) };
  const hasGateway = random() < 0.8;
  // Without a gateway a speaker cannot tell these from the death of all others.
  const possible = kinds.filter((kind) => hasGateway || !["switch", "deaf", "mute"].includes(kind));
  const episodes = Array.from({ length: 3 }, () => {
    const node = Math.floor(random() * nodes);
    const fault = {
      kind: oneOf(possible),
      node,
      ms: 100 * 300 ** random(),
      afterMs: random() * 200,
    };
    const second = oneOf(speakerFaults);
    if (nodes < 4 || random() < 0.6 || !kinds.includes(second)) return [fault];
    const other = { kind: second, node: (node + 1) % nodes, ms: 100 * 50 ** random() };
    return [fault, { ...other, afterMs: random() * 2000 }];
  });
  return { seed, nodes, loss: oneOf([0, 0, 0, 0.02]), hasGateway, times, episodes };
}

interface Address {
  /** The indexes of the nodes, in the order of the election. */
  readonly order: readonly number[];
  /** The node to which the client sends: the last one whose gratuitous frame came. */
  target: number;
}

class HarmHistory implements SimulationObserver {
  readonly simulation: RingSimulation;
  readonly failures: string[] = [];
  /** The events up to the first failure. */
  transcript: string | undefined;
  deaths = 0;
  readonly #plan: HarmPlan;
  readonly #addresses: readonly Address[];
  /** By node: the nodes of its last election, and the addresses that it announces. */
  readonly #electorates = new Map<number, string>();
  readonly #owned = new Map<number, ReadonlySet<Address>>();
  readonly #joined = new Set<number>();
  /** By node: from when and until when its addresses may move, to it or away from it. */
  readonly #mayMove = new Map<number, readonly [fromMs: number, untilMs: number]>();

  constructor(plan: HarmPlan, ring: typeof Ring | undefined) {
    const { seed, nodes, times } = plan;
    this.#plan = plan;
    this.simulation = new RingSimulation({
      seed,
      nodes,
      absence: times,
      withShort: nodes,
      ...(ring && { ring }),
    });
    this.simulation.machines.hasGateway = plan.hasGateway;
    const names = this.simulation.nodes.map(({ name }) => name);
    this.#addresses = Array.from({ length: 3 * nodes }, (_, at) => {
      const key = electionKey(parseAddress(`192.0.2.${at + 1}`)!);
      const order = electionOrder(names, key).map((name) => names.indexOf(name));
      return { order, target: order[0]! };
    });
  }

  run(): void {
    const { simulation } = this;
    simulation.startComplete();
    simulation.run(6000);
    simulation.network.loss = this.#plan.loss;
    simulation.observer = this;
    for (const node of simulation.nodes) this.onJoined(node);
    simulation.run(6000 + repeatedMs);
    for (const faults of this.#plan.episodes) {
      if (this.failures.length > 0) return;
      const startMs = simulation.nowMs;
      for (const fault of faults) simulation.at(startMs + fault.afterMs, () => this.#begin(fault));
      simulation.run(
        startMs + Math.max(...faults.map((fault) => fault.afterMs + fault.ms)) + settleMs,
      );
      for (const [at, { order, target }] of this.#addresses.entries()) {
        if (target !== order[0]) this.#fail(`address ${at} is on node${target} at rest`);
      }
    }
  }

  #begin(fault: HarmFault): void {
    const { simulation } = this;
    const { failoverMs, graceMs } = this.#plan.times;
    const { kind, node, ms } = fault;
    const isOfSpeaker = speakerFaults.some((fault) => fault === kind);
    const harmlessMs = isOfSpeaker ? graceMs : failoverMs - blinkMarginMs;
    const [startMs, endMs] = [simulation.nowMs, simulation.nowMs + ms];
    // A lost packet makes a short fault look longer.
    const lostMs = this.#plan.loss > 0 && !isOfSpeaker ? 400 : 0;
    // A process needs a moment to join.
    if (ms + lostMs + (isOfSpeaker ? 1500 : 0) > harmlessMs) {
      this.#mayMove.set(node, [startMs + harmlessMs - lostMs, endMs + lateEffectMs]);
    }
    this.#carryOut(fault, endMs);
    const maxMs = isOfSpeaker ? graceMs + failoverMs + 1000 : this.#takeoverMs(kind);
    if (kind !== "throttle" && maxMs < ms) {
      simulation.at(startMs + maxMs, () => this.#checkTakenOver(fault, maxMs));
    }
  }

  /** With a second fault or lost packets an inquiry asks again, or another speaker has to make it. */
  #takeoverMs(kind: HarmFault["kind"]): number {
    const { times, loss, nodes } = this.#plan;
    const isCalm = loss === 0 && nodes < 4;
    return times.failoverMs + (kind === "deaf" ? 2000 : 60) + (isCalm ? 0 : 7000);
  }

  #carryOut({ kind, node, ms }: HarmFault, endMs: number): void {
    const { simulation } = this;
    const all = simulation.nodes.map(({ index }) => index);
    if (kind === "pause") return simulation.pause(node, ms, "speaker");
    if (kind === "throttle") {
      for (let atMs = simulation.nowMs; atMs < endMs; atMs += 900) {
        simulation.at(atMs, () => simulation.pause(node, 880, "speaker"));
      }
    } else if (kind === "crash" || kind === "restart" || kind === "power") {
      if (kind === "restart") simulation.leave(node, "speaker");
      else simulation.kill(node, kind === "crash" ? "speaker" : "machine");
      simulation.at(endMs + (kind === "restart" ? 1100 : 0), () => simulation.start(node, all));
    } else {
      simulation.machines.setLink(node, kind);
      simulation.at(endMs, () => {
        simulation.machines.setLink(node, undefined);
        if (kind === "cable") this.#announce(simulation.node(node));
      });
    }
  }

  #checkTakenOver({ node, kind }: HarmFault, maxMs: number): void {
    if (!this.#addresses.some(({ target }) => target === node)) return;
    this.#fail(`node${node} still has addresses ${maxMs} ms after "${kind}"`);
  }

  onRunning({ index, isUp }: SimulatedNode): void {
    if (isUp) return;
    this.#joined.delete(index);
    this.#owned.delete(index);
    this.#electorates.delete(index);
  }

  onJoined(node: SimulatedNode): void {
    this.#joined.add(node.index);
    this.onElect(node, true);
  }

  onElect(node: SimulatedNode, repeats: boolean): void {
    const { index, ring, life } = node;
    if (repeats) this.#electorates.delete(index);
    // A speaker makes one election for all changes that arrive together.
    this.simulation.at(this.simulation.nowMs, () => {
      if (node.life !== life || !this.#joined.has(index) || node.isLeaving) return;
      const names = [...ring.electable()].sort();
      if (this.#electorates.get(index) === names.join()) return;
      this.#electorates.set(index, names.join());
      const ownerOf = ({ order }: Address) => order.find((index) => names.includes(`node${index}`));
      this.#owned.set(
        index,
        new Set(this.#addresses.filter((address) => ownerOf(address) === index)),
      );
      this.#announce(node);
    });
  }

  /** A speaker waits 3 s for a join that does not reach all others. */
  onMember(node: SimulatedNode, { change, member }: Parameters<SimulationObserver["onMember"]>[1]) {
    if (change === "leave" && member.state === "dead") this.deaths++;
    if (this.#joined.has(node.index) || node.ring.gossip.members.size < 2) return;
    this.simulation.at(this.simulation.nowMs + 3000, () => {
      if (node.isUp && !this.#joined.has(node.index)) this.onJoined(node);
    });
  }

  onSuspicion(): void {}

  onDetectorNews(): void {}

  #announce(node: SimulatedNode): void {
    const { simulation } = this;
    const send = (): void => {
      const runs = node.isUp && simulation.nowMs >= node.pausedUntilMs;
      if (!runs || !simulation.machines.sends(node.index)) return;
      for (const address of this.#owned.get(node.index) ?? []) this.#redirect(address, node.index);
    };
    send();
    for (let ms = repeatIntervalMs; ms < repeatedMs; ms += repeatIntervalMs) {
      simulation.at(simulation.nowMs + ms, send);
    }
  }

  #redirect(address: Address, to: number): void {
    const { order, target: from } = address;
    if (from === to) return;
    const at = this.#addresses.indexOf(address);
    this.simulation.note(`address ${at} moves from node${from} to node${to}`);
    address.target = to;
    const isReturn = this.#mayMoveNow(to) && order.indexOf(to) < order.indexOf(from);
    if (isReturn || this.#mayMoveNow(from)) return;
    this.#fail(`address ${at} leaves node${from}, which can serve it, for node${to}`);
  }

  #mayMoveNow(node: number): boolean {
    const [fromMs = 0, untilMs = 0] = this.#mayMove.get(node) ?? [];
    return this.simulation.nowMs >= fromMs && this.simulation.nowMs < untilMs;
  }

  #fail(text: string): void {
    this.simulation.note(`FAILED: ${text}`);
    if (this.failures.length < 3)
      this.failures.push(`${this.simulation.nowMs.toFixed(1)} ms: ${text}`);
    this.transcript ??= this.simulation.transcript.text();
  }
}

export function runHarm(plan: HarmPlan, ring?: typeof Ring): HistoryOutcome {
  const history = new HarmHistory(plan, ring);
  history.run();
  const { simulation, failures, deaths, transcript } = history;
  return {
    seed: plan.seed,
    failures,
    simulatedMs: simulation.nowMs,
    packets: simulation.packets,
    deaths,
    longestUnownedMs: 0,
    transcript: `${JSON.stringify(plan)}\n${transcript ?? simulation.transcript.text()}`,
  };
}
