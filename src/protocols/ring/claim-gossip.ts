/**
 * Spreads claims among metallb-ts speakers. The owner of an address makes a claim, and each speaker passes on the
 * claims that are new to it. When two speakers exchange their tables, they exchange all claims too. Nothing is sent,
 * timed or stored while no Service asks for an owner that is decided by claims.
 */

import { defaultHolds, type Holds } from "../../base/index.ts";
import {
  type GossipCommand,
  isUsable,
  type Member,
  pick,
  socketAddressOf,
} from "../memberlist/index.ts";
import { claimMessages, decodeClaims, encodeClaims } from "./claim-messages.ts";
import { type ClaimedAddressUse, type Claim, Claims } from "./claims.ts";
import type { GossipTools } from "./detector/detector-tools.ts";
import { decodeSpeakerMeta } from "./speaker-meta.ts";
import { batchIntervalMs, batchSize, UnsentClaims } from "./unsent-claims.ts";

export interface ClaimGossipTools extends GossipTools {
  readonly holds?: Holds | undefined;
  /** At least 0 and below 1. */
  readonly random: () => number;
}

export interface ClaimChanges {
  /** Claims that count from now on, of this speaker or others. */
  readonly news: readonly Claim[];
  /** Addresses whose claim does not count any more. */
  readonly forgotten: readonly string[];
}

export type ClaimCommand = GossipCommand | ({ readonly kind: "claims" } & ClaimChanges);

const timer = "claims";
const batchTimer = "claims-batch";
const claimIntervalMs = 250;
/** A speaker passes a new claim on to this many members. The checksum in the heartbeats finds those that miss it. */
const fanout = 4;
/** A speaker that receives nothing for this time is cut off, even if it still counts others as alive. */
const isolatedAfterMs = 2000;
const expiryIntervalMs = 60_000;

export class ClaimGossip {
  /** For so long a dead member may only stand still, and gets its addresses back with its clients (NODE-13). */
  stallMs = 0;
  readonly #tools: ClaimGossipTools;
  readonly #claims: Claims;
  readonly #unsent = new UnsentClaims();
  #isTimed = false;
  /** A batch was sent a moment ago. */
  #isPaced = false;
  #isLeaving = false;
  #pods = 0;
  #joinedMs = Number.NEGATIVE_INFINITY;
  #heardMs = Number.NEGATIVE_INFINITY;
  #expiredMs = Number.NEGATIVE_INFINITY;

  constructor(tools: ClaimGossipTools) {
    this.#tools = tools;
    this.#claims = new Claims(tools.name);
  }

  get checksum(): number {
    return this.#claims.checksum;
  }

  /** The number of claimed addresses. */
  get size(): number {
    return this.#claims.size;
  }

  /** The claims for the exchange of tables. */
  state(): Uint8Array {
    return encodeClaims(this.#claims.shared());
  }

  /** The number of speaker pods, including those of dead members. */
  setPods(count: number): void {
    this.#pods = count;
  }

  /** A packet of another speaker arrived. */
  heard(nowMs: number): void {
    this.#heardMs = nowMs;
  }

  /** A member joined the ring. This may be the speaker itself. */
  joined(nowMs: number): void {
    this.#joinedMs = nowMs;
  }

  /** This speaker leaves. Others take its addresses over, so it claims none any more. */
  leave(): ClaimCommand[] {
    this.#isLeaving = true;
    const timers = [...(this.#isTimed ? [timer] : []), ...(this.#isPaced ? [batchTimer] : [])];
    this.#isTimed = false;
    this.#isPaced = false;
    return timers.map((name) => ({ kind: "cancel-timer", name }));
  }

  use(use: ClaimedAddressUse, nowMs: number): ClaimCommand[] {
    const forgotten = this.#claims.use(use, nowMs) ? [use.address] : [];
    return [...claimChanges([], forgotten), ...this.#time()];
  }

  /** Undefined if the message is not about claims. */
  onMessage(payload: Uint8Array, nowMs: number): ClaimCommand[] | undefined {
    const claims = decodeClaims(payload);
    if (claims === undefined) return undefined;
    return this.#take(claims, nowMs);
  }

  /** The claims that came with the table of another member. */
  onState(bytes: Uint8Array, nowMs: number): ClaimCommand[] {
    // A speaker that knows no claims yet has just joined. Everything is new to it, and nothing to the others.
    const isFirst = this.#claims.size === 0;
    const claims = decodeClaims(bytes) ?? [];
    return isFirst ? claimChanges(this.#claims.merge(claims, nowMs)) : this.#take(claims, nowMs);
  }

  /** Undefined if the timer belongs to another part of the speaker. */
  onTimer(name: string, nowMs: number): ClaimCommand[] | undefined {
    if (name === batchTimer) {
      this.#isPaced = false;
      return this.#sendBatch();
    }
    if (name !== timer) return undefined;
    this.#isTimed = false;
    if (this.#isLeaving) return [];
    if (!this.#isConnected(nowMs)) return this.#time();
    return this.#make(nowMs);
  }

  /** Makes no more claims than the next batch has room for. Claims that wait would make the checksums differ. */
  #make(nowMs: number): ClaimCommand[] {
    const allowsFirst = nowMs - this.#joinedMs >= (this.#tools.holds ?? defaultHolds).firstClaimMs;
    const limit = Math.max(0, batchSize - this.#unsent.size);
    const awaited = [...this.#tools.members().values()].flatMap(({ name, state, changedMs }) =>
      state === "dead" && nowMs - changedMs < this.stallMs ? name : [],
    );
    const made = this.#claims.make(nowMs, { allowsFirst, limit, awaited });
    const news = claimChanges(made, this.#expire(nowMs));
    const againMs = made.length < limit ? claimIntervalMs : batchIntervalMs;
    return [...news, ...this.#passOn(made), ...this.#time(againMs)];
  }

  #take(claims: readonly Claim[], nowMs: number): ClaimCommand[] {
    const forgotten = this.#expire(nowMs);
    const news = this.#claims.merge(claims, nowMs);
    return [...claimChanges(news, forgotten), ...this.#passOn(news), ...this.#time()];
  }

  #passOn(news: readonly Claim[]): ClaimCommand[] {
    if (this.#isLeaving) return [];
    this.#unsent.add(news);
    return this.#isPaced ? [] : this.#sendBatch();
  }

  /** Sends a batch to a few metallb-ts speakers. If all its claims are of one owner, that owner needs no copy. */
  #sendBatch(): ClaimCommand[] {
    const batch = this.#unsent.take();
    if (batch.length === 0) return [];
    this.#isPaced = true;
    const owners = new Set(batch.map(({ owner }) => owner));
    const others = [...this.#tools.members().values()].filter((member) => {
      const { name, meta } = member;
      if (name === this.#tools.name || (owners.has(name) && owners.size === 1)) return false;
      return isUsable(member) && decodeSpeakerMeta(meta) !== undefined;
    });
    const messages = claimMessages(batch);
    const sent = this.#some(others).flatMap((member) =>
      messages.map((payload) => this.#tools.user(socketAddressOf(member), payload)),
    );
    return [...sent, { kind: "set-timer", name: batchTimer, ms: batchIntervalMs }];
  }

  #some(members: Member[]): Member[] {
    return members.length > fanout ? pick(members, fanout, this.#tools.random) : members;
  }

  #time(ms = claimIntervalMs): ClaimCommand[] {
    if (this.#isTimed || this.#isLeaving || !this.#claims.isDue) return [];
    this.#isTimed = true;
    return [{ kind: "set-timer", name: timer, ms }];
  }

  /**
   * In a partitioned ring the smaller part takes over the addresses that it needs, but claims nothing. When the parts
   * meet again, the owners of the larger part stay. With two speakers each one counts as a sufficient part.
   */
  #isConnected(nowMs: number): boolean {
    const count = { alive: 0, dead: 0, usable: 0 };
    for (const member of this.#tools.members().values()) {
      if (member.state === "alive") count.alive++;
      if (member.state === "dead") count.dead++;
      if (isUsable(member)) count.usable++;
    }
    const isAlone = count.usable <= 1;
    if (!isAlone && nowMs - this.#heardMs > isolatedAfterMs) return false;
    return 2 * count.alive >= Math.max(this.#pods, count.usable + count.dead);
  }

  #expire(nowMs: number): string[] {
    if (nowMs - this.#expiredMs < expiryIntervalMs) return [];
    this.#expiredMs = nowMs;
    return this.#claims.expire(nowMs);
  }
}

function claimChanges(news: readonly Claim[], forgotten: readonly string[] = []): ClaimCommand[] {
  return news.length + forgotten.length === 0 ? [] : [{ kind: "claims", news, forgotten }];
}
