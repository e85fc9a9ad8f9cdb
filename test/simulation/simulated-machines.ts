/** The machines under simulated speakers. A machine answers while it has power, whatever its speaker does. */

import type { RingCommand } from "../../src/protocols/ring/index.ts";
import type { RingSimulation } from "./ring-simulation.ts";
import { addressOfText, type SimulatedNode } from "./simulated-node.ts";

type Request = Extract<RingCommand, { kind: "ask-node" | "ask-network" | "check-node" }>;

/** What a machine's link does. `cable`: it has no carrier. `switch`: it has one, and nothing passes. */
export type LinkFault = "cable" | "switch" | "deaf" | "mute";

/** The kernel keeps packets for so long while it asks for a hardware address, and sends them when the link is back. */
const queuedForMs = 3000;
/** Node failover asks a node for this long. */
const silentAfterMs = 200;

export class SimulatedMachines {
  /** Whether the LAN has a gateway that speakers can ask. Without one they go by their carrier. */
  hasGateway = true;
  readonly #simulation: RingSimulation;
  readonly #links = new Map<number, LinkFault>();
  readonly #queued = new Map<number, { readonly atMs: number; readonly send: () => void }[]>();

  constructor(simulation: RingSimulation) {
    this.#simulation = simulation;
  }

  linkOf(index: number): LinkFault | undefined {
    return this.#links.get(index);
  }

  sends(index: number): boolean {
    return (this.#links.get(index) ?? "deaf") === "deaf";
  }

  receives(index: number): boolean {
    return (this.#links.get(index) ?? "mute") === "mute";
  }

  /** Whether clients would be served. */
  works({ index, machineBackMs }: SimulatedNode): boolean {
    return this.#simulation.nowMs >= machineBackMs && !this.#links.has(index);
  }

  setLink(index: number, fault: LinkFault | undefined): void {
    const simulation = this.#simulation;
    simulation.note(`the link of node${index}: ${fault ?? "works"}`);
    const hadNoCarrier = this.#links.get(index) === "cable";
    if (fault !== undefined) return void this.#links.set(index, fault);
    this.#links.delete(index);
    for (const { atMs, send } of this.#queued.get(index) ?? []) {
      if (simulation.nowMs - atMs < queuedForMs) send();
    }
    this.#queued.delete(index);
    const node = simulation.node(index);
    if (hadNoCarrier && node.isUp) simulation.step(node, { kind: "link-returned" });
  }

  /** Sends now, or when the link is back. */
  send(index: number, send: () => void): void {
    if (this.sends(index)) return send();
    const queued = this.#queued.get(index) ?? [];
    this.#queued.set(index, queued);
    queued.push({ atMs: this.#simulation.nowMs, send });
  }

  ask(from: SimulatedNode, request: Request): void {
    const simulation = this.#simulation;
    if (request.kind === "check-node") return this.#check(from, request.node);
    const { network, nodes } = simulation;
    const isOnLan = this.sends(from.index) && this.receives(from.index);
    if (request.kind === "ask-network") {
      const answers = this.hasGateway ? isOnLan : this.linkOf(from.index) !== "cable";
      if (answers) simulation.answer(from, { kind: "network-answered" });
      return;
    }
    const { name, address } = request.member;
    const target = nodes.find((node) => node.address === addressOfText(address));
    if (target === undefined || !isOnLan || !this.works(target)) return;
    const passes =
      network.passes(from.index, target.index) && network.passes(target.index, from.index);
    if (passes && network.arrivals().length > 0) {
      simulation.answer(from, { kind: "node-answered", node: name });
    }
  }

  /** Only the power of the machine and its link decide. */
  #check(from: SimulatedNode, node: string): void {
    const simulation = this.#simulation;
    const isSilent = !this.works(simulation.nodes.find(({ name }) => name === node)!);
    const answer = (): void => simulation.answer(from, { kind: "node-checked", node, isSilent });
    simulation.at(simulation.nowMs + (isSilent ? silentAfterMs : 0), answer);
  }
}
