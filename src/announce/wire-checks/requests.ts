/**
 * The queue of addresses to check: first those that moved, then those with a doubtful result, then new ones, then all
 * others in turn.
 */

/**
 * Regular requests that are due within this time are sent together with the first. A process that is woken for each of
 * twenty a second uses five times as much CPU time.
 */
const togetherMs = 500;

/** Pause after a change of the owner, as the previous owner may still answer. */
const settleMs = 500;

export type Urgency = "moved" | "doubted" | "new";

export class Requests {
  /** Address -> when it is due. Each is added at the end, so the first one is the next. */
  readonly #urgent: Readonly<Record<Urgency, Map<string, number>>> = {
    moved: new Map(),
    doubted: new Map(),
    new: new Map(),
  };
  /** Address -> time of the last request. */
  readonly #asked = new Map<string, number>();

  add(ip: string, urgency: Urgency, nowMs: number): void {
    const isQueued = urgency === "new" && this.#urgent.moved.has(ip);
    if (isQueued) return;
    this.remove(ip);
    this.#urgent[urgency].set(ip, nowMs + (urgency === "doubted" ? 0 : settleMs));
  }

  /** Records a request that was sent. The address is due again after all others. */
  asked(ip: string, nowMs: number): void {
    this.remove(ip);
    this.#asked.set(ip, nowMs);
  }

  remove(ip: string): void {
    for (const queue of Object.values(this.#urgent)) queue.delete(ip);
    this.#asked.delete(ip);
  }

  /**
   * The next address, and when it is due, in milliseconds of the same clock; undefined: the queue is empty. `isGoing`:
   * a request is sent now, and others may be sent together with it.
   */
  next(
    nowMs: number,
    periodMs: number,
    isGoing = false,
  ): { readonly ip: string; readonly dueMs: number } | undefined {
    const earlyMs = isGoing ? togetherMs : 0;
    const heads = [...Object.values(this.#urgent), this.#asked].flatMap((queue) => {
      const [head] = queue;
      if (head === undefined) return [];
      return { ip: head[0], dueMs: head[1] + (queue === this.#asked ? periodMs - earlyMs : 0) };
    });
    const due = heads.find(({ dueMs }) => dueMs <= nowMs);
    return due ?? heads.sort((a, b) => a.dueMs - b.dueMs)[0];
  }
}
