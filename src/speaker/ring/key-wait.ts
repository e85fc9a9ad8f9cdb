/**
 * A speaker that starts with a key that the running speakers do not have yet would announce every address beside its owner.
 * It leaves layer 2 to them until they have the key or are gone (ML-194).
 */

import type { KeyAnswer } from "../../platform/gossip/index.ts";
import type { Logger } from "../../platform/process/index.ts";

export interface KeyWaitOptions {
  readonly logger: Logger;
  readonly ask: (address: string) => Promise<KeyAnswer>;
  readonly isMember: (address: string) => boolean;
  /** Joins a speaker that has the key now. */
  readonly join: (address: string) => void;
  /** Whether another member of this speaker's ring does not wait, and so expects it to announce its share. */
  readonly isNeeded: () => boolean;
  readonly onEnd: () => void;
}

/** The field of the metadata by which a member says that it waits. */
export const keyWaitField = "keywait";

const tickMs = 250;
/** Longer than kubelets take to update a mounted Secret. After that the keys differ for good, and serving matters more. */
const maxTicks = (3 * 60_000) / tickMs;
/** A member that starts says that it waits a moment after it has joined. */
const maxNeededTicks = 2000 / tickMs;

export class KeyWait {
  readonly #options: KeyWaitOptions;
  /** Addresses of speakers that had another key and are no members yet; the first one is asked next. */
  readonly #others: string[];
  readonly #timer = setInterval(() => this.#tick(), tickMs);
  #ticks = 0;
  #neededTicks = 0;
  #isAsking = false;
  #isOver = false;

  constructor(others: readonly string[], options: KeyWaitOptions) {
    this.#options = options;
    this.#others = [...others];
    const msg =
      "running speakers have another key of gossip; this one announces nothing by layer 2 until they have its key or are gone, for 3 minutes at most";
    options.logger.warn({ op: "gossipKey", speakers: others.slice(0, 5), msg });
  }

  get isWaiting(): boolean {
    return !this.#isOver;
  }

  stop(): void {
    this.#isOver = true;
    clearInterval(this.#timer);
  }

  #tick(): void {
    this.#neededTicks = this.#options.isNeeded() ? this.#neededTicks + 1 : 0;
    if (this.#neededTicks >= maxNeededTicks) this.#end("speakers with the same key announce");
    else if (++this.#ticks >= maxTicks) this.#end("the keys still differ", "warn");
    else if (this.#isAsking) return;
    else if (this.#others.length === 0) this.#end("no speaker with another key is left");
    else void this.#ask();
  }

  /** One speaker with another key is reason enough to wait, so a large cluster gets few requests. */
  async #ask(): Promise<void> {
    this.#isAsking = true;
    while (this.#others.length > 0 && !this.#isOver) {
      const address = this.#others.shift()!;
      if (this.#options.isMember(address)) continue;
      const answer = await this.#options.ask(address);
      if (answer === "silent") continue;
      if (answer === "same-key" && !this.#isOver) this.#options.join(address);
      this.#others.push(address);
      break;
    }
    this.#isAsking = false;
  }

  #end(why: string, level: "info" | "warn" = "info"): void {
    this.stop();
    this.#options.logger[level]({ op: "gossipKey", msg: `the wait for the key is over: ${why}` });
    this.#options.onEnd();
  }
}
