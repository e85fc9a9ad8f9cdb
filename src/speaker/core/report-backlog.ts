/**
 * Holds log lines and events back during a pass over many Services (L2-59). They cost as much as the announcements,
 * for which clients wait.
 */

/** A log line and an event for each of 10,000 Services. Beyond this the pass waits for its reports, and none is lost. */
const maxWaiting = 20_000;
/** Some milliseconds of work. */
const reportsPerTurn = 50;

export class ReportBacklog {
  /** A Set keeps the order, and drops its first entry without moving the others. */
  readonly #waiting = new Set<() => void>();
  #isHeld = false;
  #nextTurn: NodeJS.Immediate | undefined;

  /** Makes the report now, or later in the order of the calls. */
  add(report: () => void): void {
    if (!this.#isHeld && this.#waiting.size === 0) return report();
    this.#waiting.add(report);
    if (this.#waiting.size > maxWaiting) this.#make(reportsPerTurn);
  }

  hold(): void {
    this.#isHeld = true;
    clearImmediate(this.#nextTurn);
  }

  /** Makes the first reports now, and the others in the next turns of the event loop. */
  release(): void {
    this.#isHeld = false;
    clearImmediate(this.#nextTurn);
    this.#make(reportsPerTurn);
    if (this.#waiting.size > 0) this.#nextTurn = setImmediate(() => this.release());
  }

  /** Makes all reports now. */
  flush(): void {
    this.#make(Infinity);
    this.release();
  }

  #make(count: number): void {
    for (const report of this.#waiting.values().take(count)) {
      this.#waiting.delete(report);
      report();
    }
  }
}
