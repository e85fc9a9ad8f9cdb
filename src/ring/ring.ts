/**
 * The ring of speakers as a state machine: gossip with all members, and the fast failure detector among metallb-ts
 * speakers. It tells the election which members are alive.
 */

import {
  Gossip,
  type GossipCommand,
  type GossipEvent,
  type GossipOptions,
  isUsable,
  type Member,
  broadcastMs,
  socketAddressOf,
} from "../memberlist/index.ts";
import { decodeDetectorMessage } from "./detector-messages.ts";
import { ClaimGossip, type ClaimCommand, type ClaimChanges } from "./claim-gossip.ts";
import type { ClaimedAddressUse } from "./claims.ts";
import { type DeadNodeCommand, DeadNodes } from "./dead-nodes.ts";
import { Detector, type DetectorCommand, type DetectorNews } from "./detector.ts";
import {
  encodeSpeakerMeta,
  type SpeakerMeta,
  type MetaFields,
  decodeSpeakerMeta,
} from "./speaker-meta.ts";
import type { NodeAnswer, ResolveCommand } from "./detector-tools.ts";
import type { WatchedMember } from "./watched-members.ts";

export interface RingOptions extends Omit<GossipOptions, "meta" | "extendSuspicion"> {
  /** The time between two heartbeats; 0 switches the fast detector off. */
  readonly heartbeatMs: number;
  /**
   * The first sequence number of heartbeats and inquiries, from 0 to 2^32 - 1. It must be above all numbers of earlier
   * processes of this speaker, so that recorded packets do not count as new ones.
   */
  readonly firstSeq: number;
  /** Whether speakers find out together if a node died with its speaker. Default: false. */
  readonly findsDeadNodes?: boolean;
}

export type RingEvent =
  | GossipEvent
  /** The addresses of all speaker pods. */
  | { readonly kind: "addresses"; readonly addresses: ReadonlySet<string> }
  /** The interface with the address of this speaker can send again. */
  | { readonly kind: "link-returned" }
  /** The metadata that other speakers need about this one. The event may come before the start. */
  | { readonly kind: "meta"; readonly fields: MetaFields }
  | { readonly kind: "use"; readonly use: ClaimedAddressUse }
  /** Another part of the speaker has a user message for a member. */
  | { readonly kind: "send-message"; readonly member: string; readonly payload: Uint8Array }
  /** The answer to the command `check-node`. */
  | ({ readonly kind: "node-checked"; readonly node: string } & NodeAnswer)
  /** The command `node-dead` was carried out. */
  | { readonly kind: "node-marked"; readonly node: string };

export type RingCommand =
  | Exclude<
      GossipCommand,
      { kind: "user" | "user-state" | "ack-time" | "suspected" | "ping-answered" | "member" }
    >
  /** `silentMs`: the time since its last heartbeat; undefined if this speaker does not watch it. */
  | (Extract<GossipCommand, { kind: "member" }> & { readonly silentMs: number | undefined })
  | ResolveCommand
  /** A user message that is not about the ring. */
  | { readonly kind: "message"; readonly payload: Uint8Array }
  | { readonly kind: "detector-news"; readonly news: DetectorNews }
  | Exclude<DeadNodeCommand, GossipCommand>
  | ({ readonly kind: "claims" } & ClaimChanges);

type MemberSign = Extract<GossipCommand, { kind: "suspected" | "ping-answered" }>;
type InnerCommand = DetectorCommand | ClaimCommand | DeadNodeCommand;

/**
 * Two missing heartbeats and the delays of a busy machine stay below half a second. A shorter interval would wake
 * sender and receiver more often.
 */
export const defaultHeartbeatMs = 200;

export class Ring {
  readonly gossip: Gossip;
  readonly #detector: Detector | undefined;
  readonly #claimGossip: ClaimGossip;
  readonly #deadNodes: DeadNodes | undefined;
  readonly #dueMs = new Map<string, number>();
  readonly #heartbeatMs: number;

  constructor(options: RingOptions) {
    const { heartbeatMs } = options;
    this.#heartbeatMs = heartbeatMs;
    this.gossip = new Gossip({
      ...options,
      meta: encodeSpeakerMeta(heartbeatMs),
      extendSuspicion: (name, nowMs) => this.#detector?.extendSuspicion(name, nowMs),
      userState: () => this.#claimGossip.state(),
    });
    const { gossip } = this;
    this.#claimGossip = new ClaimGossip({
      name: options.name,
      random: options.random,
      members: () => gossip.members,
      user: gossip.sendUser.bind(gossip),
    });
    const tools = {
      name: options.name,
      firstSeq: options.firstSeq,
      checksNodes: options.findsDeadNodes === true,
      members: () => gossip.members,
      user: gossip.sendUser.bind(gossip),
      ping: gossip.ping.bind(gossip),
      declareDead: gossip.declareDead.bind(gossip),
      refute: gossip.refute.bind(gossip),
      exchange: gossip.exchange.bind(gossip),
      claimsChecksum: () => this.#claimGossip.checksum,
      broadcastMs: () => broadcastMs(options.timings, gossip.members.size),
    };
    this.#detector = heartbeatMs > 0 ? new Detector(tools, heartbeatMs) : undefined;
    this.#deadNodes = options.findsDeadNodes === true ? new DeadNodes(tools) : undefined;
  }

  /**
   * The names of the members that may announce: those that are alive or suspect, including this speaker (ML-103,
   * L2-33).
   */
  *alive(): IterableIterator<string> {
    for (const member of this.gossip.members.values()) {
      if (isUsable(member)) yield member.name;
    }
  }

  /** The living MetalLB speakers. They know nothing of claims. */
  *metallbSpeakers(): IterableIterator<string> {
    for (const member of this.gossip.members.values()) {
      const isMetallbTs =
        member.name === this.gossip.self?.name || decodeSpeakerMeta(member.meta) !== undefined;
      if (isUsable(member) && !isMetallbTs) yield member.name;
    }
  }

  /** Whether the member may announce. */
  isAlive(name: string): boolean {
    const member = this.gossip.members.get(name);
    return member !== undefined && isUsable(member);
  }

  /** Undefined for a MetalLB speaker, and for an unknown name. */
  speakerMeta(name: string): SpeakerMeta | undefined {
    const member = this.gossip.members.get(name);
    return member && decodeSpeakerMeta(member.meta);
  }

  /** The number of addresses whose owner is decided by claims. */
  get claimedAddresses(): number {
    return this.#claimGossip.size;
  }

  get watchers(): readonly string[] {
    return this.#detector?.watchers ?? [];
  }

  watched(): readonly WatchedMember[] {
    return this.#detector?.watched() ?? [];
  }

  /** The usual time that the member takes to answer a ping; undefined before the first answer. */
  ackMs(name: string): number | undefined {
    return this.#detector?.ackMs(name);
  }

  step(event: RingEvent, nowMs: number): RingCommand[] {
    if (event.kind === "packet") this.#claimGossip.heard(nowMs);
    const paused = this.#detector?.detectPause(nowMs) ?? [];
    if (paused.length > 0) this.gossip.onPause();
    const commands = this.#process([...paused, ...this.#take(event, nowMs)], nowMs);
    for (const command of commands) {
      if (command.kind === "set-timer") this.#dueMs.set(command.name, nowMs + command.ms);
      if (command.kind === "cancel-timer") this.#dueMs.delete(command.name);
    }
    return commands;
  }

  #take(event: RingEvent, nowMs: number): InnerCommand[] {
    switch (event.kind) {
      case "addresses":
        this.#setAddresses(event.addresses);
        return [];
      case "meta":
        return this.gossip.setMeta(encodeSpeakerMeta(this.#heartbeatMs, event.fields), nowMs);
      case "use":
        return this.#claimGossip.use(event.use, nowMs);
      case "node-checked":
        return this.#onNodeAnswer(event.node, event, nowMs);
      case "node-marked":
        return this.#withDeadNodes((nodes) => nodes.marked(event.node));
      case "send-message":
        return this.#sendMessage(event.member, event.payload);
      case "link-returned":
        return this.#withDetector((detector) => detector.linkReturned(nowMs));
      case "timer":
        return this.#onTimer(event.name, nowMs) ?? this.gossip.step(event, nowMs);
      case "start":
        return [
          ...this.gossip.step(event, nowMs),
          ...this.#withDetector((detector) => detector.start(nowMs)),
        ];
      case "leave":
        return [
          ...this.#claimGossip.leave(),
          ...this.#withDetector((detector) => detector.stop()),
          ...this.gossip.step(event, nowMs),
        ];
      default:
        return this.gossip.step(event, nowMs);
    }
  }

  #withDetector(act: (detector: Detector) => DetectorCommand[]): DetectorCommand[] {
    return this.#detector === undefined ? [] : act(this.#detector);
  }

  #withDeadNodes(act: (nodes: DeadNodes) => DeadNodeCommand[]): DeadNodeCommand[] {
    return this.#deadNodes === undefined ? [] : act(this.#deadNodes);
  }

  /** The answer about a member that is alive belongs to an inquiry. */
  #onNodeAnswer(node: string, answer: NodeAnswer, nowMs: number): DeadNodeCommand[] {
    this.#detector?.onNodeAnswer(node, answer);
    if (this.isAlive(node)) return [];
    return this.#withDeadNodes((nodes) => nodes.checked(node, answer.isSilent, nowMs));
  }

  #sendMessage(name: string, payload: Uint8Array): GossipCommand[] {
    const member = this.gossip.members.get(name);
    return member === undefined ? [] : [this.gossip.sendUser(socketAddressOf(member), payload)];
  }

  #setAddresses(addresses: ReadonlySet<string>): void {
    this.#claimGossip.setPods(addresses.size);
    this.#deadNodes?.setPods(addresses.size);
    this.#detector?.setAddresses(addresses);
  }

  /** Undefined if the timer belongs to gossip. */
  #onTimer(name: string, nowMs: number): InnerCommand[] | undefined {
    const lateMs = nowMs - (this.#dueMs.get(name) ?? nowMs);
    this.#dueMs.delete(name);
    return (
      this.#claimGossip.onTimer(name, nowMs) ??
      this.#deadNodes?.onTimer(name, nowMs) ??
      this.#detector?.onTimer(name, lateMs, nowMs)
    );
  }

  /** Passes the results of gossip to the detector and to the claims. Their commands may be such results again. */
  #process(commands: readonly InnerCommand[], nowMs: number): RingCommand[] {
    return commands.flatMap((command): RingCommand[] => {
      switch (command.kind) {
        case "user":
          return this.#onUser(command, nowMs);
        case "user-state":
          return this.#process(this.#claimGossip.onState(command.bytes, nowMs), nowMs);
        case "ack-time":
          this.#detector?.onAckTime(command.name, command.ms);
          return [];
        case "suspected":
        case "ping-answered":
          return this.#onMemberSign(command, nowMs);
        case "member":
          return [
            { ...command, silentMs: this.#detector?.silentForMs(command.member.name, nowMs) },
            ...this.#onMember(command.change, command.member, nowMs),
          ];
        default:
          return [command];
      }
    });
  }

  #onMemberSign({ kind, name }: MemberSign, nowMs: number): RingCommand[] {
    const commands =
      kind === "ping-answered"
        ? this.#detector?.onPingAnswered(name, nowMs)
        : this.#detector?.onSuspected(name, nowMs);
    return this.#process(commands ?? [], nowMs);
  }

  #onUser(
    { payload, from }: Extract<GossipCommand, { kind: "user" }>,
    nowMs: number,
  ): RingCommand[] {
    const claimed = this.#claimGossip.onMessage(payload, nowMs);
    if (claimed !== undefined) return this.#process(claimed, nowMs);
    const message = decodeDetectorMessage(payload);
    if (message?.kind === "node-silent" || message?.kind === "node-marked") {
      return this.#process(this.#deadNodes?.onMessage(message, nowMs) ?? [], nowMs);
    }
    if (message === undefined) return [{ kind: "message", payload }];
    if (this.#detector === undefined) return [];
    return this.#process(this.#detector.onMessage(message, from, nowMs), nowMs);
  }

  #onMember(change: "join" | "leave" | "update", member: Member, nowMs: number): RingCommand[] {
    if (change === "join") this.#claimGossip.joined(nowMs);
    const commands = this.#detector?.onMember(change, member, nowMs) ?? [];
    const checks = this.#deadNodes?.onMember(change, member) ?? [];
    return this.#process([...commands, ...checks], nowMs);
  }
}
