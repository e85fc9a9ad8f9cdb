/** How long members take to answer pings: a smoothed mean and its variation, as RFC 6298 section 2 does it for TCP. */

interface AckTime {
  readonly meanMs: number;
  readonly variationMs: number;
}

/** The first answer counts as at most this. If the member really is that slow, the next answers show it. */
const firstAckLimitMs = 50;
/**
 * A later answer counts as at most twice the worst time so far plus this, so that one late answer has no long effect.
 */
const outlierMarginMs = 10;

export class AckTimes {
  readonly #times = new Map<string, AckTime>();

  add(name: string, ms: number): void {
    const known = this.#times.get(name);
    if (known === undefined) {
      const meanMs = Math.min(ms, firstAckLimitMs);
      this.#times.set(name, { meanMs, variationMs: meanMs / 2 });
      return;
    }
    const limitedMs = Math.min(ms, 2 * this.worstMs(name) + outlierMarginMs);
    const variationMs =
      known.variationMs + (Math.abs(limitedMs - known.meanMs) - known.variationMs) / 4;
    this.#times.set(name, { meanMs: known.meanMs + (limitedMs - known.meanMs) / 8, variationMs });
  }

  forget(name: string): void {
    this.#times.delete(name);
  }

  /** Undefined before the first answer. */
  meanMs(name: string): number | undefined {
    return this.#times.get(name)?.meanMs;
  }

  /** Nearly all answers take less than this. 0 before the first one. */
  worstMs(name: string): number {
    const known = this.#times.get(name);
    return known === undefined ? 0 : known.meanMs + 4 * known.variationMs;
  }
}
