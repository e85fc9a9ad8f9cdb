/**
 * Which speaker owns which address, by the claims of all metallb-ts speakers. The claim with the highest term counts.
 * If terms are equal, the first owner in alphabetical order counts. So all speakers end with the same claims, in
 * whatever order these arrive, and need no leader. Reads no clock.
 */

import { hashOf } from "./watchers.ts";

export interface Claim {
  /** The address that the election is about, as canonical text. */
  readonly address: string;
  /** The name of the node. */
  readonly owner: string;
  /** From 1 to 2^32 - 1. Each new owner uses the next term. */
  readonly term: number;
}

/** How this speaker uses an address whose owner is decided by claims. */
export interface ClaimedAddressUse {
  readonly address: string;
  /** A Service has the address and asks for such an owner. */
  readonly isWanted: boolean;
  /** This speaker announces it. */
  readonly isHeld: boolean;
  /** This speaker announces it, and the owner before cannot any more; absent: no. */
  readonly isTakenOver?: boolean;
  /** This speaker does not announce it yet, and is to claim it from a living owner; absent: no. */
  readonly isToClaim?: boolean;
}

interface ClaimLimits {
  readonly allowsFirst: boolean;
  readonly limit: number;
  /** Dead members that may be back in a moment. No address that may be theirs is claimed. */
  readonly awaited?: readonly string[];
}

interface Known {
  readonly claim: Claim;
  readonly hash: number;
  /** When the claim was last received or used. It counts only for addresses that no Service has. */
  heardMs: number;
}

/**
 * A speaker announces an address for this time before it claims it. Until then the former owner may have been declared
 * dead by mistake.
 */
export const claimAfterMs = 500;
/** A claim is kept for this time if no Service has its address: the API server may report the Service later. */
export const unusedClaimMs = 10 * 60_000;
/** Protects the memory against an attack or a fault. */
const maxClaims = 65_536;
const highestTerm = 0xffff_ffff;

export class Claims {
  readonly #self: string;
  readonly #known = new Map<string, Known>();
  readonly #wanted = new Set<string>();
  readonly #held = new Set<string>();
  readonly #takenOver = new Set<string>();
  readonly #toClaim = new Set<string>();
  readonly #backoff = new ClaimBackoff();
  /** The addresses that this speaker has to claim, and since when. */
  readonly #unclaimed = new Map<string, number>();
  #checksum = 0;

  constructor(self: string) {
    this.#self = self;
  }

  /** A checksum of all claims that are shared, in any order; 0: there are none. */
  get checksum(): number {
    return this.#checksum >>> 0;
  }

  get size(): number {
    return this.#known.size;
  }

  /** Whether this speaker has an address to claim. */
  get isDue(): boolean {
    return this.#unclaimed.size > 0;
  }

  ownerOf(address: string): string | undefined {
    return this.#known.get(address)?.claim.owner;
  }

  /**
   * The claims that other speakers get: only those of addresses that a Service has. So all others are forgotten
   * everywhere.
   */
  shared(): Claim[] {
    return [...this.#wanted].flatMap((address) => this.#known.get(address)?.claim ?? []);
  }

  /**
   * Returns whether the claim of the address was forgotten. That happens if no Service had the address for long, and
   * one has it again now.
   */
  use(use: ClaimedAddressUse, nowMs: number): boolean {
    const { address, isWanted, isHeld, isTakenOver = false, isToClaim = false } = use;
    const isForgotten = isWanted && this.#isExpired(address, nowMs) && this.#known.delete(address);
    const known = this.#known.get(address);
    if (isWanted !== this.#wanted.has(address)) {
      include(this.#wanted, address, isWanted);
      if (!isWanted) this.#backoff.forget(address);
      if (known !== undefined) {
        this.#checksum ^= known.hash;
        known.heardMs = nowMs;
      }
    }
    include(this.#held, address, isHeld);
    include(this.#takenOver, address, isTakenOver);
    include(this.#toClaim, address, isToClaim);
    this.#updateUnclaimed(address, nowMs);
    return isForgotten;
  }

  /** Returns those claims that replace an older one or are new. */
  merge(claims: Iterable<Claim>, nowMs: number): Claim[] {
    const changed: Claim[] = [];
    for (const claim of claims) {
      const known = this.#known.get(claim.address);
      if (known !== undefined && !isStronger(claim, known.claim)) continue;
      if (known === undefined && this.#known.size >= maxClaims) continue;
      this.#set(claim, nowMs);
      changed.push(claim);
    }
    return changed;
  }

  /**
   * Claims up to `limit` addresses that this speaker has announced for long enough. `allowsFirst`: also addresses that
   * no speaker has claimed yet. While a ring forms, the order of the election decides about those. Only an address that
   * was taken over is claimed even then, because its former owner would take it back.
   */
  make(nowMs: number, { allowsFirst, limit, awaited = [] }: ClaimLimits): Claim[] {
    const made: Claim[] = [];
    for (const [address, sinceMs] of this.#unclaimed) {
      if (made.length >= limit) break;
      const owner = this.ownerOf(address);
      const isFirst = owner === undefined;
      if (isFirst ? awaited.length > 0 : awaited.includes(owner)) continue;
      if (isFirst && !allowsFirst && !this.#takenOver.has(address)) continue;
      if (!this.#isClaimable(address, sinceMs, nowMs)) continue;
      const claim = this.#nextClaim(address);
      if (claim === undefined) continue;
      if (this.#toClaim.has(address)) this.#backoff.claimed(address, nowMs);
      this.#set(claim, nowMs);
      made.push(claim);
    }
    return made;
  }

  /** Undefined if the highest term is in use, by a claim that counts more. */
  #nextClaim(address: string): Claim | undefined {
    const before = this.#known.get(address)?.claim;
    const term = Math.min((before?.term ?? 0) + 1, highestTerm);
    const claim = { address, owner: this.#self, term };
    return before === undefined || isStronger(claim, before) ? claim : undefined;
  }

  #isClaimable(address: string, sinceMs: number, nowMs: number): boolean {
    const factor = this.#toClaim.has(address) ? this.#backoff.factor(address, nowMs) : 1;
    return nowMs - sinceMs >= factor * claimAfterMs;
  }

  /** Forgets the claims of addresses that no Service has had for long, and returns these addresses. */
  expire(nowMs: number): string[] {
    const old = [...this.#known.keys()].filter((address) => this.#isExpired(address, nowMs));
    for (const address of old) this.#known.delete(address);
    return old;
  }

  #isExpired(address: string, nowMs: number): boolean {
    const known = this.#known.get(address);
    if (known === undefined || this.#wanted.has(address)) return false;
    return nowMs - known.heardMs > unusedClaimMs;
  }

  #set(claim: Claim, nowMs: number): void {
    const { address, owner, term } = claim;
    if (owner !== this.#self && this.ownerOf(address) === this.#self)
      this.#backoff.lost(address, nowMs);
    const hash = hashOf(address, "\n", owner, "\n", String(term));
    if (this.#wanted.has(address)) {
      this.#checksum ^= (this.#known.get(address)?.hash ?? 0) ^ hash;
    }
    this.#known.set(address, { claim, hash, heardMs: nowMs });
    this.#updateUnclaimed(address, nowMs);
  }

  #updateUnclaimed(address: string, nowMs: number): void {
    const isOwned = this.#held.has(address) || this.#toClaim.has(address);
    const isUnclaimed = isOwned && this.ownerOf(address) !== this.#self;
    if (!isUnclaimed) this.#unclaimed.delete(address);
    else if (!this.#unclaimed.has(address)) this.#unclaimed.set(address, nowMs);
  }
}

function isStronger(a: Claim, b: Claim): boolean {
  return a.term > b.term || (a.term === b.term && a.owner < b.owner);
}

function include(set: Set<string>, address: string, isIn: boolean): void {
  if (isIn) set.add(address);
  else set.delete(address);
}

interface Attempt {
  readonly losses: number;
  readonly lastMs: number;
}

/** The longest delay is 64 s, if the first claim is made after 0.5 s. */
const maxDoublings = 7;
const forgottenAfterMs = 10 * 60_000;

/**
 * Delays repeated claims of an address. If two speakers do not see the same Services, both may want an address of the
 * other one, and it would move back and forth for as long. So a speaker that claimed an address from a living owner,
 * and lost it to another claim, waits twice as long before each further claim. Reads no clock.
 */
class ClaimBackoff {
  readonly #attempts = new Map<string, Attempt>();

  /** This speaker claims the address from a living owner. */
  claimed(address: string, nowMs: number): void {
    if (!this.#attempts.has(address)) this.#attempts.set(address, { losses: 0, lastMs: nowMs });
  }

  /** Another speaker claimed the address from this one. Counts only if this one had claimed it from a living owner. */
  lost(address: string, nowMs: number): void {
    const known = this.#attempts.get(address);
    if (known === undefined) return;
    const losses = nowMs - known.lastMs > forgottenAfterMs ? 0 : known.losses + 1;
    this.#attempts.set(address, { losses, lastMs: nowMs });
  }

  forget(address: string): void {
    this.#attempts.delete(address);
  }

  /** The factor, 1 or more, for the delay of the next claim. */
  factor(address: string, nowMs: number): number {
    const known = this.#attempts.get(address);
    if (known === undefined || nowMs - known.lastMs > forgottenAfterMs) return 1;
    return 2 ** Math.min(known.losses, maxDoublings);
  }
}
