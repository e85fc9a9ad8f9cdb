/**
 * Keeps objects of the API server in their wanted state. It checks each object that may differ, and retries after failures.
 */

import { WorkQueue } from "../model/kube/index.ts";
import { hasStatus } from "../platform/kube/index.ts";
import { monotonicMs, NamedTimers } from "../platform/process/index.ts";
import { type ApiFailures, isOutage } from "./api-failures.ts";

/** An object needs fewer requests than this, unless another program changes it back each time. */
const maxRequestsPerObject = 20;

export interface ObjectKeeperOptions<Found> {
  /**
   * Sends the next request that brings the objects of this name closer to their wanted state, and takes the answer. It is
   * called until it returns undefined, which means that nothing differs. `early`: something that the request needs does not
   * exist yet, so it is called again later.
   */
  readonly next: (name: string, found: Found) => Promise<unknown> | "early" | undefined;
  /** Several keepers may share this. Then they report a failure once, and pause together. */
  readonly failures: ApiFailures;
  /** The number of names, or of groups of names, that are handled at the same time; default 1. */
  readonly atOnce?: number;
  /** Decides when a name is handled. Default: at once, and after a refusal again within 30 s. */
  readonly queue?: WorkQueue;
  /** Reads the existing objects for up to `together` names, which are then handled one after the other. */
  readonly read?: (names: readonly string[]) => Promise<Found>;
  readonly together?: number;
}

export class ObjectKeeper<Found = void> {
  readonly #options: ObjectKeeperOptions<Found>;
  readonly #queue: WorkQueue;
  readonly #timers = new NamedTimers<"work">(() => {
    this.#timerDueMs = Infinity;
    this.#work();
  });
  #timerDueMs = Infinity;
  #underWay = 0;
  #isRunning = false;

  constructor(options: ObjectKeeperOptions<Found>) {
    this.#options = options;
    this.#queue = options.queue ?? new WorkQueue({ firstDelayMs: 500, lastDelayMs: 30_000 });
  }

  /**
   * Begins to handle names. A further call ends a pause. Call it when a watch has delivered something, because then the API
   * server is available.
   */
  start(): void {
    this.#isRunning = true;
    this.#options.failures.pausedUntilMs = 0;
    this.#work();
  }

  /** Sends no further requests. Those under way are not cancelled. */
  stop(): void {
    this.#isRunning = false;
    this.#timerDueMs = Infinity;
    this.#timers.cancelAll();
  }

  /** Must be called when the wanted or the existing objects of this name may have changed. */
  check(name: string): void {
    this.#queue.add(name);
    this.#work();
  }

  /** Must be called when no object of this name is wanted or exists any more. */
  forget(name: string): void {
    this.#queue.forget(name);
  }

  #mayRequest(): boolean {
    return this.#isRunning && monotonicMs() >= this.#options.failures.pausedUntilMs;
  }

  #work(): void {
    const { atOnce = 1 } = this.#options;
    while (this.#underWay < atOnce) {
      const names = this.#take();
      if (names.length === 0) return this.#scheduleWork();
      void this.#keepAll(names);
    }
  }

  #take(): string[] {
    const { together = 1 } = this.#options;
    const names: string[] = [];
    while (names.length < together && this.#mayRequest()) {
      const name = this.#queue.take(monotonicMs());
      if (name === undefined) break;
      names.push(name);
    }
    return names;
  }

  #scheduleWork(): void {
    const dueMs = this.#queue.nextDueMs();
    if (dueMs === undefined || !this.#isRunning) return;
    const atMs = Math.max(dueMs, this.#options.failures.pausedUntilMs);
    if (atMs >= this.#timerDueMs) return;
    this.#timerDueMs = atMs;
    this.#timers.set("work", Math.max(1, atMs - monotonicMs()));
  }

  async #keepAll(names: readonly string[]): Promise<void> {
    this.#underWay++;
    const reading = this.#options.read?.(names);
    for (const name of names) await this.#keep(name, reading);
    this.#underWay--;
    this.#work();
  }

  async #keep(name: string, reading: Promise<Found> | undefined): Promise<void> {
    const { next, failures } = this.#options;
    try {
      const found = (await reading) as Found;
      for (let count = 0; this.#mayRequest(); count++) {
        if (count === maxRequestsPerObject)
          throw new Error("another writer keeps changing this object");
        const request = next(name, found);
        if (request === "early") return this.#queue.retry(name, monotonicMs());
        if (request === undefined) {
          if (count > 0) failures.succeeded();
          return this.#queue.done(name);
        }
        await request;
      }
      this.#requeue(name);
    } catch (error) {
      // If another program has deleted or changed the object, that is no failure. The new state is checked again.
      const isOvertaken = hasStatus(error, 404, 409, 410);
      if (this.#isRunning && !isOvertaken) failures.failed(error);
      if (isOutage(error)) this.#requeue(name);
      else this.#queue.retry(name, monotonicMs());
    }
  }

  /** Puts the name at the end of the queue, as the failure may concern only this name. */
  #requeue(name: string): void {
    this.#queue.add(name);
    this.#queue.done(name);
  }
}
