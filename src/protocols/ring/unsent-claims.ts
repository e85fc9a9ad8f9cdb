/**
 * Claims that wait to be sent. They are user messages and go out directly, past memberlist's queue, which sends a few
 * packets every 200 ms. A node that dies may leave ten thousand addresses. Their claims are 70 packets for IPv4, or 176
 * for IPv6, to each of four speakers. Sent at once, they would delay heartbeats and answers by 100 ms, and longer on
 * speakers that pass them on. A default socket buffer holds about 90 such packets, so heartbeats would be lost too.
 *
 * So the claims go out in batches, with a short time between them for other packets. A batch of 250 claims is 2 packets
 * for IPv4, or 5 for IPv6, to each of four speakers: at most 20 kB. Ten thousand claims take 0.2 s. That is less than
 * the 0.4 s after which speakers with different claims exchange their tables. Claims that arrive meanwhile and are to
 * be passed on wait for the next batch. So if a thousand nodes claim ten addresses each at the same time, a node sends
 * 40 batches and not a thousand small messages.
 */

import type { Claim } from "./claims.ts";

/** The number of claims in a batch. */
export const batchSize = 250;
/** The time between two batches. */
export const batchIntervalMs = 5;

export class UnsentClaims {
  /** By address, so that a newer claim replaces the one that waits. */
  readonly #claims = new Map<string, Claim>();

  get size(): number {
    return this.#claims.size;
  }

  add(claims: Iterable<Claim>): void {
    for (const claim of claims) this.#claims.set(claim.address, claim);
  }

  /** The next batch, oldest claims first. It is empty if none wait. */
  take(): Claim[] {
    const batch: Claim[] = [];
    for (const [address, claim] of this.#claims) {
      if (batch.length === batchSize) break;
      this.#claims.delete(address);
      batch.push(claim);
    }
    return batch;
  }
}
