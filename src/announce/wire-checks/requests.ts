/**
 * The queue of addresses to check: first those that moved, then those with a doubtful result, then new ones, then all
 * others in turn.
 */
import { FifoMap } from "../../base/index.ts";

/**
 * Regular requests that are due within this time are sent together with the first. A process that is woken for each of
 * twenty a second uses five times as much CPU time.
 */
const togetherMs = 500;

/** Pause after a change of the owner, as the previous owner may still answer. */
const settleMs = 500;

/** The requests that a node sends at once. */
export const requestsAtOnce = 10;

/** At rest all periods are longer by this factor, as each request wakes two speakers. */
export const slowdown = 3.75;

export type Urgency = "moved" | "doubted" | "new";

export interface NextRequest {
  readonly ip: string;
  readonly dueMs: number;
}

/** The times between two regular requests for an address. */
export interface RequestPeriod {
  readonly shortestMs: number;
  readonly longestMs: number;
  /** Until then the periods were those of rest. */
  readonly hurriedMs?: number;
}

export class Requests {
  /** Address -> when it is due, in the order of urgency. */
  readonly #urgent: Readonly<Record<Urgency, FifoMap<string, number>>> = {
    moved: new FifoMap(),
    doubted: new FifoMap(),
    new: new FifoMap(),
  };
  readonly #urgentQueues = Object.values(this.#urgent);
  /** Address -> time of the last request. */
  readonly #asked = new FifoMap<string, number>();
  #lastMs = 0;
  /** How many more regular requests may go with those of `#lastMs`. */
  #room = 0;

  add(ip: string, urgency: Urgency, nowMs: number): void {
    const isQueued = urgency === "new" && this.#urgent.moved.has(ip);
    if (isQueued) return;
    this.remove(ip);
    this.#urgent[urgency].push(ip, nowMs + (urgency === "doubted" ? 0 : settleMs));
  }

  /** Records a request that was sent. The address is due again after all others. */
  asked(ip: string, nowMs: number): void {
    if (nowMs !== this.#lastMs) this.#room = this.#asked.has(ip) ? requestsAtOnce : 0;
    this.#room--;
    this.#lastMs = nowMs;
    this.remove(ip);
    this.#asked.push(ip, nowMs);
  }

  remove(ip: string): void {
    for (const queue of this.#urgentQueues) queue.delete(ip);
    this.#asked.delete(ip);
  }

  /**
   * The next address, and when it is due, in milliseconds of the same clock; undefined: the queue is empty. `isGoing`:
   * a request is sent now, and others may be sent together with it.
   */
  next(nowMs: number, period: RequestPeriod, isGoing = false): NextRequest | undefined {
    let earliest: NextRequest | undefined;
    for (const { first } of this.#urgentQueues) {
      if (first === undefined || (earliest && earliest.dueMs <= first[1])) continue;
      earliest = { ip: first[0], dueMs: first[1] };
      if (earliest.dueMs <= nowMs) return earliest;
    }
    const regular = this.#nextRegular(period, isGoing);
    return regular && (!earliest || regular.dueMs < earliest.dueMs) ? regular : earliest;
  }

  /**
   * The first pass is as quick as it may be. Later ones are spread over the whole period, so they begin early: otherwise
   * each would repeat that burst.
   */
  #nextRegular(
    { shortestMs, longestMs, hurriedMs = Number.NEGATIVE_INFINITY }: RequestPeriod,
    isGoing: boolean,
  ): NextRequest | undefined {
    const { first, size } = this.#asked;
    if (first === undefined) return undefined;
    const [ip, askedMs] = first;
    const evenMs =
      this.#lastMs + (isGoing && this.#room > 0 ? 0 : (longestMs * requestsAtOnce) / size);
    const lastMs = askedMs + longestMs - (isGoing ? togetherMs : 0);
    if (size <= requestsAtOnce) return { ip, dueMs: lastMs };
    // Time at rest counts less, or most addresses would be overdue at its end.
    const restedMs = Math.max(0, hurriedMs - askedMs) * (1 - 1 / slowdown);
    return { ip, dueMs: Math.min(Math.max(evenMs, askedMs + shortestMs), lastMs + restedMs) };
  }
}
