/** How long a session waits before it connects again (BGP-44, BGP-45). Reads no clock. */

import { backOffMs } from "../../base/index.ts";

/**
 * How an attempt ended. `silent`: there was no answer; `refused`: the peer's kernel answered, but no BGP program did;
 * `denied`: the peer accepted TCP, and then hung up or one side sent a NOTIFICATION.
 */
export type AttemptFailure = "silent" | "refused" | "denied";

const shortLifeMs = 10_000;
/** A session that ends sooner was as good as refused. */
const noLifeMs = 2000;
/** The speaker does not listen, so a router that is back cannot call. It waits for the next attempt. */
const longestForAbsentMs = 2000;
const longestForDenyingMs = 3000;
/** For a router that goes on refusing, and writes each attempt to its log. */
const patientMs = 15_000;
/** Routers refuse for minutes by themselves: until an old session times out, or for BIRD's `error wait time` of up to 300 s. */
const patientAfterMs = 600_000;

export class RetryDelay {
  /** Between 0 and 1. */
  readonly #random: () => number;
  #nextMs = 0;
  /** The number of sessions in a row that the peer ended at once. */
  #flaps = 0;
  /** Since when the peer refuses every attempt, or ends every session early. */
  #deniedSinceMs: number | undefined;

  constructor(random: () => number) {
    this.#random = random;
  }

  /**
   * `livedMs`: how long the session was Established. `areRoutesRefused`: the peer ended it because of the routes, as it
   * will end the next one. Each of these sessions makes routes flap in the network.
   */
  afterSession(livedMs: number, nowMs: number, areRoutesRefused: boolean): number {
    this.#nextMs = 1000;
    if (livedMs >= shortLifeMs) {
      this.#forgetRefusals();
      return 0;
    }
    if (livedMs >= noLifeMs && !areRoutesRefused) this.#forgetRefusals();
    const deniedMs = this.#longestWhileDenied(nowMs);
    const maxMs = areRoutesRefused ? patientMs : deniedMs;
    const ms = backOffMs({ firstMs: 1000, maxMs }, this.#flaps);
    if (livedMs < noLifeMs || areRoutesRefused) this.#flaps += 1;
    return this.#withJitter(ms);
  }

  /** `tookMs`: how long the attempt lasted. Waiting for an answer counts as a part of the delay. */
  afterFailure(failure: AttemptFailure, tookMs: number, nowMs: number): number {
    if (failure === "denied") return this.#take(this.#longestWhileDenied(nowMs));
    this.#forgetRefusals();
    return Math.max(0, this.#take(longestForAbsentMs) - tookMs);
  }

  #forgetRefusals(): void {
    this.#deniedSinceMs = undefined;
    this.#flaps = 0;
  }

  #longestWhileDenied(nowMs: number): number {
    this.#deniedSinceMs ??= nowMs;
    return nowMs - this.#deniedSinceMs < patientAfterMs ? longestForDenyingMs : patientMs;
  }

  #take(maxMs: number): number {
    const delayMs = Math.min(this.#nextMs, maxMs);
    this.#nextMs = delayMs === 0 ? 1000 : 2 * delayMs;
    return this.#withJitter(delayMs);
  }

  /** It keeps many nodes from connecting to one router at the same moment. */
  #withJitter(ms: number): number {
    return ms * (0.75 + this.#random() / 2);
  }
}
