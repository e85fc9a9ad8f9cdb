/**
 * The ring of one speaker among members that exist only in a test. The test decides what they send and when time
 * passes, and reads what the speaker does: one line for each packet or event. Unless wanted, memberlist's own timers
 * are too slow to interfere.
 */

import {
  lanTimings,
  type PacketMessage,
  type SocketAddress,
} from "../../src/protocols/memberlist/index.ts";
import { ourVersions } from "../../src/protocols/memberlist/member.ts";
import {
  type DetectorMessage,
  decodeDetectorMessage,
  encodeDetectorMessage,
} from "../../src/protocols/ring/detector/detector-messages.ts";
import {
  defaultHeartbeatMs,
  encodeSpeakerMeta,
  type NodeAnswer,
  Ring,
  type RingCommand,
} from "../../src/protocols/ring/index.ts";
import { seededRandom } from "../simulation/seeded-random.ts";
import { watchersOf } from "../../src/protocols/ring/watchers.ts";

type Send = Extract<RingCommand, { kind: "send" }>;

const slowMs = 1e9;
const selfIndex = 250;

export interface ScriptedRingOptions {
  /** Metallb-ts speakers beside the speaker under test, which is called "self". */
  readonly others: readonly string[];
  /** MetalLB speakers. */
  readonly metallb?: readonly string[];
  readonly firstSeq?: number;
  readonly findsDeadNodes?: boolean;
  /** If set, memberlist probes as often as in a cluster, and these members answer all pings at once. */
  readonly answering?: readonly string[];
}

export class ScriptedRing {
  readonly ring: Ring;
  nowMs = 1000;
  /** The members that answer all pings. */
  answering: readonly string[];
  /** The packets and events of the speaker, in order. */
  lines: string[] = [];
  readonly #names: readonly string[];
  /** Members whose ping is to be answered after the current step. */
  #pinged: string[] = [];
  readonly #timers = new Map<string, number>();
  readonly #seqs = new Map<string, number>();
  /** The sequence numbers of the pings to each member, newest last. */
  readonly #pings = new Map<string, number[]>();
  /** Connections that are open. */
  #dials: string[] = [];
  readonly #sentSeqs = new Set<number>();
  readonly #ids = new Map<string, number>();

  constructor({ others, metallb = [], firstSeq = 0, answering, ...more }: ScriptedRingOptions) {
    this.#names = [...others, ...metallb];
    this.answering = answering ?? [];
    const probeIntervalMs = answering === undefined ? slowMs : lanTimings.probeIntervalMs;
    this.ring = new Ring({
      name: "self",
      addr: Uint8Array.of(10, 0, 0, selfIndex),
      port: 7946,
      timings: { ...lanTimings, probeIntervalMs, pushPullIntervalMs: slowMs },
      isEncrypted: false,
      random: seededRandom(1),
      heartbeatMs: defaultHeartbeatMs,
      firstSeq,
      ...more,
    });
    this.#step({ kind: "start" });
    for (const name of others) this.alive(name);
    for (const name of metallb) this.alive(name, { meta: new Uint8Array() });
    this.pass(10 * defaultHeartbeatMs);
    this.lines = [];
  }

  addressOf(name: string): SocketAddress {
    const index = name === "self" ? selfIndex : this.#names.indexOf(name) + 1;
    return { address: `10.0.0.${index}`, port: 7946 };
  }

  /** Sends the speaker an "alive" message about the member. */
  alive(name: string, more: Partial<Extract<PacketMessage, { kind: "alive" }>> = {}): void {
    const addr = Uint8Array.from(this.addressOf(name).address.split(".").map(Number));
    const meta = encodeSpeakerMeta(defaultHeartbeatMs);
    const message = {
      kind: "alive",
      node: name,
      addr,
      port: 7946,
      meta,
      vsn: ourVersions,
    } as const;
    this.packet(name, { ...message, incarnation: 1, ...more });
  }

  packet(name: string, message: PacketMessage, from = this.addressOf(name)): void {
    this.#step({ kind: "packet", from, messages: [message] });
  }

  hear(message: DetectorMessage, from = this.addressOf(message.name)): void {
    this.packet(message.name, { kind: "user", payload: encodeDetectorMessage(message) }, from);
  }

  /** Sends the next heartbeat of each member, with changes if given. */
  heartbeat(
    names: readonly string[],
    more: Partial<Extract<DetectorMessage, { kind: "heartbeat" }>> = {},
  ): void {
    for (const name of names) {
      const seq = more.seq ?? (this.#seqs.get(name) ?? 0) + 1;
      if (more.seq === undefined) this.#seqs.set(name, seq);
      const { membersChecksum } = this;
      this.hear({
        kind: "heartbeat",
        name,
        membersChecksum,
        isLast: false,
        isReconnect: false,
        ...more,
        seq,
      });
    }
  }

  /** Answers the last request that `name` got about `about`. */
  answer(name: string, about: string, isReachable: boolean): void {
    const id = this.#ids.get(`${name} ${about}`) ?? -1;
    this.hear({ kind: "answer", name, id, about, isReachable });
  }

  /** The number of the last request that `name` got about `about`. */
  idOf(name: string, about: string): number {
    return this.#ids.get(`${name} ${about}`) ?? -1;
  }

  /** The sequence number of the last ping to `name`, or of an earlier one. */
  seqNoOf(name: string, before = 0): number {
    return this.#pings.get(name)?.at(-1 - before) ?? -1;
  }

  ack(name: string, before = 0): void {
    this.packet(name, { kind: "ack", seqNo: this.seqNoOf(name, before) });
  }

  /** As the speaker sends it with its heartbeats. */
  membersChecksum = 0;

  /** Lets time pass, and fires timers when they are due. */
  pass(ms: number): void {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const due = [...this.#timers].filter(([, dueMs]) => dueMs <= untilMs);
      const next = due.toSorted((a, b) => a[1] - b[1])[0];
      if (next === undefined) break;
      this.nowMs = Math.max(this.nowMs, next[1]);
      this.#run(next[0]);
    }
    this.nowMs = untilMs;
  }

  /** Lets time pass while these members send heartbeats. */
  live(ms: number, ...names: string[]): void {
    for (let left = ms; left > 0; left -= defaultHeartbeatMs) {
      this.heartbeat(names);
      this.pass(Math.min(left, defaultHeartbeatMs));
    }
  }

  /** Pauses the speaker. `pass(0)` fires the overdue timers afterwards. */
  stop(ms: number): void {
    this.nowMs += ms;
  }

  /** Sends the speaker a table in which the member is dead. That makes the member suspect (ML-73). */
  reportDead(name: string, incarnation = 1): void {
    const addr = Uint8Array.from(this.addressOf(name).address.split(".").map(Number));
    const member = { name, addr, port: 7946, meta: new Uint8Array(), incarnation };
    const nodes = [{ ...member, state: 2, vsn: ourVersions }];
    const message = {
      kind: "push-pull",
      isJoin: false,
      nodes,
      userState: new Uint8Array(),
    } as const;
    this.#step({ kind: "stream-message", stream: "in", message });
  }

  /** Fails all open connections. */
  endDials(): void {
    const dials = this.#dials;
    this.#dials = [];
    for (const stream of dials) this.#step({ kind: "stream-failed", stream, error: "no answer" });
  }

  /** The different sequence numbers of all heartbeats that were sent. */
  sentSeqs(): number[] {
    return [...this.#sentSeqs];
  }

  nodeChecked(node: string, answer: NodeAnswer): void {
    this.#step({ kind: "node-checked", node, ...answer });
  }

  linkReturned(): void {
    this.#step({ kind: "link-returned" });
  }

  leave(): void {
    this.#step({ kind: "leave" });
  }

  podsAt(...names: string[]): void {
    const addresses = new Set(names.map((name) => this.addressOf(name).address));
    this.#step({ kind: "addresses", addresses });
  }

  /** The lines since the last call that begin with one of these texts. */
  take(...beginnings: string[]): string[] {
    const { lines } = this;
    this.lines = [];
    return lines.filter((line) => beginnings.some((beginning) => line.startsWith(beginning)));
  }

  #run(timer: string): void {
    this.#timers.delete(timer);
    this.#step({ kind: "timer", name: timer });
  }

  #step(event: Parameters<Ring["step"]>[0]): void {
    for (const command of this.ring.step(event, this.nowMs)) this.#carryOut(command);
    const pinged = this.#pinged;
    this.#pinged = [];
    for (const name of pinged) this.ack(name);
  }

  #carryOut(command: RingCommand): void {
    switch (command.kind) {
      case "set-timer":
        this.#timers.set(command.name, this.nowMs + command.ms);
        return;
      case "cancel-timer":
        this.#timers.delete(command.name);
        return;
      case "send":
        return this.#sent(command);
      case "dial":
        this.#dials.push(command.stream);
        this.lines.push(`exchange>${this.#nameOf(command.to)}`);
        return;
      case "member":
        this.lines.push(`${command.change} ${command.member.name} ${command.member.state}`);
        return;
      case "resolve":
        this.lines.push(`resolve ${this.#nameOf({ address: command.address, port: 0 })}`);
        return;
      case "check-node":
        this.lines.push(`check ${command.node}`);
        return;
      case "detector-news":
        this.lines.push(newsLine(command.news));
        return;
      default:
        return;
    }
  }

  #sent({ to, messages }: Send): void {
    const target = this.#nameOf(to);
    for (const { message } of messages) {
      this.lines.push(`${this.#packetLine(message, target)}>${target}`);
    }
  }

  #packetLine(message: PacketMessage, target: string): string {
    switch (message.kind) {
      case "user":
        return this.#messageLine(decodeDetectorMessage(message.payload)!, target);
      case "ping":
      case "indirect-ping":
        if (message.node === target && this.answering.includes(target)) this.#pinged.push(target);
        this.#pings.set(message.node, [...(this.#pings.get(message.node) ?? []), message.seqNo]);
        return `ping ${message.node}`;
      case "alive":
        return `alive ${message.node} #${message.incarnation}`;
      case "suspect":
      case "dead":
        return `${message.kind} ${message.node}`;
      default:
        return message.kind;
    }
  }

  #messageLine(message: DetectorMessage, target: string): string {
    switch (message.kind) {
      case "heartbeat":
        this.membersChecksum = message.membersChecksum;
        this.#sentSeqs.add(message.seq);
        if (message.isReconnect) return "reconnect";
        return message.isLast ? "last" : "heartbeat";
      case "request":
        this.#ids.set(`${target} ${message.about}`, message.id);
        return `request ${message.about}`;
      case "answer":
        return `answer ${message.about} ${message.isReachable ? "reachable" : "unreachable"} #${message.id}`;
      case "missed":
        return message.kind;
      case "node-silent":
      case "node-marked":
      case "node-gone":
        return `${message.kind} ${message.about}`;
      default:
        return `counted-dead #${message.incarnation}`;
    }
  }

  #nameOf({ address }: SocketAddress): string {
    const known = this.#names.find((name) => this.addressOf(name).address === address);
    return known ?? address;
  }
}

function newsLine(news: Extract<RingCommand, { kind: "detector-news" }>["news"]): string {
  switch (news.kind) {
    case "decided":
      return `decided ${news.about} ${news.result} [${[...news.unreachableFrom].sort().join(" ")}]`;
    case "cleared":
      return `cleared ${news.about}`;
    case "paused":
      return `paused ${Math.round(news.ms)}`;
    case "widened":
      return `widened ${news.name}`;
    default:
      return `returned ${news.name}`;
  }
}

/** A name for a member that "self" watches, if the ring has these others. */
export function nameWatchedBySelf(others: readonly string[]): string {
  for (let number = 0; ; number++) {
    const name = `x${number}`;
    if (watchersOf(name, [...others, "self"]).includes("self")) return name;
  }
}

/** A name for a member that "self" does not watch. */
export function nameWatchedByOthers(others: readonly string[]): string {
  for (let number = 0; ; number++) {
    const name = `y${number}`;
    if (!watchersOf(name, [...others, "self"]).includes("self")) return name;
  }
}
