/** The status of an IPAddressPool: the exact numbers of assigned and available addresses (ST-1, ST-2). */
import type { IPAddressPool } from "../kube/index.ts";

/** All numbers are limited to int64: 9223372036854775807 stands for this number or more. */
export interface PoolUsage {
  readonly pool: string;
  readonly capacity: bigint;
  readonly capacityV4: bigint;
  readonly capacityV6: bigint;
  /** The number of addresses that are held; a shared one counts once. */
  readonly inUse: bigint;
  readonly inUseV4: bigint;
  readonly inUseV6: bigint;
  /** Reserved addresses that no Service holds; absent if the pool has no reservations. */
  readonly reservedV4?: bigint;
  readonly reservedV6?: bigint;
}

/** Each number is an int64. */
export interface PoolStatus {
  readonly assignedIPv4: bigint;
  readonly assignedIPv6: bigint;
  readonly availableIPv4: bigint;
  readonly availableIPv6: bigint;
  /** Present if the pool reserves addresses. */
  readonly reservedIPv4?: bigint;
  readonly reservedIPv6?: bigint;
}

/** The fields with numbers. They may be too large for a double, so they are read as bigints. */
export const poolCounters: ReadonlySet<keyof PoolStatus> = new Set([
  "assignedIPv4",
  "assignedIPv6",
  "availableIPv4",
  "availableIPv6",
  "reservedIPv4",
  "reservedIPv6",
]);

/** The status for a usage. Addresses are available if they are neither held nor reserved (ST-1). */
export function poolStatusOf(usage: PoolUsage): PoolStatus {
  const { reservedV4, reservedV6 } = usage;
  return {
    assignedIPv4: usage.inUseV4,
    assignedIPv6: usage.inUseV6,
    availableIPv4: usage.capacityV4 - usage.inUseV4 - (reservedV4 ?? 0n),
    availableIPv6: usage.capacityV6 - usage.inUseV6 - (reservedV6 ?? 0n),
    ...(reservedV4 !== undefined && { reservedIPv4: reservedV4 }),
    ...(reservedV6 !== undefined && { reservedIPv6: reservedV6 }),
  };
}

/** Whether the stored status has exactly these numbers. A number that may have lost digits counts as different. */
export function showsPoolStatus(stored: IPAddressPool["status"], wanted: PoolStatus): boolean {
  if (stored === undefined) return false;
  return [...poolCounters].every((name) => {
    const value: unknown = stored[name];
    if (value === undefined) return wanted[name] === undefined;
    if (typeof value === "bigint") return value === wanted[name];
    return Number.isSafeInteger(value) && BigInt(value as number) === wanted[name];
  });
}
