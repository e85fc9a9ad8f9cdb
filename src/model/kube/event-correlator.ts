/** Limits events as Kubernetes does: repeated ones are counted in one object, and there is a limit for each object. */

import { TokenBucket } from "../../base/index.ts";
import type { EventReason } from "./event-reasons.ts";
import type { KubeEvent, ObjectReference } from "./objects.ts";

/** An event that a program wants to record for an object. */
export interface EventNote<Reason extends string = EventReason> {
  readonly object: ObjectReference;
  readonly type: KubeEvent["type"];
  readonly reason: Reason;
  readonly message: string;
  /** The content of the event as data. If the event is repeated, the annotations of the first one are kept. */
  readonly annotations?: Readonly<Record<string, string>>;
}

export type EventAction =
  | { readonly kind: "create"; readonly key: string; readonly count: number }
  /** Increase the count of the event that was created under `name`. */
  | {
      readonly kind: "patch";
      readonly key: string;
      readonly name: string;
      readonly count: number;
    }
  | { readonly kind: "drop" };

const maxEntries = 4096;
const burstPerObject = 25;
const refillMs = 300_000;
/** An event that comes again after this time is a new one. Else those of deleted objects would fill the table. */
const keptMs = 900_000;
const sweepMs = 60_000;

interface KnownEvent {
  readonly name?: string;
  readonly count: number;
  readonly lastMs: number;
}

/** Stores up to 4096 recent events, and how many more each object may have: 25, and then one every 5 minutes. */
export class EventCorrelator {
  readonly #known = new Map<string, KnownEvent>();
  readonly #budgets = new Map<string, TokenBucket>();
  #sweepDueMs = 0;

  /** The entries of both tables. */
  get size(): number {
    return this.#known.size + this.#budgets.size;
  }

  /** Decides what to do with an event. `nowMs` are monotonic milliseconds. */
  take(note: EventNote<string>, nowMs: number): EventAction {
    if (nowMs >= this.#sweepDueMs) this.#sweep(nowMs);
    if (!this.#spend(objectText(note.object), nowMs)) return { kind: "drop" };
    const key = [objectText(note.object), note.type, note.reason, note.message].join("\n");
    const known = this.#known.get(key);
    const count = (known?.count ?? 0) + 1;
    setNewest(this.#known, key, { ...known, count, lastMs: nowMs });
    if (known?.name === undefined) return { kind: "create", key, count: 1 };
    return { kind: "patch", key, name: known.name, count };
  }

  /** Stores the name under which the event of `key` was created; undefined: the API server has deleted it. */
  created(key: string, name: string | undefined): void {
    const { count = 1, lastMs = this.#sweepDueMs } = this.#known.get(key) ?? {};
    if (name === undefined) this.#known.delete(key);
    else setNewest(this.#known, key, { name, count, lastMs });
  }

  #sweep(nowMs: number): void {
    this.#sweepDueMs = nowMs + sweepMs;
    for (const [key, { lastMs }] of this.#known)
      if (nowMs - lastMs >= keptMs) this.#known.delete(key);
    for (const [object, budget] of this.#budgets)
      if (budget.available(nowMs) >= burstPerObject) this.#budgets.delete(object);
  }

  #spend(object: string, nowMs: number): boolean {
    const budget = this.#budgets.get(object) ?? new TokenBucket(burstPerObject, refillMs);
    if (!budget.spend(nowMs)) return false;
    setNewest(this.#budgets, object, budget);
    return true;
  }
}

function objectText(object: ObjectReference): string {
  return [object.kind, object.namespace, object.name, object.uid].join("/");
}

/** Stores `value` as the newest entry, and deletes the oldest ones beyond the limit. */
function setNewest<V>(map: Map<string, V>, key: string, value: V): void {
  map.delete(key);
  map.set(key, value);
  for (const oldest of map.keys()) {
    if (map.size <= maxEntries) break;
    map.delete(oldest);
  }
}
