/** Wall time, monotonic time and named timers. No other file reads the machine's clocks. */

import { setTimeout as sleep } from "node:timers/promises";

/** Milliseconds since an arbitrary moment; never goes back. */
export function monotonicMs(): number {
  return performance.now();
}

/**
 * A 32-bit number that grows by 20 a second, also across restarts. Counters begin with it if their numbers must not
 * repeat. It wraps after 6.8 years.
 */
export function restartNumber(): number {
  return Math.floor(Date.now() / 50) % 2 ** 32;
}

/** Nanoseconds of Linux's CLOCK_MONOTONIC, which eBPF programs read too. */
export function monotonicNs(): bigint {
  return process.hrtime.bigint();
}

/** The current time in the format of the API server and the logs: RFC 3339 in UTC with milliseconds. */
export function timestamp(): string {
  return new Date().toISOString();
}

/** The same with whole seconds, as in fields of objects. */
export function timestampOfSecond(): string {
  return timestamp().replace(/\.\d+/, "");
}

/** The milliseconds since 1970 of an RFC 3339 time, as the API server writes it; NaN for other text. */
export function timestampMs(text: string): number {
  return Date.parse(text);
}

/**
 * Calls `act` at once, and then ignores further calls until `ms` have passed. It is for actions that other machines can
 * trigger as often as they like.
 */
export function atMostEvery<Args extends unknown[]>(
  ms: number,
  act: (...args: Args) => void,
): (...args: Args) => void {
  let calledMs = Number.NEGATIVE_INFINITY;
  return (...args) => {
    if (monotonicMs() - calledMs < ms) return;
    calledMs = monotonicMs();
    act(...args);
  };
}

/** Timers with names. Setting a timer again replaces it, as the `setTimer` commands of the state machines require. */
export class NamedTimers<Name extends string = string> {
  readonly #timers = new Map<Name, NodeJS.Timeout>();
  readonly #onTimer: (name: Name) => void;

  constructor(onTimer: (name: Name) => void) {
    this.#onTimer = onTimer;
  }

  set(name: Name, ms: number): void {
    this.cancel(name);
    const timer = setTimeout(() => {
      this.#timers.delete(name);
      this.#onTimer(name);
    }, ms);
    this.#timers.set(name, timer);
  }

  /** The same as `set`, but keeps a timer that is already set. */
  setOnce(name: Name, ms: number): void {
    if (!this.#timers.has(name)) this.set(name, ms);
  }

  cancel(name: Name): void {
    clearTimeout(this.#timers.get(name));
    this.#timers.delete(name);
  }

  has(name: Name): boolean {
    return this.#timers.has(name);
  }

  /** The timers that are set. */
  names(): Iterable<Name> {
    return this.#timers.keys();
  }

  cancelAll(): void {
    for (const name of this.#timers.keys()) this.cancel(name);
  }
}

/** The result of `work`, or undefined if it takes longer than `ms`. */
export async function within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  const ended = new AbortController();
  try {
    return await Promise.race([work, sleep(ms, undefined, { signal: ended.signal, ref: false })]);
  } finally {
    ended.abort();
  }
}
