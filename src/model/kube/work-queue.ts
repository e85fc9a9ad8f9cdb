/** A queue of keys. A key is in it once at most, is processed once at a time, and is retried after a failure (CTL-16). */
import { backOffMs, TokenBucket } from "../../base/index.ts";

/** The delays between retries. After `maxTries` failures a key is only processed when it is added again. */
const defaultRules = { firstDelayMs: 5, lastDelayMs: 1_000_000, maxTries: Infinity };

const retriesPerSecond = 10;
const retryBurst = 100;

/**
 * The delay of a key doubles with each failure until a success, by default from 5 ms to 1000 s. All retries together are also
 * limited to 10 a second after a burst of 100. Keys that are added are not limited, as a pass over all Services must be fast
 * (L2-59). All times are monotonic milliseconds.
 */
export class WorkQueue {
  readonly #rules: typeof defaultRules;
  readonly #ready = new Set<string>();
  /** An iterator before the first ready key. A new iterator would have to pass the places of all deleted keys. */
  #front = this.#ready.values();
  /** Keys in work. The value is true if the key was added again meanwhile. */
  readonly #working = new Map<string, boolean>();
  readonly #dueMs = new Map<string, number>();
  readonly #failures = new Map<string, number>();
  /** No retry is due before this time, so before it `take` need not check them. */
  #earliestDueMs = Infinity;
  readonly #budget = new TokenBucket(retryBurst, 1000 / retriesPerSecond);

  constructor(rules: Partial<typeof defaultRules> = {}) {
    this.#rules = { ...defaultRules, ...rules };
  }

  /** Makes the key ready at once. This replaces a retry that is not due yet. */
  add(key: string): void {
    this.#dueMs.delete(key);
    if (this.#working.has(key)) this.#working.set(key, true);
    else this.#ready.add(key);
  }

  /** Removes the key and its failures. */
  forget(key: string): void {
    this.#ready.delete(key);
    this.#dueMs.delete(key);
    this.#failures.delete(key);
  }

  /** The next key to process. The caller must then call `done`, `retry` or `later`. */
  take(nowMs: number): string | undefined {
    if (nowMs >= this.#earliestDueMs) this.#collectDue(nowMs);
    const key = this.#firstReady();
    if (key === undefined) return undefined;
    this.#ready.delete(key);
    this.#working.set(key, false);
    return key;
  }

  /** The key succeeded, or failed in a way that only a change can fix. The next failure has the first delay again. */
  done(key: string): void {
    this.#failures.delete(key);
    this.#release(key);
  }

  /** The key failed. It becomes ready again after its delay, or at once if it was added meanwhile. */
  retry(key: string, nowMs: number): void {
    if (this.#release(key)) return;
    const { firstDelayMs: firstMs, lastDelayMs: maxMs, maxTries } = this.#rules;
    const failures = this.#failures.get(key) ?? 0;
    if (failures + 1 === maxTries) return this.forget(key);
    this.#failures.set(key, failures + 1);
    const ownDelayMs = backOffMs({ firstMs, maxMs }, failures);
    const dueMs = nowMs + Math.max(ownDelayMs, this.#budget.waitMs(nowMs));
    this.#budget.borrow(nowMs);
    this.#dueMs.set(key, dueMs);
    this.#earliestDueMs = Math.min(this.#earliestDueMs, dueMs);
  }

  /** The key becomes ready again at this time, or earlier if it is added. */
  later(key: string, dueMs: number): void {
    if (this.#release(key)) return;
    this.#dueMs.set(key, dueMs);
    this.#earliestDueMs = Math.min(this.#earliestDueMs, dueMs);
  }

  /** Takes this key before its turn. The caller must then do the same as after `take`. */
  takeOut(key: string): void {
    this.#ready.delete(key);
    this.#dueMs.delete(key);
    if (!this.#working.has(key)) this.#working.set(key, false);
  }

  /**
   * When to call `take` again: 0 if a key is ready, undefined if there are no keys. The time may be too early, never too late.
   */
  nextDueMs(): number | undefined {
    if (this.#ready.size > 0) return 0;
    return this.#dueMs.size > 0 ? this.#earliestDueMs : undefined;
  }

  #firstReady(): string | undefined {
    if (this.#ready.size === 0) return undefined;
    const first = this.#front.next();
    if (first.done !== true) return first.value;
    // An iterator that reached the end stays there.
    this.#front = this.#ready.values();
    return this.#front.next().value;
  }

  #collectDue(nowMs: number): void {
    this.#earliestDueMs = Infinity;
    for (const [key, dueMs] of this.#dueMs) {
      if (dueMs <= nowMs) this.add(key);
      else this.#earliestDueMs = Math.min(this.#earliestDueMs, dueMs);
    }
  }

  /** Ends the work on a key. Returns true if it was added meanwhile, so that it is ready again. */
  #release(key: string): boolean {
    const isWanted = this.#working.get(key) === true;
    this.#working.delete(key);
    if (isWanted) this.#ready.add(key);
    return isWanted;
  }
}
