/** Limits how many tasks run at the same time. The others wait in the order of their arrival, urgent ones first. */

export class Limiter {
  readonly #maxRunning: number;
  readonly #urgent: (() => void)[] = [];
  readonly #others: (() => void)[] = [];
  #running = 0;

  constructor(maxRunning: number) {
    this.#maxRunning = maxRunning;
  }

  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** If there is room, the task begins before this returns. */
  async run<T>(task: () => Promise<T>, { isUrgent = false } = {}): Promise<T> {
    if (this.#running < this.#maxRunning) this.#running++;
    else await new Promise<void>((begin) => (isUrgent ? this.#urgent : this.#others).push(begin));
    try {
      return await task();
    } finally {
      // The place is handed over, so that a new task cannot pass those that wait.
      const beginNext = this.#urgent.shift() ?? this.#others.shift();
      if (beginNext === undefined) this.#running--;
      else beginNext();
    }
  }
}
