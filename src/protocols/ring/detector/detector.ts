/**
 * The fast failure detector among metallb-ts speakers: heartbeats, a silence limit, and an inquiry. It works on top of
 * gossip, and announces a death by memberlist's own "dead" message, which MetalLB speakers believe as well (ML-142).
 */

import {
  type GossipCommand,
  isUsable,
  type Member,
  type SocketAddress,
  socketAddressOf,
  type SuspicionExtension,
} from "../../memberlist/index.ts";
import { isAmongFew } from "../watchers.ts";
import { AckTimes } from "./ack-times.ts";
import { ChecksumComparison } from "./checksum-comparison.ts";
import type { DetectorMessage } from "./detector-messages.ts";
import {
  type CheckNodeCommand,
  type DetectorTools,
  type NodeAnswer,
  type ResolveCommand,
  sendMessage,
  sendsHeartbeats,
} from "./detector-tools.ts";
import { HeartbeatExtensions } from "./heartbeat-extensions.ts";
import { minSilenceLimitMs } from "./heartbeat-record.ts";
import { HeartbeatSender } from "./heartbeat-sender.ts";
import { Inquiries, type InquiryOutcome } from "./inquiries.ts";
import { LastInquiries, lastInquiryMs } from "./last-inquiries.ts";
import { minHeartbeatMs } from "./failover-times.ts";
import { readsShortHeartbeats, type ShortHeartbeat } from "./short-heartbeats.ts";
import {
  type Proof,
  type ShortArrival,
  type SilenceLimitChange,
  type WatchedMember,
  WatchedMembers,
} from "./watched-members.ts";

/**
 * What the detector reports to its users. `metallb members` shows these objects as they are, and a metric counts them
 * by kind, so the names of kinds and fields are fixed.
 */
export type DetectorNews =
  | ({ readonly kind: "decided" } & InquiryOutcome)
  /** The inquiry ended early, because the member is alive. */
  | { readonly kind: "cleared"; readonly about: string }
  | ({ readonly kind: "widened" } & SilenceLimitChange)
  /** This speaker did not run for `ms`. It ignores the silence of all members in that time. */
  | { readonly kind: "paused"; readonly ms: number }
  /** A dead member is alive again. */
  | { readonly kind: "returned"; readonly name: string };

export type DetectorCommand =
  | GossipCommand
  | ResolveCommand
  | CheckNodeCommand
  | { readonly kind: "detector-news"; readonly news: DetectorNews };

/** All but those about nodes. */
export type WatchMessage = Exclude<DetectorMessage, { kind: `node-${string}` }>;
type Heartbeat = Extract<DetectorMessage, { kind: "heartbeat" }>;

export const heartbeatTimer = "heartbeat";
const silenceTimer = "silence";
/** A heartbeat that is due within this share of the interval is sent early, together with one that arrives. */
const alignableShare = 0.3;
/** A timer that fires later than this shows that this speaker did not run. */
const pauseMs = 100;
/** The minimum time between two "counted-dead" messages to the same member. */
const countedDeadIntervalMs = 100;
const maxNotifiedMembers = 4096;
/** A failed probe of memberlist shows a silence of this length, and no more. */
const failedProbeMs = 1000;

export class Detector {
  readonly #tools: DetectorTools;
  readonly #heartbeatMs: number;
  readonly #sender: HeartbeatSender;
  readonly #watched: WatchedMembers;
  readonly #ackTimes = new AckTimes();
  readonly #inquiries: Inquiries;
  /** When members last got the message that they count as dead. */
  readonly #notifiedMs = new Map<string, number>();
  readonly #lastInquiries = new LastInquiries();
  readonly #extensions = new HeartbeatExtensions();
  readonly #memberChecksums = new ChecksumComparison();
  readonly #claimChecksums = new ChecksumComparison();
  /** Infinite before the start and after the stop. */
  #nextHeartbeatMs = Number.POSITIVE_INFINITY;
  /** When this speaker last handled an event, which happens at least once in each heartbeat interval. */
  #lastRunMs = Number.POSITIVE_INFINITY;
  /** When the last pause was noticed. */
  #resumedMs = Number.NEGATIVE_INFINITY;
  #isSilenceTimed = false;
  /** They wait until it is known whether this speaker was paused. */
  #arrivals: ShortArrival[] = [];

  constructor(tools: DetectorTools, heartbeatMs: number) {
    this.#tools = tools;
    this.#heartbeatMs = heartbeatMs;
    this.#sender = new HeartbeatSender(tools);
    this.#watched = new WatchedMembers(tools);
    this.#inquiries = new Inquiries(tools, this.#watched, this.#ackTimes);
  }

  get watchers(): readonly string[] {
    return this.#sender.watchers;
  }

  watched(): WatchedMember[] {
    return [...this.#watched.members()];
  }

  silentForMs(name: string, nowMs: number): number | undefined {
    return this.#watched.silentForMs(name, nowMs);
  }

  /** Whether a heartbeat of the member came a moment ago, so that a report of its death is wrong or old (ML-182). */
  isFresh(name: string, nowMs: number): boolean {
    if (!this.#watched.isHeard(name, nowMs) || this.#extensions.areExhausted(name)) return false;
    const intervalMs = Math.max(this.#heartbeatMs, this.#watched.heartbeatMs(name));
    return (this.silentForMs(name, nowMs) ?? 0) < minSilenceLimitMs(intervalMs);
  }

  get quietMs(): number {
    return Math.max(minSilenceLimitMs(this.#heartbeatMs), this.#watched.quietMs());
  }

  /** Whether nothing is going on that needs full heartbeats. */
  get isSteady(): boolean {
    return this.#sender.isSteady && this.#inquiries.isIdle;
  }

  hearShort(words: Uint32Array, arrivedMs: number): void {
    const arrival = this.#watched.identify(words, arrivedMs);
    if (arrival !== undefined) this.#arrivals.push(arrival);
  }

  /** Those that waited during a pause count as arriving now, like all other packets. */
  takeShort<Command>(
    onHeard: (ms: number) => Command[],
    nowMs: number,
  ): (Command | DetectorCommand)[] {
    const earliestMs = this.#resumedMs;
    return this.#arrivals.splice(0).flatMap((arrival) => {
      const arrivedMs = Math.max(arrival.arrivedMs, earliestMs);
      const proof = this.#watched.onShort({ ...arrival, arrivedMs });
      return proof ? [...onHeard(arrivedMs), ...this.#onProof(arrival.name, proof, nowMs)] : [];
    });
  }

  /**
   * The heartbeat's timer at rest. Undefined if it needs a whole step: it is late, a member may fall silent before the
   * next one, or `isUsual` denies that an arrival changes nothing but times.
   */
  beatAtRest(isUsual: (arrivedMs: number) => boolean, nowMs: number): ShortHeartbeat | undefined {
    if (nowMs - this.#nextHeartbeatMs > pauseMs || !this.#sender.isSteady) return undefined;
    for (let arrival; (arrival = this.#arrivals[0]); this.#arrivals.shift()) {
      if (!isUsual(arrival.arrivedMs)) return undefined;
      this.#watched.onShort(arrival);
    }
    const nextMs = nowMs + this.#heartbeatMs;
    const expiryMs = this.#watched.nextExpiryMs();
    if (expiryMs !== undefined && expiryMs <= nextMs) return undefined;
    if (this.#tools.isDeaf?.(nowMs)) return undefined;
    this.#lastRunMs = nowMs;
    this.#nextHeartbeatMs = nextMs;
    return this.#sender.nextShort();
  }

  /** Whether heartbeats come to this speaker. */
  get isWatching(): boolean {
    return this.#watched.size > 0;
  }

  ackMs(name: string): number | undefined {
    return this.#ackTimes.meanMs(name);
  }

  start(nowMs: number): DetectorCommand[] {
    this.#lastRunMs = nowMs;
    this.#nextHeartbeatMs = nowMs + this.#heartbeatMs;
    return [{ kind: "set-timer", name: heartbeatTimer, ms: this.#heartbeatMs }];
  }

  stop(): DetectorCommand[] {
    this.#nextHeartbeatMs = Number.POSITIVE_INFINITY;
    const cancelled = [heartbeatTimer, silenceTimer].map(
      (name) => ({ kind: "cancel-timer", name }) as const,
    );
    return [...this.#sender.stop(), ...cancelled, ...this.#inquiries.endAll()];
  }

  /**
   * The link to the other members is back. A heartbeat now, instead of the next regular one, lets a member that counts
   * this speaker as dead say so at once.
   */
  linkReturned(nowMs: number): DetectorCommand[] {
    const isRunning = this.#nextHeartbeatMs < Number.POSITIVE_INFINITY;
    return isRunning ? [...this.#sender.linkReturned(), ...this.#sendHeartbeat(nowMs)] : [];
  }

  /** The addresses of all speaker pods. A dead member without a pod does not come back. */
  setAddresses(addresses: ReadonlySet<string>): void {
    this.#sender.deadMembers.keepAddresses(addresses);
  }

  onMember(change: "join" | "leave" | "update", member: Member, nowMs: number): DetectorCommand[] {
    this.#sender.membersChanged();
    if (member.name === this.#tools.name) return [];
    if (change === "leave") {
      this.#forget(member.name);
      this.#lastInquiries.forget(member.name);
      this.#extensions.reset(member.name);
      this.#ackTimes.forget(member.name);
      if (sendsHeartbeats(member)) {
        this.#watched.takeOverFrom(member.name, nowMs);
        if (member.state === "dead") {
          this.#sender.deadMembers.add(member.name, socketAddressOf(member), nowMs);
        }
      }
      return [...this.#inquiries.end(member.name), ...this.#timeSilence(nowMs)];
    }
    if (change === "update") this.#watched.onAddress(member.address, member.name, nowMs);
    // An answer to a ping from before its absence would count the absence as the time of an answer.
    if (change === "join") this.#ackTimes.forget(member.name);
    if (change !== "join" || !this.#sender.deadMembers.delete(member.name)) return [];
    // Two parts of a partitioned ring may meet here, and each may know members that the other one does not.
    const exchanges = isAmongFew(this.#tools.name, member.name, this.#tools.members().size);
    return [
      newsCommand({ kind: "returned", name: member.name }),
      ...(exchanges ? this.#tools.exchange(socketAddressOf(member)) : []),
    ];
  }

  onAckTime(name: string, ms: number): void {
    this.#ackTimes.add(name, ms);
    this.#extensions.reset(name);
  }

  /**
   * Memberlist's detector suspects the member, and gives it many seconds to refute. An inquiry decides sooner. It is
   * not needed if heartbeats arrive, as they say more than one failed ping.
   */
  onSuspected(name: string, nowMs: number): DetectorCommand[] {
    const member = this.#tools.members().get(name);
    if (member === undefined || !sendsHeartbeats(member) || this.#watched.isHeard(name, nowMs)) {
      return [];
    }
    return (this.#tools.failoverMs ?? 0) > failedProbeMs ? [] : this.#inquiries.begin(name, nowMs);
  }

  /**
   * The suspicion of memberlist's detector has ended without a refutation, which may have been lost on the network. A
   * member whose heartbeats arrive gets more time, a few times. For others a last inquiry decides.
   */
  extendSuspicion(name: string, nowMs: number): SuspicionExtension | undefined {
    const member = this.#tools.members().get(name);
    if (member === undefined || !sendsHeartbeats(member)) return undefined;
    const earlyMs = member.changedMs + (this.#tools.failoverMs ?? 0) - nowMs;
    if (earlyMs >= 1) return { commands: [], waitMs: earlyMs };
    if (this.#watched.isHeard(name, nowMs) && this.#extensions.grant(name)) return { commands: [] };
    const isAlive = this.#lastInquiries.end(name, nowMs);
    if (isAlive === true) return { commands: [] };
    if (isAlive === false) return undefined;
    this.#lastInquiries.begin(name, nowMs);
    // Gossip passes on only its own commands, and this inquiry ends in a death without the node's answer too.
    const commands = this.#inquiries
      .begin(name, nowMs)
      .filter((command) => command.kind !== "check-node");
    return { commands, waitMs: lastInquiryMs };
  }

  onNodeAnswer(name: string, answer: NodeAnswer): void {
    this.#inquiries.onNodeAnswer(name, answer);
  }

  onPingAnswered(name: string, nowMs: number): DetectorCommand[] {
    this.#extensions.reset(name);
    const answers = this.#inquiries.onPingAnswered(name, nowMs);
    this.#watched.onPingAnswered(name, nowMs);
    return [...answers, ...this.#onAlive(name, nowMs)];
  }

  onMessage(message: WatchMessage, from: SocketAddress, nowMs: number): DetectorCommand[] {
    const sender = this.#tools.members().get(message.name);
    if (message.name === this.#tools.name) return [];
    const notified = this.#notifyDead(message, sender, from, nowMs);
    switch (message.kind) {
      case "heartbeat":
        return [...notified, ...this.#onAnyHeartbeat(message, from, nowMs)];
      case "missed":
        return notified;
      case "request":
        return [...notified, ...this.#inquiries.onRequest(message, nowMs)];
      case "answer":
        if (!this.#inquiries.isAwaited(message)) return notified;
        return message.isReachable
          ? [...notified, ...this.#onAlive(message.about, nowMs)]
          : [...notified, ...this.#inquiries.onUnreachable(message.about, message.name, nowMs)];
      default:
        return [...notified, ...this.#tools.refute(message.incarnation, from, nowMs)];
    }
  }

  /**
   * Notices a pause of this speaker. It has to run before any other event is handled: packets that waited during the
   * pause may arrive before the late timers, and say nothing about the network.
   */
  detectPause(nowMs: number): DetectorCommand[] {
    const lateMs = nowMs - this.#nextHeartbeatMs;
    const commands = this.#wasPaused(lateMs, nowMs) ? this.#afterPause(lateMs, nowMs) : [];
    this.#lastRunMs = nowMs;
    return commands;
  }

  /** Undefined if the timer belongs to another part of the speaker. */
  onTimer(name: string, lateMs: number, nowMs: number): DetectorCommand[] | undefined {
    if (name !== heartbeatTimer && name !== silenceTimer) {
      const result = this.#inquiries.onTimer(name, nowMs);
      if (result === undefined) return undefined;
      if (this.#wasPaused(lateMs, nowMs)) return this.#afterPause(lateMs, nowMs);
      return [...result.commands, ...(result.outcome ? this.#decide(result.outcome, nowMs) : [])];
    }
    const paused = this.#wasPaused(lateMs, nowMs) ? this.#afterPause(lateMs, nowMs) : [];
    if (name === heartbeatTimer) return [...paused, ...this.#sendHeartbeat(nowMs)];
    return [...paused, ...this.#findSilent(nowMs)];
  }

  #sendHeartbeat(nowMs: number): DetectorCommand[] {
    this.#nextHeartbeatMs = nowMs + this.#heartbeatMs;
    return [
      { kind: "set-timer", name: heartbeatTimer, ms: this.#nextHeartbeatMs - nowMs },
      ...this.#sender.send(nowMs),
      ...this.#timeSilence(nowMs),
    ];
  }

  /**
   * The heartbeats of a speaker that hears nobody count only while its node answers: then its gossip port is closed, and
   * clients are served. Otherwise it receives nothing from them either (ML-183).
   */
  #onAnyHeartbeat(heartbeat: Heartbeat, from: SocketAddress, nowMs: number): DetectorCommand[] {
    const { name, isDeaf, isLast, isReconnect } = heartbeat;
    if (!isDeaf || isLast || isReconnect) return this.#onHeartbeat(heartbeat, from, nowMs);
    const isDoubted = this.#tools.isNodeDoubted?.(name, nowMs) === true;
    const ping = this.#tools.ping(name, [], nowMs);
    return isDoubted ? ping : [...ping, ...this.#onHeartbeat(heartbeat, from, nowMs)];
  }

  #onHeartbeat(heartbeat: Heartbeat, from: SocketAddress, nowMs: number): DetectorCommand[] {
    const { name, isLast, isReconnect } = heartbeat;
    if (isReconnect) return [];
    if (isLast) {
      if (!this.#watched.onLastHeartbeat(heartbeat, from, nowMs)) return [];
      this.#memberChecksums.forget(name);
      this.#claimChecksums.forget(name);
      return this.#inquiries.end(name);
    }
    const accepted = this.#watched.onHeartbeat(heartbeat, from, nowMs);
    if (accepted === undefined) return [];
    const { proof, limitChange } = accepted;
    if (proof === "none") {
      this.#inquiries.awaitSecondHeartbeat(name, nowMs + this.#watched.silenceLimitMs(name));
    }
    const news =
      limitChange === undefined ? [] : [newsCommand({ kind: "widened", ...limitChange })];
    return [
      ...news,
      ...this.#onProof(name, proof, nowMs),
      ...this.#alignHeartbeat(nowMs),
      ...this.#compareChecksums(heartbeat, nowMs),
    ];
  }

  #onProof(name: string, proof: Proof, nowMs: number): DetectorCommand[] {
    const answers = proof === "for-all" ? this.#inquiries.onAlive(name) : [];
    const isProof = proof !== "none" && !this.#extensions.areExhausted(name);
    return isProof ? [...answers, ...this.#clear(name, nowMs)] : [];
  }

  /**
   * Sends a heartbeat early if it is nearly due when another one arrives. So all heartbeats of the ring soon come
   * together, and wake each speaker once. Most of the interval always passes, so that other members cannot speed this
   * speaker up.
   */
  #alignHeartbeat(nowMs: number): DetectorCommand[] {
    const earlyMs = Math.min(
      alignableShare * this.#heartbeatMs,
      this.#heartbeatMs - minHeartbeatMs,
    );
    const isNearlyDue = this.#nextHeartbeatMs - nowMs <= earlyMs && !this.#tools.isResting?.(nowMs);
    return isNearlyDue ? this.#sendHeartbeat(nowMs) : this.#timeSilence(nowMs);
  }

  /** Checksums that differ for longer than a message needs to spread show that one of the two speakers missed it. */
  #compareChecksums(
    { name, membersChecksum, claimsChecksum = 0 }: Heartbeat,
    nowMs: number,
  ): DetectorCommand[] {
    const member = this.#tools.members().get(name);
    if (member === undefined || !isUsable(member)) return [];
    const delayMs = this.#tools.broadcastMs() + 2 * this.#heartbeatMs;
    const members = { own: this.#sender.membersChecksum, received: membersChecksum };
    const claims = { own: this.#tools.claimsChecksum(), received: claimsChecksum };
    const areDue = [
      this.#memberChecksums.isExchangeDue(name, members, { nowMs, delayMs }),
      this.#claimChecksums.isExchangeDue(name, claims, { nowMs, delayMs: 2 * this.#heartbeatMs }),
    ];
    return areDue.includes(true) ? this.#tools.exchange(socketAddressOf(member)) : [];
  }

  #forget(name: string): void {
    this.#watched.forget(name);
    this.#memberChecksums.forget(name);
    this.#claimChecksums.forget(name);
  }

  /** The member is alive. That ends an inquiry about it, and answers the requests of other members. */
  #onAlive(name: string, nowMs: number): DetectorCommand[] {
    return [...this.#inquiries.onAlive(name), ...this.#clear(name, nowMs)];
  }

  #clear(about: string, nowMs: number): DetectorCommand[] {
    this.#lastInquiries.foundAlive(about);
    if (!this.#inquiries.has(about)) return [];
    const commands = this.#inquiries.end(about);
    this.#watched.postpone(about, nowMs + 2 * this.#heartbeatMs);
    const cleared = newsCommand({ kind: "cleared", about });
    return [...commands, cleared, ...this.#timeSilence(nowMs)];
  }

  /**
   * One timer serves all watched members. It is not set if the next heartbeat of this speaker comes first, because the
   * check is repeated then.
   */
  #timeSilence(nowMs: number): DetectorCommand[] {
    const nextMs = this.#isSilenceTimed ? undefined : this.#watched.nextExpiryMs();
    const isRunning = this.#nextHeartbeatMs < Number.POSITIVE_INFINITY;
    if (nextMs === undefined || !isRunning || nextMs > this.#nextHeartbeatMs) return [];
    this.#isSilenceTimed = true;
    return [{ kind: "set-timer", name: silenceTimer, ms: Math.max(1, nextMs - nowMs) }];
  }

  #findSilent(nowMs: number): DetectorCommand[] {
    this.#isSilenceTimed = false;
    const begun = this.#watched.silentMembers(nowMs).flatMap((name) => {
      if (this.#inquiries.has(name)) return [];
      const commands = this.#inquiries.begin(name, nowMs);
      this.#watched.postpone(name, nowMs + 4 * this.#heartbeatMs);
      const member = this.#tools.members().get(name)!;
      if (!readsShortHeartbeats(member)) return commands;
      return [
        ...commands,
        sendMessage(this.#tools, member, { kind: "missed", name: this.#tools.name }),
      ];
    });
    return [...begun, ...this.#timeSilence(nowMs)];
  }

  #decide(outcome: InquiryOutcome, nowMs: number): DetectorCommand[] {
    const { about, result } = outcome;
    if (result === "dead" && this.#tools.isDeathHarmful?.(about, nowMs) === true) {
      // Memberlist's detector decides, as among MetalLB speakers. By then the speaker has mostly been restarted.
      this.#watched.postpone(about, nowMs + 2 * this.#heartbeatMs);
      return this.#timeSilence(nowMs);
    }
    const news = newsCommand({ kind: "decided", ...outcome });
    if (result === "dead") return [news, ...this.#tools.declareDead(about, nowMs)];
    // The other members may only have been slow to answer, so the next inquiry follows soon.
    this.#watched.postpone(about, nowMs + this.#heartbeatMs);
    return [news, ...this.#timeSilence(nowMs)];
  }

  /** Whether a late timer shows a pause that was not noticed yet, by a packet or timer of the same moment. */
  #wasPaused(lateMs: number, nowMs: number): boolean {
    return lateMs > pauseMs && nowMs - this.#resumedMs >= pauseMs / 2;
  }

  /** A paused speaker heard nothing, so the silence of that time says nothing about other members. */
  #afterPause(ms: number, nowMs: number): DetectorCommand[] {
    this.#resumedMs = nowMs;
    // The pause began at an unknown time after the last event, and may be longer than the timer is late.
    this.#watched.excludePause(Math.max(ms, nowMs - this.#lastRunMs), nowMs);
    return [newsCommand({ kind: "paused", ms }), ...this.#inquiries.endAll()];
  }

  /**
   * Informs a member that it counts as dead, or as having left, when it sends something: it may be back, and its
   * "alive" message may be lost. With an unknown member this speaker exchanges tables.
   */
  #notifyDead(
    message: DetectorMessage,
    sender: Member | undefined,
    from: SocketAddress,
    nowMs: number,
  ): DetectorCommand[] {
    if (sender !== undefined && isUsable(sender)) return [];
    const notifiedMs = this.#notifiedMs.get(message.name) ?? Number.NEGATIVE_INFINITY;
    if (nowMs - notifiedMs < countedDeadIntervalMs) return [];
    if (this.#notifiedMs.size > maxNotifiedMembers) this.#notifiedMs.clear();
    this.#notifiedMs.set(message.name, nowMs);
    if (sender === undefined) return this.#tools.exchange(from);
    const { name } = this.#tools;
    const { incarnation } = sender;
    return [sendMessage(this.#tools, from, { kind: "counted-dead", name, incarnation })];
  }
}

function newsCommand(news: DetectorNews): DetectorCommand {
  return { kind: "detector-news", news };
}
