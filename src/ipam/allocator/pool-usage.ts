/** How full the pools are, for metrics and status (MET-10). */
import type { Pool } from "../../model/config/index.ts";
import { prefixLast, prefixSize, type Family, type Prefix } from "../../protocols/ip/index.ts";

const maxInt64 = 2n ** 63n - 1n;

/** How many addresses of the family the pool can give. */
export function poolCapacity(pool: Pool, family: Family): bigint {
  const prefixes = pool.prefixes.filter((prefix) => prefix.family === family);
  return saturate(prefixes.reduce((sum, one) => sum + usableCount(one, pool.avoidBuggyIps), 0n));
}

/** Limits a number to the maximum of int64. MetalLB overflows here. */
export function saturate(count: bigint): bigint {
  return count > maxInt64 ? maxInt64 : count;
}

function usableCount(prefix: Prefix, avoidBuggyIps: boolean): bigint {
  const size = prefixSize(prefix);
  if (size >= 2n ** 62n) return maxInt64;
  if (!avoidBuggyIps || prefix.family === 6) return size;
  // Every /24 inside the prefix loses its first and its last address. A longer prefix loses only those that it contains.
  if (prefix.bits <= 24) return size - 2n * (size >> 8n);
  const startsBuggy = (prefix.first & 0xffn) === 0n;
  const endsBuggy = (prefixLast(prefix) & 0xffn) === 0xffn;
  return size - BigInt(startsBuggy) - BigInt(endsBuggy);
}
