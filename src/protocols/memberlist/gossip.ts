/**
 * Gossip of one speaker as a state machine. Understands hashicorp/memberlist 0.1.7 to 0.7. Reads no clock and opens no
 * socket.
 */

import { addressFromBytes, formatAddress } from "../ip/index.ts";
import { ExtraPings } from "./extra-pings.ts";
import { Exchanges } from "./exchanges.ts";
import {
  type GossipCommand,
  type GossipEvent,
  memberChange,
  setTimer,
  logLine,
  type SuspicionExtension,
} from "./gossip-messages.ts";
import { type DeadMessage, isUsable, type Member, type SocketAddress } from "./member.ts";
import { aliveMessageOf, Membership, type MembershipEffect } from "./membership.ts";
import {
  socketAddressOf,
  PacketSender,
  type PacketSenderOptions,
  sourceOf,
} from "./packet-sender.ts";
import { pick } from "./probe-order.ts";
import { type IndirectPingCommand, Prober } from "./prober.ts";
import { Relays } from "./relays.ts";
import { suspicionEndsMs } from "./suspicion.ts";
import { pushPullIntervalMs } from "./timings.ts";
import type { SuspectOrDead, IndirectPing, PacketMessage, Ping } from "./codec/index.ts";

/** The settings of gossip, and the functions by which it asks the rest of the speaker. */
export interface GossipOptions extends PacketSenderOptions {
  /** The metadata of this speaker, at most 512 bytes. */
  readonly meta: Uint8Array;
  /** State for other metallb-ts speakers that is sent with the table of members; absent: none, as in MetalLB. */
  readonly userState?: () => Uint8Array;
  /** Called at the end of a suspicion and of each extension. The member is dead if the result is undefined. */
  readonly extendSuspicion?: (name: string, nowMs: number) => SuspicionExtension | undefined;
  /** Whether this speaker hears nobody. Then it passes no suspicion or death on (ML-181). Absent: as in MetalLB. */
  readonly isIsolated?: (nowMs: number) => boolean;
  /** Whether this speaker notices by other means when its table differs from others (ML-110). Absent: as in MetalLB. */
  readonly comparesTables?: () => boolean;
  /** Of so many periodic exchanges of tables only one is needed now (ML-205). Absent: 1, as in MetalLB. */
  readonly exchangesOneOf?: () => number;
  /** Whether the next probe waits for `resumeProbes` (ML-201). Absent: as in MetalLB. */
  readonly skipsProbes?: () => boolean;
  /** Whether the member is known to be alive. Then a report of its death is only a suspicion (ML-182). */
  readonly isFresh?: (name: string, nowMs: number) => boolean;
}

type Broadcast = Extract<MembershipEffect, { kind: "broadcast" }>["message"];

/** How long a leaving speaker waits for its message to spread (ML-108). */
const leaveWaitMs = 1000;
/** The sender of messages that come from a received table. They get no answer. */
const nowhere: SocketAddress = { address: "", port: 0 };
/** A timer that fires later than this shows that this speaker did not run. */
const pauseMs = 100;
const suspicionPrefix = "suspicion-";
const nothing = new Uint8Array();

export class Gossip {
  readonly #options: GossipOptions;
  readonly #membership: Membership;
  readonly #packets: PacketSender;
  readonly #prober: Prober;
  readonly #relays: Relays;
  readonly #exchanges: Exchanges;
  readonly #extraPings: ExtraPings;
  readonly #dueMs = new Map<string, number>();
  /** The members that this speaker found suspect or dead while it heard nobody. */
  readonly #unshared = new Set<string>();
  #gossipedMs = Number.NEGATIVE_INFINITY;
  #isGossipTimed = false;
  #exchangesDue = 0;

  constructor(options: GossipOptions) {
    const { timings } = options;
    this.#options = options;
    this.#membership = new Membership(options);
    this.#packets = new PacketSender(options, () => this.members.size);
    this.#relays = new Relays(timings.probeTimeoutMs);
    this.#extraPings = new ExtraPings(this.#packets, timings.tcpTimeoutMs);
    this.#exchanges = new Exchanges({
      name: options.name,
      timings,
      random: options.random,
      members: () => this.members.values(),
      introduce: (members) => this.#introduce(members),
      userState: options.userState ?? (() => nothing),
      take: (message, nowMs) => this.#take(message, nowhere, nowMs),
      refute: (incarnation, to, nowMs) => this.refute(incarnation, to, nowMs),
      onTcpAck: (stream) => this.#prober.onTcp(stream),
    });
    this.#prober = new Prober({
      timings,
      random: options.random,
      selfName: options.name,
      skipsProbes: options.skipsProbes,
      member: (name) => this.#membership.get(name),
      names: () => this.#membership.members.keys(),
      forgetGone: (nowMs) => this.#membership.forgetGone(nowMs),
      nextSeqNo: () => this.#packets.nextSeqNo(),
      ping: (member, seqNo) => {
        const ping = this.#packets.pingOf(member.name, seqNo);
        return this.#packets.sendWithBroadcasts(socketAddressOf(member), ping);
      },
      pingSuspect: (member, seqNo) =>
        this.#unshared.has(member.name)
          ? this.#packets.send(socketAddressOf(member), [this.#packets.pingOf(member.name, seqNo)])
          : this.#packets.pingSuspect(member, seqNo),
      pingIndirectly: (member, seqNo) => this.#pingIndirectly(member, seqNo),
      tcpPing: (member, stream, seqNo, timeoutMs) => {
        const message = this.#packets.pingOf(member.name, seqNo);
        return { kind: "dial", stream, to: socketAddressOf(member), message, timeoutMs };
      },
      suspect: (member, nowMs) => this.#suspect(member, nowMs),
    });
  }

  get members(): ReadonlyMap<string, Member> {
    return this.#membership.members;
  }

  get self(): Member | undefined {
    return this.#membership.self;
  }

  get isLeaving(): boolean {
    return this.#membership.isLeaving;
  }

  get awareness(): number {
    return this.#prober.awareness;
  }

  get queuedBroadcasts(): number {
    return this.#packets.queue.size;
  }

  /** `nowMs` is from a clock that never goes back. */
  step(event: GossipEvent, nowMs: number): GossipCommand[] {
    const commands = this.#step(event, nowMs);
    for (const command of commands) {
      if (command.kind === "set-timer") this.#dueMs.set(command.name, nowMs + command.ms);
      if (command.kind === "cancel-timer") this.#dueMs.delete(command.name);
    }
    return commands;
  }

  /** Announces to each member at once that this one is dead. Nothing happens if it is already dead or has left. */
  declareDead(name: string, nowMs: number): GossipCommand[] {
    const member = this.#membership.get(name);
    if (member === undefined || !isUsable(member)) return [];
    const { incarnation } = member;
    const message = { kind: "dead", incarnation, node: name, from: this.#options.name } as const;
    return this.#broadcastAtOnce(this.#membership.dead(message, nowMs), nowMs);
  }

  /**
   * This speaker hears others again. It drops the suspicions of its isolation, and exchanges tables with the members that
   * it found dead, so that they can refute. `awaited` has their names.
   */
  endIsolation(nowMs: number): { readonly awaited: string[]; readonly commands: GossipCommand[] } {
    const members = [...this.#unshared].flatMap((name) => this.#membership.get(name) ?? []);
    this.#unshared.clear();
    const dead = members.filter(({ state }) => state === "dead");
    const dropped = members.flatMap(({ name }) => this.#membership.dropSuspicion(name));
    const exchanges = dead.flatMap((member) => this.exchange(socketAddressOf(member)));
    const commands = [...this.#carryOut(dropped, nowMs), ...exchanges];
    return { awaited: dead.map(({ name }) => name), commands };
  }

  /** Changes the metadata of this speaker. It is sent to each member at once, and also by gossip. */
  setMeta(meta: Uint8Array, nowMs: number): GossipCommand[] {
    return this.#broadcastAtOnce(this.#membership.setMeta(meta, nowMs), nowMs);
  }

  /** Pings the member, directly and through `helpers`. "ping-answered" follows if it answers. */
  ping(name: string, helpers: readonly Member[], nowMs: number): GossipCommand[] {
    const member = this.#membership.get(name);
    return member === undefined ? [] : this.#extraPings.begin(member, helpers, nowMs);
  }

  /** This speaker did not run for a while. The current probe suspects no member, as its answer may still be unread. */
  onPause(): void {
    this.#prober.onPause();
  }

  resumeProbes(nowMs: number): GossipCommand[] {
    return this.#prober.resume(nowMs);
  }

  /** A message for metallb-ts speakers: MetalLB speakers ignore messages of the type "user" (ML-27d). */
  sendUser(to: SocketAddress, payload: Uint8Array): GossipCommand {
    return this.#packets.send(to, [{ kind: "user", payload }]);
  }

  /** Refutes that this speaker is dead with `incarnation`. `to` reported that, and gets the refutation first. */
  refute(incarnation: number, to: SocketAddress, nowMs: number): GossipCommand[] {
    const effects = this.#membership.refute(incarnation, nowMs);
    const { self } = this;
    if (self === undefined || this.isLeaving) return [];
    return [this.#packets.send(to, [aliveMessageOf(self)]), ...this.#carryOut(effects, nowMs)];
  }

  /** Exchanges the tables with one member now. Nothing happens if too many exchanges are open. */
  exchange(to: SocketAddress): GossipCommand[] {
    return this.#exchanges.beginExtra(to);
  }

  #step(event: GossipEvent, nowMs: number): GossipCommand[] {
    switch (event.kind) {
      case "start":
        return this.#start(nowMs);
      case "packet":
        return event.messages.flatMap((message) => this.#take(message, event.from, nowMs));
      case "send-failed":
        return this.#prober.onSendFailed(event.to);
      case "timer":
        return this.#onTimer(event.name, nowMs);
      case "join":
        return this.#exchanges.join(event.addresses);
      case "stream-message":
        return this.#exchanges.onMessage(event.stream, event.message, nowMs);
      case "stream-answer":
        return this.#exchanges.onAnswer(event.stream, event.message, nowMs);
      case "stream-failed":
        return this.#exchanges.onEnd(event.stream, event.error);
      default:
        return this.#leave(nowMs);
    }
  }

  #start(nowMs: number): GossipCommand[] {
    const { random, timings } = this.#options;
    return [
      ...this.#carryOut(this.#membership.start(nowMs), nowMs),
      ...this.#prober.start(),
      setTimer("push-pull", random() * timings.pushPullIntervalMs),
    ];
  }

  #onTimer(name: string, nowMs: number): GossipCommand[] {
    const late = nowMs - (this.#dueMs.get(name) ?? nowMs);
    this.#dueMs.delete(name);
    if (name === "gossip") return this.#gossip(nowMs);
    if (name === "push-pull") return this.#pushPull();
    if (name === "leave") return [{ kind: "departed" }];
    if (name.startsWith(suspicionPrefix)) {
      return this.#onSuspicionTimer(name.slice(suspicionPrefix.length), late, nowMs);
    }
    const commands = this.#prober.onTimer(name, nowMs) ?? this.#exchanges.onTimer(name);
    if (commands !== undefined) return commands;
    const relayed = this.#relays.onTimer(name);
    return relayed === undefined
      ? []
      : [this.#packets.sendWithBroadcasts(relayed.to, relayed.message)];
  }

  /** A speaker that was paused could not receive a refutation, so the suspect gets the time again. */
  #onSuspicionTimer(name: string, lateMs: number, nowMs: number): GossipCommand[] {
    const suspicion = this.#membership.suspicionOf(name);
    if (suspicion === undefined) return [];
    const timer = `${suspicionPrefix}${name}`;
    if (lateMs > pauseMs) return [setTimer(timer, suspicion.minMs)];
    // A timer may fire a little early. No other event would end this suspicion.
    const leftMs = suspicionEndsMs(suspicion) - nowMs;
    if (leftMs > 0) return [setTimer(timer, leftMs)];
    const extension = this.#options.extendSuspicion?.(name, nowMs);
    if (extension !== undefined) {
      return [setTimer(timer, extension.waitMs ?? suspicion.minMs), ...extension.commands];
    }
    return [deadLine(name), ...this.#carryOut(this.#membership.suspicionOver(name, nowMs), nowMs)];
  }

  #take(message: PacketMessage, from: SocketAddress, nowMs: number): GossipCommand[] {
    switch (message.kind) {
      case "ping":
        return this.#onPing(message, from);
      case "indirect-ping":
        return this.#onIndirectPing(message, from);
      case "ack":
        return this.#onAck(message.seqNo, nowMs);
      case "nack":
        this.#prober.onNack(message.seqNo);
        return [];
      case "alive":
        return this.#carryOut(this.#membership.alive(message, nowMs), nowMs);
      case "suspect":
      case "dead":
        return this.#onSuspectOrDead(message, from, nowMs);
      default:
        return [{ kind: "user", from, payload: message.payload }];
    }
  }

  /**
   * If the message is about an old incarnation of this speaker, its sender missed the refutation, and gets it again.
   */
  #onSuspectOrDead(message: SuspectOrDead, from: SocketAddress, nowMs: number): GossipCommand[] {
    const isDoubted =
      message.from !== message.node && this.#options.isFresh?.(message.node, nowMs) === true;
    const effects =
      message.kind === "suspect" || isDoubted
        ? this.#membership.suspect({ ...message, kind: "suspect" }, nowMs)
        : this.#membership.dead(message as DeadMessage, nowMs);
    const { self } = this;
    const isOld = message.node === self?.name && message.incarnation < self.incarnation;
    const again = isOld && from !== nowhere && !this.isLeaving;
    const refutation = again ? [this.#packets.send(from, [aliveMessageOf(self)])] : [];
    return [...refutation, ...this.#carryOut(effects, nowMs)];
  }

  /** Answers a ping for this speaker (ML-86). */
  #onPing(ping: Ping, from: SocketAddress): GossipCommand[] {
    if (ping.node !== "" && ping.node !== this.#options.name) {
      return [wrongPingLine(from.address, ping.node, this.#options.name)];
    }
    return [
      this.#packets.sendWithBroadcasts(sourceOf(ping, from), { kind: "ack", seqNo: ping.seqNo }),
    ];
  }

  #onIndirectPing(asked: IndirectPing, from: SocketAddress): GossipCommand[] {
    const address = addressFromBytes(asked.target);
    if (address === undefined) return [];
    const seqNo = this.#packets.nextSeqNo();
    const to = sourceOf(asked, from);
    const relay = { to, seqNo: asked.seqNo, wantsNack: asked.nack };
    const timer = this.#relays.begin(seqNo, relay);
    if (timer === undefined) return [];
    const place = { address: formatAddress(address), port: asked.port || this.#options.port };
    return [
      timer,
      this.#packets.sendWithBroadcasts(place, this.#packets.pingOf(asked.node, seqNo)),
    ];
  }

  #onAck(seqNo: number, nowMs: number): GossipCommand[] {
    const probed = this.#prober.onAck(seqNo, nowMs);
    if (probed !== undefined) return probed;
    const checked = this.#extraPings.onAck(seqNo);
    if (checked !== undefined) return [checked];
    const relayed = this.#relays.onAck(seqNo);
    if (relayed === undefined) return [];
    return [
      Relays.cancelTimer(seqNo),
      this.#packets.sendWithBroadcasts(relayed.to, relayed.message),
    ];
  }

  #introduce(members: readonly Member[]): GossipCommand[] {
    const { self } = this;
    return self === undefined || this.isLeaving
      ? []
      : this.#packets.sendToAll(members, aliveMessageOf(self));
  }

  #leave(nowMs: number): GossipCommand[] {
    if (this.#membership.isLeaving) return [];
    const others = this.#others(isUsable);
    const commands = this.#broadcastAtOnce(this.#membership.leave(nowMs), nowMs);
    if (others.length === 0) return [...commands, { kind: "departed" }];
    return [...commands, setTimer("leave", leaveWaitMs)];
  }

  /** Sends the messages of the effects to each member now, in addition to gossip. */
  #broadcastAtOnce(effects: readonly MembershipEffect[], nowMs: number): GossipCommand[] {
    const others = this.#others(isUsable);
    const sent = effects.flatMap((effect) =>
      effect.kind === "broadcast" && !this.#isUnshared(effect.message, nowMs)
        ? this.#packets.sendToAll(others, effect.message)
        : [],
    );
    return [...sent, ...this.#carryOut(effects, nowMs)];
  }

  #carryOut(effects: readonly MembershipEffect[], nowMs: number): GossipCommand[] {
    return effects.flatMap((effect) => this.#carryOutOne(effect, nowMs));
  }

  #carryOutOne(effect: MembershipEffect, nowMs: number): GossipCommand[] {
    switch (effect.kind) {
      case "broadcast":
        return this.#broadcast(effect.message, nowMs);
      case "refuted":
        this.#prober.addAwareness(1);
        return [refutedLine(effect.reportedBy, this.#options.name)];
      case "joined":
        this.#prober.addCandidate(effect.member.name);
        return [memberChange("join", effect.member)];
      case "updated":
        return [memberChange("update", effect.member)];
      case "left":
        return [memberChange("leave", effect.member, effect.reportedBy)];
      case "suspected": {
        const { name } = effect.member;
        const timer = setTimer(`${suspicionPrefix}${name}`, effect.endsMs - nowMs);
        return effect.reportedBy === this.#options.name
          ? [timer, { kind: "suspected", name }]
          : [timer];
      }
      case "cleared":
        return [{ kind: "cancel-timer", name: `${suspicionPrefix}${effect.name}` }];
      default:
        return [conflictLine(effect.member, effect.claimed)];
    }
  }

  /** A verdict of a speaker that hears nobody would wait in a queue, and be believed when its cable is back. */
  #isUnshared(message: Broadcast, nowMs: number): boolean {
    const { name, isIsolated } = this.#options;
    const isVerdict = message.kind !== "alive" && message.from === name && message.node !== name;
    return isVerdict && isIsolated?.(nowMs) === true;
  }

  #broadcast(message: Broadcast, nowMs: number): GossipCommand[] {
    if (this.#isUnshared(message, nowMs)) {
      this.#unshared.add(message.node);
      return [];
    }
    this.#packets.enqueue(message);
    return this.#timeGossip(nowMs);
  }

  /** The first message after a quiet time is sent at once, and then one round follows at each interval (ML-90). */
  #timeGossip(nowMs: number): GossipCommand[] {
    if (this.#isGossipTimed || this.#packets.queue.size === 0) return [];
    this.#isGossipTimed = true;
    const { gossipIntervalMs } = this.#options.timings;
    return [setTimer("gossip", this.#gossipedMs + gossipIntervalMs - nowMs)];
  }

  #gossip(nowMs: number): GossipCommand[] {
    const { timings, name } = this.#options;
    this.#isGossipTimed = false;
    const isRecentlyDead = ({ state, changedMs }: Member): boolean =>
      state === "dead" && nowMs - changedMs <= timings.gossipToTheDeadMs;
    const recipients = this.#others((member) => isUsable(member) || isRecentlyDead(member));
    // The messages wait for the next member that joins.
    if (recipients.length === 0) return [];
    this.#gossipedMs = nowMs;
    const sent = this.#packets.round(recipients);
    const isGone = this.#membership.isLeaving && !this.#packets.queue.has(name);
    const departed: GossipCommand[] = isGone
      ? [{ kind: "cancel-timer", name: "leave" }, { kind: "departed" }]
      : [];
    return [...sent, ...departed, ...this.#timeGossip(nowMs)];
  }

  #pushPull(): GossipCommand[] {
    const { timings, random, comparesTables } = this.#options;
    const next = setTimer(
      "push-pull",
      pushPullIntervalMs(timings, this.members.size, comparesTables?.()),
    );
    if (++this.#exchangesDue < (this.#options.exchangesOneOf?.() ?? 1)) return [next];
    this.#exchangesDue = 0;
    const others = this.#others(({ state }) => state === "alive");
    const [partner] = pick(others, 1, random);
    return partner === undefined ? [next] : [next, this.#exchanges.begin(socketAddressOf(partner))];
  }

  #suspect({ name: node, incarnation }: Member, nowMs: number): GossipCommand[] {
    const from = this.#options.name;
    const effects = this.#membership.suspect({ kind: "suspect", incarnation, node, from }, nowMs);
    return this.#carryOut(effects, nowMs);
  }

  #pingIndirectly(member: Member, seqNo: number): readonly IndirectPingCommand[] {
    const { timings, random } = this.#options;
    const helpers = this.#others(({ state, name }) => state === "alive" && name !== member.name);
    return pick(helpers, timings.indirectChecks, random).map((helper) =>
      this.#packets.pingThrough(member, helper, seqNo),
    );
  }

  #others(isWanted: (member: Member) => boolean): Member[] {
    const { name } = this.#options;
    return [...this.members.values()].filter((member) => member.name !== name && isWanted(member));
  }
}

/**
 * If `reportedBy` is this speaker's own name, the report is about an earlier process of this speaker, and no problem.
 */
function refutedLine(reportedBy: string, self: string): GossipCommand {
  if (reportedBy === self) {
    const msg = "other members still had the state of the earlier speaker on this node; refuted it";
    return logLine("info", { op: "memberlist", msg });
  }
  const msg = `member ${reportedBy} reported this speaker as suspect or dead; refuted it`;
  return logLine("warn", { op: "memberlist", reportedBy, msg });
}

function conflictLine(member: Member, claimed: string): GossipCommand {
  const { name, address, port, state } = member;
  const msg =
    `member ${name} is ${state} at ${address}:${port}, but ${claimed} uses the same name: ` +
    "give each speaker its own node name, or wait until the old member is forgotten";
  return logLine("warn", { op: "memberlist", member: name, msg });
}

function deadLine(name: string): GossipCommand {
  const msg = `member ${name} is dead: it did not answer, and no member has heard of it`;
  return logLine("info", { op: "memberlist", member: name, msg });
}

function wrongPingLine(from: string, asked: string, name: string): GossipCommand {
  const msg = `ping from ${from} for "${asked}", but this is ${name}`;
  return logLine("warn", { op: "memberlist", msg });
}
