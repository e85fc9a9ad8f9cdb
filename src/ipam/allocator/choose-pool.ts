/** Which pools may serve a service, and in which order they are tried (IPAM-20..24). */
import { matchesAnySelector, type Pool } from "../../model/config/index.ts";
import type { Labels } from "../../model/kube/index.ts";

/** The properties of a Service that a pool's `serviceAllocation` can select. */
export interface PoolApplicant {
  readonly namespace: string;
  readonly labels: Labels;
}

/** The pools for Services that name no pool. Both lists are in the order in which the pools are tried. */
export interface PoolOrder {
  /** Pools with a `serviceAllocation`, which are tried first. */
  readonly pinned: readonly Pool[];
  readonly general: readonly Pool[];
}

/** Orders pools by priority and then by name, so that equal inputs lead to equal addresses (IPAM-20, IPAM-21). */
export function orderPools(pools: Iterable<Pool>): PoolOrder {
  const automatic = [...pools].filter(({ autoAssign }) => autoAssign);
  automatic.sort((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1));
  return {
    pinned: automatic.filter(({ serviceAllocation }) => serviceAllocation !== undefined),
    general: automatic.filter(({ serviceAllocation }) => serviceAllocation === undefined),
  };
}

/** Priority 1 is tried first; 0 means none and comes last. */
function rank({ serviceAllocation }: Pool): number {
  const priority = serviceAllocation?.priority ?? 0;
  return priority > 0 ? priority : Number.MAX_SAFE_INTEGER;
}

/** Whether the pool may serve the Service at all, even if the Service names it (IPAM-23). */
export function admits({ serviceAllocation }: Pool, applicant: PoolApplicant): boolean {
  if (serviceAllocation === undefined) return true;
  const { namespaces, serviceSelectors } = serviceAllocation;
  if (namespaces.size > 0 && !namespaces.has(applicant.namespace)) return false;
  return serviceSelectors.length === 0 || matchesAnySelector(serviceSelectors, applicant.labels);
}

/**
 * Whether the `serviceAllocation` of the pool selects the Service (IPAM-20). If it contains no namespaces and selectors, any
 * Service may name the pool, but none gets an address of it automatically (CFG-15).
 */
export function isPinnedTo(pool: Pool, applicant: PoolApplicant): boolean {
  const allocation = pool.serviceAllocation;
  if (allocation === undefined || !admits(pool, applicant)) return false;
  return allocation.namespaces.size > 0 || allocation.serviceSelectors.length > 0;
}
