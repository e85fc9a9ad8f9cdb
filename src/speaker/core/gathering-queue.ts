/**
 * A work queue that collects names for a while, so that one request reads the objects of many. Then it returns them at
 * a limited rate.
 */

import { TokenBucket } from "../../base/index.ts";
import { WorkQueue } from "../../model/kube/index.ts";

export interface GatheringOptions {
  readonly gatherMs: number;
  /** Names returned at once, and then one more every `everyMs`; default: no limit. */
  readonly atOnce?: number;
  readonly everyMs?: number;
  /** How long names are collected after the limit was reached. */
  readonly roundMs?: number;
  /** Attempts for a name that fails; default: no limit. */
  readonly maxTries?: number;
}

export class GatheringQueue extends WorkQueue {
  readonly #gatherMs: number;
  readonly #roundMs: number;
  readonly #budget: TokenBucket;
  /** When collecting ends; undefined: no name was due at the last call. */
  #gatherUntilMs: number | undefined;

  constructor({ gatherMs, atOnce, everyMs, roundMs = 0, maxTries = Infinity }: GatheringOptions) {
    super({ maxTries: maxTries });
    this.#gatherMs = gatherMs;
    this.#roundMs = roundMs;
    this.#budget = new TokenBucket(atOnce ?? Infinity, everyMs ?? 1);
  }

  override take(nowMs: number): string | undefined {
    if ((super.nextDueMs() ?? Infinity) > nowMs) {
      this.#gatherUntilMs = undefined;
      return undefined;
    }
    this.#gatherUntilMs ??= nowMs + this.#gatherMs;
    if (nowMs < this.#gatherUntilMs) return undefined;
    if (this.#budget.spend(nowMs)) return super.take(nowMs);
    this.#gatherUntilMs = nowMs + this.#roundMs;
    return undefined;
  }

  override nextDueMs(): number | undefined {
    const dueMs = super.nextDueMs();
    return dueMs === undefined ? undefined : Math.max(dueMs, this.#gatherUntilMs ?? 0);
  }
}
