/** Work that looks at all Services after a change of one. While thousands arrive, it gets a tenth of the time (ML-206). */
import { monotonicMs, NamedTimers } from "../../platform/process/index.ts";

const pauseFactor = 10;
const maxPauseMs = 1000;

export class GatheredWork {
  readonly #gatherMs: number;
  readonly #timers: NamedTimers<"work">;
  #freeMs = 0;

  constructor(gatherMs: number, work: () => void) {
    this.#gatherMs = gatherMs;
    this.#timers = new NamedTimers(() => {
      const startMs = monotonicMs();
      work();
      const endMs = monotonicMs();
      this.#freeMs = endMs + Math.min(pauseFactor * (endMs - startMs), maxPauseMs);
    });
  }

  /** All calls before the work begins share it. */
  request(): void {
    this.#timers.setOnce("work", Math.max(this.#gatherMs, Math.ceil(this.#freeMs - monotonicMs())));
  }

  cancel(): void {
    this.#timers.cancelAll();
  }
}
