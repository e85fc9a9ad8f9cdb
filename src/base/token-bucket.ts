/** Limits a rate: some at once, then one in each interval. It needs no timer. All times are monotonic milliseconds. */

export class TokenBucket {
  readonly #capacity: number;
  readonly #refillMs: number;
  #left: number;
  #atMs: number | undefined;

  /** Starts with `capacity` tokens, and gains one every `refillMs`. */
  constructor(capacity: number, refillMs: number) {
    this.#capacity = capacity;
    this.#refillMs = refillMs;
    this.#left = capacity;
  }

  /** The tokens at this time, with their fraction. Negative after `borrow` took more than there were. */
  available(nowMs: number): number {
    const passedMs = Math.max(0, nowMs - (this.#atMs ?? nowMs));
    return Math.min(this.#capacity, this.#left + passedMs / this.#refillMs);
  }

  /** Takes the tokens if there are enough, and returns whether there were. */
  spend(nowMs: number, tokens = 1): boolean {
    if (this.available(nowMs) < tokens) return false;
    this.borrow(nowMs, tokens);
    return true;
  }

  /** Takes the tokens in any case. A debt delays the next ones. */
  borrow(nowMs: number, tokens = 1): void {
    this.#left = this.available(nowMs) - tokens;
    this.#atMs = nowMs;
  }

  /** Milliseconds until there are this many tokens. */
  waitMs(nowMs: number, tokens = 1): number {
    return Math.max(0, (tokens - this.available(nowMs)) * this.#refillMs);
  }
}
