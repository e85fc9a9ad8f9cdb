/**
 * Notices when the API server accepts requests again. It asks once a second for the whole program. So no part misses
 * the return during a long pause, and a server that has just started is not flooded.
 */
import { setTimeout as sleep } from "node:timers/promises";

const askEveryMs = 1_000;

export class ServerReturn {
  readonly #isReady: () => Promise<boolean>;
  readonly #waiting = new Set<() => void>();
  #isAsking = false;

  /** `isReady` sends one request to the server, with a short timeout. */
  constructor(isReady: () => Promise<boolean>) {
    this.#isReady = isReady;
  }

  /**
   * Calls back once when the server was away and is ready again. If it was ready all the time, there is no call,
   * because the failure has another cause. Calling the result cancels this.
   */
  await(callback: () => void): () => void {
    this.#waiting.add(callback);
    if (!this.#isAsking) void this.#askOn();
    return () => void this.#waiting.delete(callback);
  }

  async #askOn(): Promise<void> {
    this.#isAsking = true;
    let wasAway = false;
    for (;;) {
      // Begins with a pause, because most interruptions are over after it. Its length is random, because every speaker
      // of the cluster does this.
      await sleep(askEveryMs * (0.5 + Math.random() / 2), undefined, { ref: false });
      if (this.#waiting.size === 0) break;
      const isReady = await this.#isReady();
      if (isReady && wasAway) this.#callBack();
      wasAway = !isReady;
    }
    this.#isAsking = false;
  }

  #callBack(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const callback of waiting) callback();
  }
}
