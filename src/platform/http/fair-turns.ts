/**
 * Limits how many tasks run at the same time. Tasks of one source wait for each other, and not for those of other
 * sources. So a client with many requests hardly delays the others.
 */

export interface FairTurnsOptions {
  /** The maximum number of running tasks, in total and for one source. */
  readonly maxConcurrent: number;
  readonly maxPerClient: number;
  /** The maximum number of waiting tasks of one source. Further ones are refused at once. */
  readonly maxWaiting: number;
}

/** Too many tasks of this source are waiting. */
export class TurnRefused extends Error {}

interface Source {
  atWork: number;
  readonly waiting: (() => void)[];
}

export class FairTurns {
  readonly #options: FairTurnsOptions;
  /** A source moves to the end when one of its tasks starts. */
  readonly #sources = new Map<string, Source>();
  #atWork = 0;

  constructor(options: FairTurnsOptions) {
    this.#options = options;
  }

  /** Runs the task when its turn comes. Rejects with `TurnRefused`, or with the error of the task. */
  async run<T>(source: string, work: () => Promise<T>): Promise<T> {
    await this.#turn(source);
    try {
      return await work();
    } finally {
      this.#end(source);
    }
  }

  #turn(name: string): Promise<void> | undefined {
    const source = this.#sources.get(name) ?? { atWork: 0, waiting: [] };
    this.#sources.set(name, source);
    if (source.waiting.length >= this.#options.maxWaiting) {
      throw new TurnRefused("too many requests at once: try again later");
    }
    const turn = new Promise<void>((begin) => source.waiting.push(begin));
    this.#beginAll();
    return turn;
  }

  #end(name: string): void {
    const source = this.#sources.get(name);
    this.#atWork--;
    if (source !== undefined && --source.atWork === 0 && source.waiting.length === 0) {
      this.#sources.delete(name);
    }
    this.#beginAll();
  }

  #beginAll(): void {
    while (this.#atWork < this.#options.maxConcurrent) {
      const next = this.#next();
      if (next === undefined) return;
      const [name, source] = next;
      source.atWork++;
      this.#atWork++;
      this.#sources.delete(name);
      this.#sources.set(name, source);
      source.waiting.shift()?.();
    }
  }

  /** The next source: the one with the fewest running tasks, and of equal ones the one that has waited longest. */
  #next(): [string, Source] | undefined {
    const { maxPerClient } = this.#options;
    let best: [string, Source] | undefined;
    for (const entry of this.#sources) {
      const { atWork, waiting } = entry[1];
      const isReady = waiting.length > 0 && atWork < maxPerClient;
      if (isReady && atWork < (best?.[1].atWork ?? maxPerClient)) best = entry;
    }
    return best;
  }
}
