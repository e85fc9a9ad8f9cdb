/**
 * Timers of periodic work. A wake-up costs more CPU time than most of that work. So while the process wakes regularly
 * anyway, they run with the last such wake-up before they are due (ML-204).
 */
import { monotonicMs } from "./clock.ts";

export class SharedTimer {
  static readonly #pending = new Set<SharedTimer>();
  static #isSharing = false;
  /** No timer is due before. */
  static #firstDueMs = 0;
  /** Counts the wake-ups, so that a timer that is set in one waits for the next. */
  static #round = 0;
  readonly #work: () => void;
  #dueMs = 0;
  #setInRound = 0;
  #everyMs: number | undefined;
  #own: NodeJS.Timeout | undefined;

  /** It does not keep the process alive. */
  constructor(work: () => void) {
    this.#work = work;
  }

  static every(ms: number, work: () => void): SharedTimer {
    const timer = new SharedTimer(work);
    timer.#everyMs = ms;
    timer.set(ms);
    return timer;
  }

  /** Runs the timers that are due before `nextMs`. The caller must call again by then, or call `endSharing`. */
  static share(nextMs: number): void {
    if (!this.#isSharing) for (const timer of this.#pending) clearTimeout(timer.#own);
    this.#isSharing = true;
    if (this.#firstDueMs >= nextMs) return;
    this.#firstDueMs = Number.POSITIVE_INFINITY;
    const round = ++this.#round;
    for (const timer of this.#pending) {
      if (timer.#dueMs < nextMs && timer.#setInRound !== round) timer.#run();
      else if (timer.#dueMs < this.#firstDueMs) this.#firstDueMs = timer.#dueMs;
    }
  }

  static endSharing(): void {
    if (!this.#isSharing) return;
    this.#isSharing = false;
    for (const timer of this.#pending) timer.set(Math.max(0, timer.#dueMs - monotonicMs()));
  }

  /** Replaces the time that was set before. */
  set(ms: number): void {
    this.#dueMs = monotonicMs() + ms;
    this.#setInRound = SharedTimer.#round;
    SharedTimer.#pending.add(this);
    SharedTimer.#firstDueMs = Math.min(SharedTimer.#firstDueMs, this.#dueMs);
    if (SharedTimer.#isSharing) return;
    clearTimeout(this.#own);
    this.#own = setTimeout(() => this.#run(), ms).unref();
  }

  cancel(): void {
    clearTimeout(this.#own);
    SharedTimer.#pending.delete(this);
  }

  #run(): void {
    if (!SharedTimer.#pending.has(this)) return;
    if (this.#everyMs === undefined) SharedTimer.#pending.delete(this);
    else this.set(this.#everyMs);
    this.#work();
  }
}
