/**
 * Limits how often heartbeats alone keep a suspect alive. An attacker can record the heartbeats of an earlier process
 * and send them again, which would keep a dead member alive for ever. Answers to pings cannot be recorded in advance,
 * because they repeat the number of the ping.
 */

/** In a row, without an answered ping. */
const maxExtensions = 3;

export class HeartbeatExtensions {
  readonly #granted = new Map<string, number>();

  /** Whether heartbeats may keep the member alive once more. */
  grant(name: string): boolean {
    if (this.areExhausted(name)) return false;
    this.#granted.set(name, (this.#granted.get(name) ?? 0) + 1);
    return true;
  }

  /** If true, the heartbeats of the member prove nothing until it answers a ping. */
  areExhausted(name: string): boolean {
    return (this.#granted.get(name) ?? 0) >= maxExtensions;
  }

  /** The member answered a ping, or has left the ring. */
  reset(name: string): void {
    this.#granted.delete(name);
  }
}
