/** Limits the requests: few on a quiet network, and never many at once. */

/** Requests of one node: ten at once, then 50 a second in any case. */
const atOnce = 10;
const perMs = 50 / 1000;
/** Requests of all speakers together without changes: 20 a second. */
const togetherPerMs = 20 / 1000;
/** The shortest time between two checks of an address. With few addresses a problem shows within five seconds. */
const shortestPeriodMs = 2000;

/** Milliseconds between two checks of an address, by the number of addresses in the cluster. */
export function periodMs(addresses: number): number {
  return Math.max(shortestPeriodMs, addresses / togetherPerMs);
}

/** A token bucket for the requests of one node. */
export class Pace {
  #left = atOnce;
  #atMs: number | undefined;

  /**
   * Whether a request may be sent now. Further requests that belong to it may take the budget below zero, which
   * delays later ones.
   */
  canAsk(nowMs: number): boolean {
    this.#left = Math.min(atOnce, this.#left + (nowMs - (this.#atMs ?? nowMs)) * perMs);
    this.#atMs = nowMs;
    return this.#left >= 1;
  }

  asked(): void {
    this.#left -= 1;
  }

  /** Milliseconds until `canAsk` is true. */
  waitMs(): number {
    return Math.max(0, (1 - this.#left) / perMs);
  }
}
