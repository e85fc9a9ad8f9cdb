/** The members whose heartbeats this speaker receives, and which of them have been silent for too long. */

import { isUsable, type Member, type SocketAddress } from "../../memberlist/index.ts";
import { type DetectorTools, heartbeatSenders } from "./detector-tools.ts";
import {
  firstHeartbeat,
  type HeartbeatRecord,
  isNext,
  isRepeated,
  minSilenceLimitMs,
  silenceLimitMs,
  withHeartbeat,
  withNewSequence,
} from "./heartbeat-record.ts";
import { deadlySilenceMs } from "./failover-times.ts";
import { Tokens } from "./short-heartbeats.ts";
import { roundMs } from "../rest.ts";
import { decodeSpeakerMeta } from "../speaker-meta.ts";
import { isWatcher, watchesBefore } from "../watchers.ts";

interface Watch {
  readonly name: string;
  /** From its last full heartbeat. */
  short?: { readonly tokens: Tokens; readonly untilMs: number } | undefined;
  record: HeartbeatRecord;
  /** This speaker took the watch over from another one, and no heartbeat has come yet. */
  readonly isTakenOver: boolean;
  /** When the first heartbeat came, or the wait for it began. */
  readonly sinceMs: number;
  /** The IP address that the heartbeats come from. */
  sourceAddress: string;
  /** Until then the heartbeats may begin a new sequence of numbers, and may come from another address. */
  restartableUntilMs: number;
  /**
   * The new sequence has lower numbers. They may be recorded ones, so a sequence with higher numbers may replace it.
   */
  hasLowerSequence: boolean;
  /** The member does not count as silent before, because an inquiry about it has just ended. */
  notBeforeMs: number;
  isWidened: boolean;
}

export interface WatchedMember {
  readonly name: string;
  readonly heardMs: number;
  readonly silenceLimitMs: number;
  /** The silence limit on a perfect network. */
  readonly minSilenceLimitMs: number;
  readonly loss: number;
  readonly jitterMs: number;
}

/**
 * The silence limit of a member grew well above its minimum, or fell back. The fields are shown by `metallb members`.
 */
export interface SilenceLimitChange {
  readonly name: string;
  readonly isWidened: boolean;
  readonly silenceMs: number;
}

/**
 * Multiples of the minimum at which a change of the silence limit is reported. They differ, so that it does not flap.
 */
const widenedFactor = 1.5;
const narrowedFactor = 1.3;

/**
 * The heartbeats of a watch that is older than this are not recorded ones. Recorded heartbeats of a dead member could
 * begin a watch, but metallb-ts speakers find a death sooner than this.
 */
const establishedAfterMs = 5000;

/** The inquiry begins so long before it may end. */
const inquiryShareMs = 110;

/** Only full heartbeats show that their sender still has the gossip key. */
const secretValidMs = 4 * roundMs;

/** A short heartbeat with a valid token. */
export interface ShortArrival {
  readonly name: string;
  readonly seq: number;
  readonly arrivedMs: number;
}

/**
 * What a heartbeat proves. The first one proves nothing, as there is nothing to compare it with. Later ones prove to
 * this speaker that the member is alive, and it tells other members so only once the watch is established.
 */
export type Proof = "none" | "for-this-speaker" | "for-all";

interface Numbered {
  readonly seq: number;
  readonly sourceAddress: string;
}

export class WatchedMembers {
  readonly #tools: DetectorTools;
  readonly #watches = new Map<string, Watch>();

  constructor(tools: DetectorTools) {
    this.#tools = tools;
  }

  get size(): number {
    return this.#watches.size;
  }

  *members(): IterableIterator<WatchedMember> {
    for (const [name, { record }] of this.#watches) {
      const { heardMs, loss, jitterMs } = record;
      yield {
        name,
        heardMs,
        silenceLimitMs: silenceLimitMs(record),
        minSilenceLimitMs: shortestLimitMs(record),
        loss,
        jitterMs,
      };
    }
  }

  /**
   * Undefined if the heartbeat is no sign of life: its number is not the next one, it comes from another address, its
   * sender is no metallb-ts speaker, or other members watch that sender.
   */
  onHeartbeat(
    {
      name,
      seq,
      secret,
    }: { readonly name: string; readonly seq: number; readonly secret?: Uint8Array },
    { address: sourceAddress }: SocketAddress,
    nowMs: number,
  ): { readonly proof: Proof; readonly limitChange: SilenceLimitChange | undefined } | undefined {
    const heartbeatMs = heartbeatMsOf(this.#tools.members().get(name));
    if (heartbeatMs === 0) return undefined;
    const watch = this.#watches.get(name);
    if (watch === undefined || watch.isTakenOver || watch.record.heartbeatMs !== heartbeatMs) {
      if (!this.#isWatcherOf(name)) return undefined;
      const record = firstHeartbeat(heartbeatMs, seq, nowMs);
      this.#begin(name, { record, sourceAddress, isTakenOver: false });
      takeSecret(this.#watches.get(name)!, secret, nowMs);
      return { proof: "none", limitChange: undefined };
    }
    if (!accept(watch, { seq, sourceAddress }, nowMs)) return undefined;
    takeSecret(watch, secret, nowMs);
    return { proof: proofOf(watch, nowMs), limitChange: limitChange(name, watch) };
  }

  /** Undefined unless a watched member has sent these words. */
  identify(words: Uint32Array, arrivedMs: number): ShortArrival | undefined {
    for (const { name, short, record } of this.#watches.values()) {
      if (short && arrivedMs < short.untilMs && short.tokens.verifies(words, record.seq))
        return { name, seq: words[1]!, arrivedMs };
    }
    return undefined;
  }

  /** Undefined if it is an old one. */
  onShort({ name, seq, arrivedMs }: ShortArrival): Proof | undefined {
    const watch = this.#watches.get(name);
    if (watch === undefined || !isNext(watch.record, seq, arrivedMs)) return undefined;
    watch.record = withHeartbeat(watch.record, seq, arrivedMs);
    return proofOf(watch, arrivedMs);
  }

  /** Members have different intervals while a new failover time is rolled out. */
  heartbeatMs(name: string): number {
    return this.#watches.get(name)?.record.heartbeatMs ?? 0;
  }

  /** The longest time without any heartbeat on a perfect network. Infinite if no member is watched. */
  quietMs(): number {
    let intervalMs = Number.POSITIVE_INFINITY;
    for (const { record } of this.#watches.values())
      intervalMs = Math.min(intervalMs, record.heartbeatMs);
    return minSilenceLimitMs(intervalMs);
  }

  /**
   * The member answered a ping, so it is alive. If its heartbeats are overdue, it may have restarted with a clock that
   * was set back, or sends from another address.
   */
  onPingAnswered(name: string, nowMs: number): void {
    const watch = this.#watches.get(name);
    if (watch !== undefined && isOverdue(watch, nowMs)) this.#allowRestart(name, nowMs);
  }

  /** The member announced this address. If its heartbeats came from another one, it has moved. */
  onAddress(address: string, name: string, nowMs: number): void {
    if (this.#watches.get(name)?.sourceAddress !== address) this.#allowRestart(name, nowMs);
  }

  /** The time is short, because recorded heartbeats could begin a new sequence as well. */
  #allowRestart(name: string, nowMs: number): void {
    const watch = this.#watches.get(name);
    if (watch === undefined) return;
    watch.restartableUntilMs = nowMs + 2 * watch.record.heartbeatMs;
    watch.hasLowerSequence = false;
  }

  /** The member asks not to be watched any more. False if the message is an old one, or comes from another address. */
  onLastHeartbeat(
    { name, seq }: { readonly name: string; readonly seq: number },
    { address }: SocketAddress,
    nowMs: number,
  ): boolean {
    const watch = this.#watches.get(name);
    if (watch === undefined || watch.sourceAddress !== address) return false;
    if (seq !== watch.record.seq && !isNext(watch.record, seq, nowMs)) return false;
    return this.#watches.delete(name);
  }

  /**
   * The watcher `gone` has left the ring. The members that it watched may have died with it, and would never send a
   * heartbeat to this speaker. So this speaker expects heartbeats from those that it has to watch now.
   */
  takeOverFrom(gone: string, nowMs: number): void {
    const members = this.#tools.members();
    const { name: self } = this.#tools;
    const senders = heartbeatSenders(members);
    for (const name of senders) {
      if (name === self || this.#watches.has(name) || !watchesBefore(gone, self, name)) continue;
      if (!isWatcher(self, name, senders)) continue;
      const record = firstHeartbeat(heartbeatMsOf(members.get(name)), 0, nowMs);
      this.#begin(name, { record, sourceAddress: "", isTakenOver: true });
    }
  }

  forget(name: string): void {
    this.#watches.delete(name);
  }

  /** Undefined if this speaker does not watch the member. */
  silentForMs(name: string, nowMs: number): number | undefined {
    const watch = this.#watches.get(name);
    return watch && nowMs - watch.record.heardMs;
  }

  /** 0 if this speaker does not watch the member. */
  silenceLimitMs(name: string): number {
    const watch = this.#watches.get(name);
    return watch === undefined ? 0 : silenceLimitMs(watch.record);
  }

  /** Whether its heartbeats prove that the member is alive. */
  isHeard(name: string, nowMs: number): boolean {
    const watch = this.#watches.get(name);
    return watch !== undefined && isEstablished(watch, nowMs) && !isOverdue(watch, nowMs);
  }

  /** The measured share of its heartbeats that are lost. */
  loss(name: string): number {
    return this.#watches.get(name)?.record.loss ?? 0;
  }

  isSilent(name: string, nowMs: number): boolean {
    const watch = this.#watches.get(name);
    return watch !== undefined && nowMs >= expiryMs(watch);
  }

  /** When the next watched member would count as silent. Undefined if none is watched. */
  nextExpiryMs(): number | undefined {
    if (this.#watches.size === 0) return undefined;
    let firstMs = Number.POSITIVE_INFINITY;
    for (const watch of this.#watches.values()) firstMs = Math.min(firstMs, expiryMs(watch));
    return firstMs;
  }

  /**
   * The members that are silent now. A member that has other watchers by now is forgotten instead: its last heartbeat
   * to this speaker may have been lost.
   */
  silentMembers(nowMs: number): string[] {
    const silent = [...this.#watches]
      .filter(([, watch]) => nowMs >= expiryMs(watch))
      .map(([name]) => name);
    return silent.filter((name) => {
      if (this.#isWatcherOf(name)) return true;
      this.#watches.delete(name);
      return false;
    });
  }

  postpone(name: string, untilMs: number): void {
    const watch = this.#watches.get(name);
    if (watch !== undefined) watch.notBeforeMs = untilMs;
  }

  /** This speaker did not run for `pauseMs`, so that time does not count as silence of any member. */
  excludePause(pauseMs: number, nowMs: number): void {
    for (const watch of this.#watches.values()) {
      const heardMs = Math.min(nowMs, watch.record.heardMs + pauseMs);
      watch.record = { ...watch.record, heardMs };
    }
  }

  #begin(name: string, watch: Pick<Watch, "record" | "sourceAddress" | "isTakenOver">): void {
    const floorMs = deadlySilenceMs(this.#tools.failoverMs ?? 0) - inquiryShareMs;
    this.#watches.set(name, {
      name,
      ...watch,
      record: { ...watch.record, floorMs },
      sinceMs: watch.record.heardMs,
      restartableUntilMs: 0,
      hasLowerSequence: false,
      notBeforeMs: 0,
      isWidened: false,
    });
  }

  #isWatcherOf(name: string): boolean {
    const members = this.#tools.members();
    const member = members.get(name);
    if (member === undefined || !isUsable(member)) return false;
    return isWatcher(this.#tools.name, name, heartbeatSenders(members));
  }
}

/** 0 for a member that sends no heartbeats, or is not in the ring. */
function heartbeatMsOf(member: Member | undefined): number {
  if (member === undefined || !isUsable(member)) return 0;
  return decodeSpeakerMeta(member.meta)?.heartbeatMs ?? 0;
}

/** Whether the heartbeat counts: it is the next one, or begins a new sequence while that is allowed. */
function accept(watch: Watch, { seq, sourceAddress }: Numbered, nowMs: number): boolean {
  const continues = watch.sourceAddress === sourceAddress && isNext(watch.record, seq, nowMs);
  if (!continues && !mayRestart(watch, seq, nowMs)) return false;
  if (!continues) watch.hasLowerSequence = !isHigher(watch.record, seq);
  watch.record = (continues ? withHeartbeat : withNewSequence)(watch.record, seq, nowMs);
  watch.sourceAddress = sourceAddress;
  if (!watch.hasLowerSequence) watch.restartableUntilMs = 0;
  return true;
}

function takeSecret(watch: Watch, secret: Uint8Array | undefined, nowMs: number): void {
  const known = watch.short?.tokens;
  const tokens =
    secret && (known && Buffer.compare(known.secret, secret) === 0 ? known : new Tokens(secret));
  watch.short = tokens && { tokens, untilMs: nowMs + secretValidMs };
}

function proofOf(watch: Watch, nowMs: number): Proof {
  return isEstablished(watch, nowMs) ? "for-all" : "for-this-speaker";
}

function mayRestart(
  { record, restartableUntilMs, hasLowerSequence }: Watch,
  seq: number,
  nowMs: number,
): boolean {
  if (nowMs >= restartableUntilMs || isRepeated(record, seq)) return false;
  return !hasLowerSequence || isHigher(record, seq);
}

/** A member that restarts has higher numbers than before, unless its clock was set back. */
function isHigher(record: HeartbeatRecord, seq: number): boolean {
  return (seq - record.seq) >>> 0 < 0x8000_0000;
}

function shortestLimitMs({ heartbeatMs, floorMs = 0 }: HeartbeatRecord): number {
  return Math.max(floorMs, minSilenceLimitMs(heartbeatMs));
}

function isEstablished({ sinceMs }: Watch, nowMs: number): boolean {
  return nowMs - sinceMs >= establishedAfterMs;
}

function isOverdue({ record }: Watch, nowMs: number): boolean {
  return nowMs >= record.heardMs + silenceLimitMs(record);
}

function expiryMs({ record, notBeforeMs }: Watch): number {
  return Math.max(notBeforeMs, record.heardMs + silenceLimitMs(record));
}

/** Undefined if there is nothing to report. */
function limitChange(name: string, watch: Watch): SilenceLimitChange | undefined {
  const limitMs = silenceLimitMs(watch.record);
  const factor = limitMs / shortestLimitMs(watch.record);
  const isWidened = watch.isWidened ? factor > narrowedFactor : factor > widenedFactor;
  if (isWidened === watch.isWidened) return undefined;
  watch.isWidened = isWidened;
  return { name, isWidened, silenceMs: limitMs };
}
