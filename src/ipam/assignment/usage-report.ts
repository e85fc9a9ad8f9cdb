/** Finds the pools whose usage changed since the last report, for their status and metrics (ST-1, ST-3, MET-11). */
import { isSameValue } from "../../base/index.ts";
import type { Allocator } from "../allocator/index.ts";
import type { PoolUsage } from "../../model/status/index.ts";
import type { PoolUsageChange } from "./reconciler-messages.ts";

export class UsageReport {
  readonly #reported = new Map<string, PoolUsage>();

  /** Undefined if nothing changed since the last report. */
  take(allocator: Allocator): PoolUsageChange | undefined {
    const pools: PoolUsage[] = [];
    const removed: string[] = [];
    for (const name of allocator.takeTouched()) {
      const last = this.#reported.get(name);
      const usage = allocator.usageOf(name);
      if (usage === undefined) {
        if (this.#reported.delete(name)) removed.push(name);
      } else if (!isSameValue(last, usage)) {
        this.#reported.set(name, usage);
        pools.push(usage);
      }
    }
    return pools.length + removed.length === 0 ? undefined : { kind: "poolUsage", pools, removed };
  }
}
