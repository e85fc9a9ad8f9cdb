/**
 * A ring of speakers in one process. It runs the state machines of the product with simulated clocks, timers and
 * network. The same seed gives the same history, event by event.
 */

import {
  type SuspectOrDead,
  lanTimings,
  type SocketAddress,
  type Timings,
} from "../../src/protocols/memberlist/index.ts";
import {
  type AbsenceTimes,
  defaultHeartbeatMs,
  Ring,
  type RingCommand,
  type RingEvent,
  heartbeatMsFor,
  heartbeatTimer,
  shortField,
  shortSecretBytes,
  waitField,
} from "../../src/protocols/ring/index.ts";
import { memberToPushPull } from "../../src/protocols/memberlist/member.ts";
import { EventHeap } from "./event-heap.ts";
import { type RecordedPacket, RecordedPackets } from "./recorded-packets.ts";
import { seededRandom } from "./seeded-random.ts";
import { SimulatedMachines } from "./simulated-machines.ts";
import { SimulatedNetwork } from "./simulated-network.ts";
import { addressOf, addressOfText, gossipPort, SimulatedNode } from "./simulated-node.ts";
import { Transcript } from "./transcript.ts";

export interface SimulationOptions {
  readonly seed: number;
  readonly nodes: number;
  /** Members from this index on are MetalLB speakers: they have no metadata and send no heartbeats. */
  readonly metallbFrom?: number;
  readonly heartbeatMs?: number;
  /** So many members, from the first on, have short heartbeats. The others are of an earlier release. Default: 0. */
  readonly withShort?: number;
  readonly timings?: Timings;
  readonly delayMs?: readonly [number, number];
  /** The ring of the product, or one with a planted bug. */
  readonly ring?: typeof Ring;
  /** Absent: metallb-ts speakers ask no nodes, and do not wait for absent speakers. */
  readonly absence?: AbsenceTimes | undefined;
  /** As with node failover. Default: false. */
  readonly findsDeadNodes?: boolean;
  readonly transcriptLines?: number;
}

/** What a fault concerns: the speaker alone, or its machine too. */
type Extent = "speaker" | "machine";

type CommandOf<Kind extends RingCommand["kind"]> = Extract<RingCommand, { kind: Kind }>;

/** Receives all events that the properties depend on. */
export interface SimulationObserver {
  onMember(node: SimulatedNode, command: CommandOf<"member">): void;
  /** A node that was paused until a moment ago reports another one as suspect or dead. */
  onSuspicion(node: SimulatedNode, suspect: string): void;
  onDetectorNews(node: SimulatedNode, news: CommandOf<"detector-news">["news"]): void;
  /** The node received new claims, or made some. */
  onClaims?(node: SimulatedNode, claims: CommandOf<"claims">): void;
  /** The node is to make an election. */
  onElect?(node: SimulatedNode, repeats: boolean): void;
  /** All addresses of a join were tried. */
  onJoined?(node: SimulatedNode): void;
  /** The node started, ended, was paused or continued. */
  onRunning(node: SimulatedNode): void;
}

/** The sequence numbers of heartbeats wrap around soon after this one. */
const earliestSeq = 0xffff_ff00;
/** The capacity of a socket's buffer while its program is paused. */
const maxHeldPackets = 2000;
/** In this time after a pause a node can read the waiting packets, but hardly get an answer to its own pings. */
const resumedMs = 20;
/** The interval at which recorded packets are sent again. */
const replayIntervalMs = 20;

export class RingSimulation {
  readonly nodes: SimulatedNode[];
  readonly transcript: Transcript;
  nowMs = 0;
  readonly network: SimulatedNetwork;
  readonly machines = new SimulatedMachines(this);
  packets = 0;
  /** Timers and packets that a process had to run for, and how many of them needed a whole step. */
  readonly work = { wakeUps: 0, steps: 0, dials: 0 };
  dropsShort = false;
  /** The recorded packets that were sent again and arrived, and the packets that nodes sent as direct answers. */
  readonly replays = { packets: 0, answers: 0 };
  bytes = 0;
  streams = 0;
  observer: SimulationObserver | undefined;
  readonly #options: SimulationOptions;
  readonly #timings: { -readonly [Name in keyof Timings]: Timings[Name] };
  readonly #random: () => number;
  readonly #heap = new EventHeap();
  readonly #recorded = new RecordedPackets();
  #isSilent = false;

  constructor(options: SimulationOptions) {
    this.#options = options;
    this.#timings = { ...(options.timings ?? lanTimings) };
    this.#random = seededRandom(options.seed);
    const { nodes, delayMs = [0.1, 1] } = options;
    this.network = new SimulatedNetwork({ nodes, random: this.#random, delayMs });
    this.transcript = new Transcript(options.transcriptLines ?? 400);
    this.nodes = Array.from({ length: nodes }, (_, index) => {
      return new SimulatedNode(index, this.#random() * 1e6, this.#makeRing(index, index, 0));
    });
  }

  node(index: number): SimulatedNode {
    return this.nodes[index]!;
  }

  note(text: string): void {
    this.transcript.add(this.nowMs, text);
  }

  /** Starts a new process on the node, and lets it join the given ones. */
  start(index: number, seeds: readonly number[]): void {
    const node = this.node(index);
    this.note(`${node.name} starts at ${node.socketAddress.address}`);
    this.#begin(node);
    this.step(node, { kind: "start" });
    this.observer?.onRunning(node);
    this.join(index, seeds);
  }

  /** A new process on the node has opened its sockets, and has not started yet. */
  open(index: number): void {
    this.#begin(this.node(index));
  }

  /** Starts a complete ring: all nodes run and know each other, and no gossip message waits. */
  startComplete(): void {
    this.#isSilent = true;
    const { retransmitMult } = this.#timings;
    // So each message leaves the queue after it was sent once.
    this.#timings.retransmitMult = 0;
    for (const node of this.nodes) {
      this.#begin(node);
      this.step(node, { kind: "start" });
    }
    const nodes = this.nodes.map(({ ring }) => memberToPushPull(ring.gossip.self!));
    const message = {
      kind: "push-pull",
      isJoin: true,
      nodes,
      userState: new Uint8Array(),
    } as const;
    for (const node of this.nodes) {
      this.step(node, { kind: "stream-answer", stream: "", message });
      while (node.ring.gossip.queuedBroadcasts > 0)
        this.step(node, { kind: "timer", name: "gossip" });
    }
    this.#timings.retransmitMult = retransmitMult;
    this.#isSilent = false;
  }

  join(index: number, seeds: readonly number[]): void {
    const addresses = seeds
      .filter((seed) => seed !== index)
      .map((seed) => this.node(seed).socketAddress);
    this.step(this.node(index), { kind: "join", addresses });
  }

  /** The node loses its power, or its speaker crashes. */
  kill(index: number, extent: Extent = "machine"): void {
    const node = this.node(index);
    this.note(`${node.name}'s ${extent} dies`);
    if (extent === "machine") node.machineBackMs = Infinity;
    node.end();
    this.observer?.onRunning(node);
  }

  /** The node leaves the ring, and ends when that is complete. */
  leave(index: number, extent: Extent = "machine"): void {
    const node = this.node(index);
    this.note(`${node.name} leaves`);
    node.isLeaving = true;
    if (extent === "machine" && node.ring.isAwaited) this.step(node, { kind: "hand-over" });
    if (extent === "machine") node.machineBackMs = Infinity;
    this.step(node, { kind: "leave" });
  }

  /** SIGSTOP, and SIGCONT after `ms`. */
  pause(index: number, ms: number, extent: Extent = "machine"): void {
    const node = this.node(index);
    this.note(`${node.name} is stopped for ${ms.toFixed(0)} ms`);
    node.pausedUntilMs = this.nowMs + ms;
    if (extent === "machine") node.machineBackMs = node.pausedUntilMs;
    this.observer?.onRunning(node);
    this.at(this.nowMs + ms, () => this.#resume(node));
  }

  /** The clock of the node jumps forward, as in a virtual machine that was suspended. So all its timers are late. */
  jump(index: number, ms: number): void {
    const node = this.node(index);
    this.note(`${node.name}'s clock jumps by ${ms.toFixed(0)} ms`);
    node.offsetMs += ms;
    for (const [name, dueMs] of node.timers) {
      this.#timeAt(node, name, Math.max(this.nowMs, dueMs - ms));
    }
  }

  /** The node has an unused address after its next start. */
  move(index: number): void {
    this.node(index).address += this.nodes.length;
  }

  /** From now on the packets of this node are recorded. */
  record(index: number): void {
    this.#recorded.follow(index);
  }

  /** For `ms`, the recorded packets of the node are sent again, over and over. */
  replay(index: number, ms: number): void {
    const packets = this.#recorded.of(index);
    this.note(`${packets.length} recorded packets of node${index} are sent again`);
    const untilMs = this.nowMs + ms;
    for (let count = 0; this.nowMs + count * replayIntervalMs < untilMs; count++) {
      const packet = packets[count % packets.length];
      if (packet === undefined) return;
      this.at(this.nowMs + count * replayIntervalMs, () => this.#transmit(index, packet, true));
    }
  }

  /** Packets from the first node do not reach the second one. */
  cut(from: number, to: number): void {
    this.network.cut(from, to);
  }

  partition(group: readonly number[]): void {
    this.note(`partition: ${group.join(" ")} | the others`);
    this.network.partition(group);
  }

  heal(): void {
    this.note("all links heal");
    this.network.heal();
  }

  at(ms: number, run: () => void): void {
    this.#heap.push(ms, run);
  }

  run(untilMs: number): void {
    for (;;) {
      const next = this.#heap.nextMs();
      if (next === undefined || next > untilMs) break;
      this.nowMs = next;
      this.#heap.pop()!();
    }
    this.nowMs = untilMs;
  }

  step(node: SimulatedNode, event: RingEvent): void {
    for (const command of this.#commandsFor(node, event)) this.#carryOut(node, command);
  }

  #commandsFor(node: SimulatedNode, event: RingEvent): RingCommand[] {
    const { ring, offsetMs, index } = node;
    for (const { words, atMs } of node.unread.splice(0)) ring.hearShort(words, atMs + offsetMs);
    this.work.wakeUps++;
    const isBeat = event.kind === "timer" && event.name === heartbeatTimer;
    const short = isBeat ? ring.beatAtRest(this.nowMs + offsetMs) : undefined;
    if (short !== undefined) {
      for (const to of short.to) this.#sendPacket(node, to, short.words.slice());
      return [{ kind: "set-timer", name: heartbeatTimer, ms: this.#heartbeatMsOf(index) }];
    }
    this.work.steps++;
    const addsField = event.kind === "meta" && this.#hasShort(index);
    const whole = addsField
      ? { ...event, fields: new Map(event.fields).set(shortField, "") }
      : event;
    return ring.step(whole, this.nowMs + offsetMs);
  }

  #hasShort(index: number): boolean {
    return index < (this.#options.withShort ?? 0) && this.#heartbeatMsOf(index) > 0;
  }

  #heartbeatMsOf(index: number): number {
    const { heartbeatMs, absence, metallbFrom = Infinity } = this.#options;
    if (index >= metallbFrom) return 0;
    return heartbeatMs ?? (absence ? heartbeatMsFor(absence.failoverMs) : defaultHeartbeatMs);
  }

  /** A machine that is no speaker answers the node. */
  answer(node: SimulatedNode, event: RingEvent): void {
    for (const delayMs of this.network.arrivals()) {
      this.#arrive(node, 2 * delayMs, () => this.step(node, event));
    }
  }

  #carryOut(node: SimulatedNode, command: RingCommand): void {
    switch (command.kind) {
      case "send":
        return this.#send(node, command);
      case "set-timer":
        return this.#timeAt(node, command.name, this.nowMs + command.ms);
      case "cancel-timer":
        node.timers.delete(command.name);
        return;
      case "dial":
        return this.#dial(node, command);
      case "ask-node":
      case "ask-network":
      case "check-node":
        return this.machines.ask(node, command);
      case "departed":
        return this.#depart(node);
      case "member":
        this.#noteMember(node, command);
        return this.observer?.onMember(node, command);
      default:
        return this.#tell(node, command);
    }
  }

  #tell(node: SimulatedNode, command: RingCommand): void {
    if ("news" in command) this.note(`${node.name}: ${JSON.stringify(command.news)}`);
    if (command.kind === "log" && command.level === "warn") {
      this.note(`${node.name}: ${String(command.fields["msg"])}`);
    }
    if (this.observer !== undefined) this.#observe(this.observer, node, command);
  }

  #observe(observer: SimulationObserver, node: SimulatedNode, command: RingCommand): void {
    switch (command.kind) {
      case "detector-news":
        return observer.onDetectorNews(node, command.news);
      case "elect":
        return observer.onElect?.(node, command.repeats);
      case "claims":
        return observer.onClaims?.(node, command);
      case "joined":
        return observer.onJoined?.(node);
      default:
        return;
    }
  }

  #depart(node: SimulatedNode): void {
    this.note(`${node.name} is gone`);
    node.end();
    this.observer?.onRunning(node);
  }

  #noteMember(node: SimulatedNode, { change, member, reportedBy }: CommandOf<"member">): void {
    if (this.transcript.isOff) return;
    const by = reportedBy === undefined ? "" : ` (reported by ${reportedBy})`;
    const { name, state, incarnation } = member;
    this.note(`${node.name}: ${change} ${name} ${state} #${incarnation}${by}`);
  }

  #timeAt(node: SimulatedNode, name: string, dueMs: number): void {
    node.timers.set(name, dueMs);
    const { life } = node;
    this.at(dueMs, () => {
      if (node.life !== life || node.timers.get(name) !== dueMs) return;
      this.#deliver(node, "timer", () => {
        if (node.timers.get(name) !== dueMs) return;
        node.timers.delete(name);
        this.step(node, { kind: "timer", name });
      });
    });
  }

  #send(from: SimulatedNode, { to, messages }: CommandOf<"send">): void {
    if (this.#isSilent) return;
    for (const { bytes, message } of messages) {
      this.bytes += bytes.length;
      if (message.kind === "suspect" || message.kind === "dead") this.#noteSuspicion(from, message);
    }
    const values = messages.map(({ message }) => message);
    this.#sendPacket(from, to, values);
  }

  #sendPacket(from: SimulatedNode, to: SocketAddress, messages: RecordedPacket["messages"]): void {
    this.packets++;
    const packet = { from: from.socketAddress, to, messages };
    this.#recorded.add(from.index, packet);
    this.machines.send(from.index, () => this.#transmit(from.index, packet));
  }

  #transmit(sender: number, { from, to, messages }: RecordedPacket, isReplay = false): void {
    const target = this.#at(to);
    if (target === undefined || !this.#passes(sender, target.index)) return;
    for (const delayMs of this.network.arrivals()) {
      if (messages instanceof Uint32Array) {
        this.at(this.nowMs + delayMs, () => this.#queueShort(target, messages));
        continue;
      }
      this.#arrive(target, delayMs, () => {
        const { packets } = this;
        this.step(target, { kind: "packet", from, messages });
        if (!isReplay) return;
        this.replays.packets++;
        this.replays.answers += this.packets - packets;
      });
    }
  }

  /** The kernel notes the time also while the speaker is paused. */
  #queueShort(target: SimulatedNode, words: Uint32Array): void {
    if (target.isUp && !this.dropsShort) target.unread.push({ words, atMs: this.nowMs });
  }

  /** The node that has the address now. */
  #at({ address }: SocketAddress): SimulatedNode | undefined {
    const number = addressOfText(address);
    const node = this.nodes[number % this.nodes.length];
    return node?.address === number ? node : undefined;
  }

  #noteSuspicion(from: SimulatedNode, { node, from: reportedBy }: SuspectOrDead): void {
    const isOwn = reportedBy === from.name && node !== from.name;
    const isResumed = this.nowMs - from.pausedUntilMs < resumedMs && from.pausedUntilMs > 0;
    if (isOwn && isResumed) this.observer?.onSuspicion(from, node);
  }

  #arrive(target: SimulatedNode, delayMs: number, run: () => void): void {
    const { life } = target;
    this.at(this.nowMs + delayMs, () => {
      if (target.isUp && target.life === life) this.#deliver(target, "packet", run);
    });
  }

  #dial(from: SimulatedNode, command: CommandOf<"dial">): void {
    this.work.dials++;
    const { stream, to, message, timeoutMs } = command;
    this.streams++;
    const target = this.#at(to);
    const { life } = from;
    let isOver = false;
    const back = (event: RingEvent, ms: number): void => {
      this.at(this.nowMs + ms, () => {
        if (isOver || from.life !== life || !from.isUp) return;
        isOver = true;
        this.#deliver(from, "packet", () => this.step(from, event));
      });
    };
    back({ kind: "stream-failed", stream, error: "timeout" }, timeoutMs);
    if (target === undefined || !this.#connects(from, target)) return;
    this.#arrive(target, this.network.streamDelay(), () => {
      const event = { kind: "stream-message", stream, message } as const;
      for (const answer of this.#commandsFor(target, event)) {
        if (answer.kind !== "answer") this.#carryOut(target, answer);
        else if (answer.message !== undefined && this.#connects(from, target)) {
          const delayMs = this.network.streamDelay();
          back({ kind: "stream-answer", stream, message: answer.message }, delayMs);
        }
      }
    });
  }

  #deliver(node: SimulatedNode, kind: "timer" | "packet", run: () => void): void {
    if (!node.isUp) return;
    if (this.nowMs >= node.pausedUntilMs) run();
    else if (kind === "timer" || node.held.length < maxHeldPackets) node.held.push({ kind, run });
  }

  #resume(node: SimulatedNode): void {
    if (this.nowMs < node.pausedUntilMs || !node.isUp) return;
    const { held } = node;
    node.held = [];
    this.note(`${node.name} goes on`);
    this.observer?.onRunning(node);
    for (const kind of ["timer", "packet"] as const) {
      for (const pending of held) if (pending.kind === kind && node.isUp) pending.run();
    }
  }

  /** A connection needs both directions. */
  #connects({ index: one }: SimulatedNode, { index: other }: SimulatedNode): boolean {
    return this.#passes(one, other) && this.#passes(other, one);
  }

  #passes(from: number, to: number): boolean {
    return this.network.passes(from, to) && this.machines.sends(from) && this.machines.receives(to);
  }

  #begin(node: SimulatedNode): void {
    node.begin(this.#makeRing(node.index, node.address, node.wallOffsetMs));
    const fields = new Map(this.#absenceOf(node.index) && [[waitField, ""]]);
    if (fields.size > 0 || this.#hasShort(node.index)) this.step(node, { kind: "meta", fields });
  }

  #absenceOf(index: number): AbsenceTimes | undefined {
    const { absence, metallbFrom = Infinity } = this.#options;
    return index < metallbFrom ? absence : undefined;
  }

  #makeRing(index: number, address: number, wallOffsetMs: number): Ring {
    const RingClass = this.#options.ring ?? Ring;
    return new RingClass({
      name: `node${index}`,
      addr: addressOf(address),
      port: gossipPort,
      timings: this.#timings,
      isEncrypted: true,
      random: this.#random,
      heartbeatMs: this.#heartbeatMsOf(index),
      shortSecret: this.#hasShort(index)
        ? Uint8Array.from({ length: shortSecretBytes }, () => this.#random() * 256)
        : undefined,
      absence: this.#absenceOf(index),
      findsDeadNodes: this.#options.findsDeadNodes ?? false,
      firstSeq: (earliestSeq + Math.floor((this.nowMs + wallOffsetMs) / 50)) >>> 0,
    });
  }
}
