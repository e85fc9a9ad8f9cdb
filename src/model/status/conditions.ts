/** Merges lists of conditions. Each type of condition has its own writer. */
import type { Condition } from "../kube/index.ts";

/**
 * The conditions `before` with these updates; undefined if nothing changes. `now` is RFC 3339 with whole seconds, and becomes
 * the transition time of conditions whose status changes.
 */
export function mergeConditions(
  before: readonly Condition[],
  updates: readonly Omit<Condition, "lastTransitionTime">[],
  now: string,
): Condition[] | undefined {
  const after = new Map(before.map((condition) => [condition.type, condition]));
  for (const condition of updates) {
    const known = after.get(condition.type);
    const isSame = known?.status === condition.status;
    const lastTransitionTime = isSame ? known.lastTransitionTime : now;
    after.set(condition.type, { ...condition, lastTransitionTime });
  }
  const merged = [...after.values()];
  const isEqual =
    before.length === merged.length &&
    before.every((condition, at) => isAlike(condition, merged[at]));
  return isEqual ? undefined : merged;
}

function isAlike(a: Condition, b: Condition | undefined): boolean {
  return a.status === b?.status && a.reason === b.reason && a.message === b.message;
}
