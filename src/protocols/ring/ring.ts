/**
 * The ring of speakers as a state machine: gossip with all members, and the fast failure detector among metallb-ts
 * speakers. It tells the election which members are alive.
 */

import {
  Gossip,
  type GossipCommand,
  isUsable,
  type Member,
  broadcastMs,
  type SocketAddress,
  socketAddressOf,
} from "../memberlist/index.ts";
import { type SharedAbsence, splitAbsences, withAbsences } from "./absence-state.ts";
import type { AbsenceTimes } from "./absences.ts";
import {
  decodeDetectorMessage,
  type DetectorMessage,
  type NodeMessage,
} from "./detector/detector-messages.ts";
import type { ShortHeartbeat } from "./detector/short-heartbeats.ts";
import { exchangesOneOf, Rest } from "./rest.ts";
import type { RingCommand, RingEvent, RingOptions } from "./ring-messages.ts";
import { Presence, type PresenceCommand } from "./presence.ts";
import { ClaimGossip, type ClaimCommand } from "./claim-gossip.ts";
import { type DeadNodeCommand, DeadNodes } from "./dead-nodes.ts";
import { Detector, type DetectorCommand, heartbeatTimer } from "./detector/detector.ts";
import { encodeSpeakerMeta, type SpeakerMeta, decodeSpeakerMeta } from "./speaker-meta.ts";
import type { DetectorTools, NodeAnswer } from "./detector/detector-tools.ts";
import type { WatchedMember } from "./detector/watched-members.ts";

type MemberSign = Extract<GossipCommand, { kind: "suspected" | "ping-answered" }>;
type InnerCommand = DetectorCommand | ClaimCommand | DeadNodeCommand | PresenceCommand;

/** Without heartbeats a speaker hears the answers to its own probes. One of them may go to a dead member. */
const quietProbes = 2.5;

export class Ring {
  readonly gossip: Gossip;
  readonly #detector: Detector | undefined;
  readonly #claimGossip: ClaimGossip;
  #deadNodes: DeadNodes | undefined;
  /** Does what the option `findsDeadNodes` does. To be called before the first event. */
  readonly findDeadNodes: (stallMs: number) => void;
  readonly #presence: Presence | undefined;
  /** The members that the detector has pinged in this step. Their nodes are asked too. */
  readonly #pinged = new Set<string>();
  readonly #dueMs = new Map<string, number>();
  readonly #heartbeatMs: number;
  /** The time of the current step. */
  #nowMs = 0;
  readonly #rest: Rest;

  constructor(options: RingOptions) {
    const { heartbeatMs } = options;
    this.#heartbeatMs = heartbeatMs;
    this.#rest = new Rest(options.absence?.failoverMs);
    this.gossip = new Gossip({
      ...options,
      meta: encodeSpeakerMeta(heartbeatMs),
      extendSuspicion: (name, nowMs) => this.#detector?.extendSuspicion(name, nowMs),
      isIsolated: (nowMs) => this.#presence?.isIsolated(nowMs) === true,
      isFresh: (name, nowMs) => this.#detector?.isFresh(name, nowMs) === true,
      comparesTables: () => this.#detector?.isWatching === true,
      skipsProbes: () => this.#skipsProbes,
      exchangesOneOf: () => (this.#skipsProbes ? exchangesOneOf(this.#claimGossip.size) : 1),
      userState: () => withAbsences(this.absent(this.#nowMs), this.#claimGossip.state()),
    });
    const { gossip } = this;
    this.#claimGossip = new ClaimGossip({
      ...options,
      members: () => gossip.members,
      user: gossip.sendUser.bind(gossip),
    });
    this.#presence = options.absence && this.#openPresence(options, options.absence);
    const tools = {
      name: options.name,
      firstSeq: options.firstSeq,
      shortSecret: options.shortSecret,
      isResting: (nowMs: number) => this.#rest.isResting(nowMs),
      checksNodes: false,
      failoverMs: options.failoverMs,
      members: () => gossip.members,
      user: gossip.sendUser.bind(gossip),
      ping: gossip.ping.bind(gossip),
      declareDead: gossip.declareDead.bind(gossip),
      refute: gossip.refute.bind(gossip),
      exchange: gossip.exchange.bind(gossip),
      claimsChecksum: () => this.#claimGossip.checksum,
      broadcastMs: () => broadcastMs(options.timings, gossip.members.size),
      ...(options.absence && this.#presence && this.#nodeTools(this.#presence, options.absence)),
    };
    this.#detector = heartbeatMs > 0 ? new Detector(tools, heartbeatMs) : undefined;
    this.findDeadNodes = (stallMs) => {
      tools.checksNodes = true;
      this.#deadNodes = new DeadNodes(tools, { stallMs, failoverMs: tools.failoverMs ?? 0 });
      this.#claimGossip.stallMs = stallMs;
    };
    if (options.findsDeadNodes === true) this.findDeadNodes(0);
  }

  #openPresence({ name, timings }: RingOptions, times: AbsenceTimes): Presence {
    const quietMs = (): number =>
      this.#detector?.isWatching === true
        ? this.#detector.quietMs
        : quietProbes * timings.probeIntervalMs;
    return new Presence({ ...times, name, gossip: this.gossip, quietMs });
  }

  /** What the detector does and knows if nodes are asked. */
  #nodeTools(presence: Presence, { failoverMs, graceMs }: AbsenceTimes): Partial<DetectorTools> {
    const { gossip } = this;
    const { absences } = presence;
    return {
      failoverMs,
      isDeaf: (nowMs) => presence.isDeaf(nowMs),
      isNodeDoubted: (name, nowMs) => !absences.nodeAnswers(name, nowMs),
      isDeathHarmful: (name, nowMs) => {
        const member = graceMs > 0 ? gossip.members.get(name) : undefined;
        return member !== undefined && absences.isUnprotected(member, nowMs);
      },
      ping: (name, helpers, nowMs) => {
        this.#pinged.add(name);
        return gossip.ping(name, helpers, nowMs);
      },
      declareDead: (name, nowMs) => [
        ...absences.beforeDeath(name, nowMs),
        ...gossip.declareDead(name, nowMs),
      ],
    };
  }

  /** The nodes that count in elections: those of `alive`, and those whose speaker is absent (L2-230). */
  *electable(): IterableIterator<string> {
    yield* this.alive();
    yield* this.#presence?.absences.names() ?? [];
  }

  /** The absent speakers whose nodes are known to answer. */
  absent(nowMs: number): readonly SharedAbsence[] {
    return this.#presence?.absences.serving(nowMs) ?? [];
  }

  /** Whether this speaker hears no other one. */
  isIsolated(nowMs: number): boolean {
    return this.#presence?.isIsolated(nowMs) === true;
  }

  /** Whether the node of this speaker would keep its addresses without it. */
  get isAwaited(): boolean {
    const { self } = this.gossip;
    return self !== undefined && this.#presence?.absences.mayStay(self) === true;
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

  /** The MetalLB speakers among `electable`. They know nothing of claims. */
  *metallbSpeakers(): IterableIterator<string> {
    for (const name of this.electable()) {
      if (name !== this.gossip.self?.name && this.speakerMeta(name) === undefined) yield name;
    }
  }

  /** Whether the member may announce. */
  isAlive(name: string): boolean {
    const member = this.gossip.members.get(name);
    return member !== undefined && isUsable(member);
  }

  /** Undefined for a MetalLB speaker, and for an unknown name. */
  speakerMeta(name: string): SpeakerMeta | undefined {
    const member = this.gossip.members.get(name) ?? this.#presence?.absences.memberOf(name);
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

  /** As of the last step. */
  get isResting(): boolean {
    return this.#rest.isResting(this.#nowMs);
  }

  /** Heartbeats tell all that probes would. A speaker that gets none needs probes to know that it is connected. */
  get #skipsProbes(): boolean {
    return this.isResting && this.#detector?.isWatching === true;
  }

  /** Takes a short heartbeat. All that have arrived must be passed before each `step` and `beatAtRest`. */
  hearShort(words: Uint32Array, arrivedMs: number): void {
    this.#detector?.hearShort(words, arrivedMs);
  }

  /**
   * A cheap step for the timer `heartbeatTimer`. The result is to be sent, and the timer set for another interval.
   * Undefined: the timer needs `step`.
   */
  beatAtRest(nowMs: number): ShortHeartbeat | undefined {
    if (!this.#rest.isResting(nowMs) || this.#rest.isRoundDue(nowMs)) return undefined;
    const heartbeat = this.#detector?.beatAtRest(this.#heardAsUsual, nowMs);
    if (heartbeat === undefined) return undefined;
    this.#nowMs = nowMs;
    this.#dueMs.set(heartbeatTimer, nowMs + this.#heartbeatMs);
    return heartbeat;
  }

  readonly #heardAsUsual = (arrivedMs: number): boolean => {
    this.#claimGossip.heard(arrivedMs);
    return this.#presence?.heardAsUsual(arrivedMs) ?? true;
  };

  step(event: RingEvent, nowMs: number): RingCommand[] {
    const idleMs = nowMs - this.#nowMs;
    this.#nowMs = nowMs;
    const paused = this.#detector?.detectPause(nowMs) ?? [];
    if (paused.length > 0) {
      this.gossip.onPause();
      this.#presence?.onPause(idleMs, nowMs);
    }
    const heard = this.#hear(event, nowMs);
    const commands = this.#process([...paused, ...heard, ...this.#take(event, nowMs)], nowMs);
    if (this.#pinged.size > 0) commands.push(...this.#askPingedNodes(nowMs));
    commands.push(...this.#reviewRest(event, nowMs));
    for (const command of commands) {
      if (command.kind === "set-timer") this.#dueMs.set(command.name, nowMs + command.ms);
      if (command.kind === "cancel-timer") this.#dueMs.delete(command.name);
    }
    return commands;
  }

  #hear(event: RingEvent, nowMs: number): InnerCommand[] {
    const onShort = (ms: number): InnerCommand[] => (this.#heardAsUsual(ms) ? [] : this.#heard(ms));
    const heard = this.#detector?.takeShort(onShort, nowMs) ?? [];
    if (event.kind === "packet") {
      this.#claimGossip.heard(nowMs);
      this.#rest.onPacket(event.messages, nowMs);
    }
    if (isOfMember(event)) heard.push(...this.#heard(nowMs));
    if (isAnswer(event)) heard.push(...this.#answered(nowMs));
    return heard;
  }

  /** Ends the rest if the step has changed anything, and resumes probes then and once in each round. */
  #reviewRest(event: RingEvent, nowMs: number): RingCommand[] {
    if (this.#detector?.isSteady !== true || isReturn(event)) this.#rest.disturb(nowMs);
    else this.#rest.onClaims(this.#claimGossip.checksum, nowMs);
    const isRound =
      event.kind === "timer" && event.name === heartbeatTimer && this.#rest.beginsRound(nowMs);
    return this.#skipsProbes && !isRound
      ? []
      : this.#process(this.gossip.resumeProbes(nowMs), nowMs);
  }

  #heard(nowMs: number): PresenceCommand[] {
    return this.#presence?.heard(nowMs) ?? [];
  }

  #answered(nowMs: number): PresenceCommand[] {
    return this.#presence?.absences.onNetworkAnswer(nowMs) ?? [];
  }

  #askPingedNodes(nowMs: number): RingCommand[] {
    const names = [...this.#pinged];
    this.#pinged.clear();
    const asked = names.flatMap((name) => this.#presence?.absences.inquire(name, nowMs) ?? []);
    return this.#process(asked, nowMs);
  }

  #take(event: RingEvent, nowMs: number): InnerCommand[] {
    if (!isOfNodes(event)) return this.#takeOfMembers(event, nowMs);
    const absences = this.#presence?.absences;
    if (absences === undefined) return [];
    switch (event.kind) {
      case "node-answered":
        return absences.onNodeAnswer(event.node, nowMs);
      case "network-answered":
        return absences.onNetworkAnswer(nowMs);
      case "node-ending":
        return absences.setEnding(event.node, event.isEnding, nowMs);
      default:
        return absences.handOver();
    }
  }

  #takeOfMembers(event: Exclude<RingEvent, NodeEvent>, nowMs: number): InnerCommand[] {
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
      this.#presence?.onTimer(name, nowMs) ??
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
          return this.#onState(command.bytes, nowMs);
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
          return [command, ...(this.#presence?.onNews(command, nowMs) ?? [])];
      }
    });
  }

  #onState(bytes: Uint8Array, nowMs: number): RingCommand[] {
    const { absences, rest } = splitAbsences(bytes);
    const adopted = this.#presence?.absences.adopt(absences, nowMs) ?? [];
    return this.#process([...this.#claimGossip.onState(rest, nowMs), ...adopted], nowMs);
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
    return this.#process(this.#onDetectorMessage(message, from, nowMs), nowMs);
  }

  #onDetectorMessage(
    message: Exclude<DetectorMessage, NodeMessage>,
    from: SocketAddress,
    nowMs: number,
  ): InnerCommand[] {
    this.#rest.onMessage(message, nowMs);
    // These come also to a speaker that can receive and cannot send. It is as isolated as one that hears nothing.
    const isForDead = message.kind === "heartbeat" && message.isReconnect;
    const heard = isForDead ? [] : this.#heard(nowMs);
    if (message.kind === "answer") heard.push(...this.#answered(nowMs));
    const commands =
      message.kind === "node-gone"
        ? this.#presence?.onGone(message.name, message.about, nowMs)
        : this.#detector?.onMessage(message, from, nowMs);
    return [...heard, ...(commands ?? [])];
  }

  #onMember(change: "join" | "leave" | "update", member: Member, nowMs: number): RingCommand[] {
    if (change === "join") this.#claimGossip.joined(nowMs);
    const commands = this.#detector?.onMember(change, member, nowMs) ?? [];
    const checks = this.#deadNodes?.onMember(change, member) ?? [];
    const elect = this.#presence?.onMember(change, member, nowMs) ?? [electAgain];
    return this.#process([...elect, ...commands, ...checks], nowMs);
  }
}

const electAgain: PresenceCommand = { kind: "elect", repeats: true };

const nodeEvents = ["node-answered", "network-answered", "node-ending", "hand-over"] as const;
type NodeEvent = Extract<RingEvent, { kind: (typeof nodeEvents)[number] }>;

function isOfNodes(event: RingEvent): event is NodeEvent {
  return nodeEvents.some((kind) => kind === event.kind);
}

/** Whether another speaker sent it. The messages of metallb-ts are judged when they are decoded. */
function isOfMember(event: RingEvent): boolean {
  if (event.kind === "packet") return event.messages.some(({ kind }) => kind !== "user");
  return event.kind === "stream-message" || event.kind === "stream-answer";
}

/** The watchers of this speaker may know nothing about it any more. */
function isReturn(event: RingEvent): boolean {
  if (event.kind !== "stream-message") return event.kind === "link-returned";
  return event.message.kind === "push-pull" && event.message.isJoin;
}

function isAnswer(event: RingEvent): boolean {
  if (event.kind === "packet") return event.messages.some(({ kind }) => kind === "ack");
  return event.kind === "stream-answer";
}
