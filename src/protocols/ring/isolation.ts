/**
 * Whether this speaker hears any other. One that hears nobody cannot tell their death from a fault of its own cable, so
 * it keeps its verdicts to itself (ML-181).
 */

/** At rest a speaker hears at least the answer to its own ping, once a second. */
const deafAfterMs = 1200;

export class Isolation {
  #heardMs: number | undefined;
  /** It stays set until a packet comes, although the limit of silence rises when the last watched member is gone. */
  #isIsolated = false;

  /** Returns true if the packet ends an isolation: one that was noticed, or a silence of `limitMs`. */
  heard(limitMs: number, nowMs: number): boolean {
    const wasIsolated = this.isIsolated(limitMs, nowMs);
    this.#isIsolated = false;
    this.#heardMs = nowMs;
    return wasIsolated;
  }

  /** This speaker did not run, so it could not hear anything. */
  excludePause(nowMs: number): void {
    if (this.#heardMs !== undefined) this.#heardMs = nowMs;
  }

  /** `limitMs`: the longest time without a packet in a ring that works. */
  isIsolated(limitMs: number, nowMs: number): boolean {
    this.#isIsolated ||= nowMs - (this.#heardMs ?? nowMs) > limitMs;
    return this.#isIsolated;
  }

  /** Whether this speaker may be one that sends and cannot receive (ML-183). */
  isDeaf(nowMs: number): boolean {
    return nowMs - (this.#heardMs ?? nowMs) > deafAfterMs;
  }
}
