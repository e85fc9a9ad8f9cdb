/** Finds the pools whose usage changed since the last report, for their status and metrics (ST-1, ST-3, MET-11). */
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
      } else if (last === undefined || !isSame(last, usage)) {
        this.#reported.set(name, usage);
        pools.push(usage);
      }
    }
    return pools.length + removed.length === 0 ? undefined : { kind: "poolUsage", pools, removed };
  }
}

function isSame(a: PoolUsage, b: PoolUsage): boolean {
  return (
    a.capacityV4 === b.capacityV4 &&
    a.capacityV6 === b.capacityV6 &&
    a.inUseV4 === b.inUseV4 &&
    a.inUseV6 === b.inUseV6 &&
    a.reservedV4 === b.reservedV4 &&
    a.reservedV6 === b.reservedV6
  );
}
