/**
 * Finds members that missed a message. Gossip sends each message a few times and to a few members only, so a member
 * misses one now and then. Heartbeats carry checksums of the members and claims that their sender knows. Two speakers
 * whose checksums differ for longer than a message needs to spread exchange their tables. If that does not help, they
 * do it ever more rarely.
 */

interface Difference {
  sinceMs: number;
  delayMs: number;
}

/** Some differences last: a speaker may hear of a Service late, or may not reach a member. */
const maxDelayMs = 60_000;

export class ChecksumComparison {
  readonly #differences = new Map<string, Difference>();

  /**
   * Whether to exchange tables with `name` now. The next exchanges follow after `delayMs`, then twice and four times
   * that.
   */
  isExchangeDue(
    name: string,
    checksums: { readonly own: number; readonly received: number },
    { nowMs, delayMs }: { readonly nowMs: number; readonly delayMs: number },
  ): boolean {
    if (checksums.own === checksums.received) {
      this.#differences.delete(name);
      return false;
    }
    const known = this.#differences.get(name);
    if (known === undefined) this.#differences.set(name, { sinceMs: nowMs, delayMs });
    if (known === undefined || nowMs - known.sinceMs < known.delayMs) return false;
    known.sinceMs = nowMs;
    known.delayMs = Math.min(2 * known.delayMs, maxDelayMs);
    return true;
  }

  forget(name: string): void {
    this.#differences.delete(name);
  }
}
