/**
 * Addresses that no machine should have. A machine that answers for them too does not just share one address: it is a
 * proxy.
 */

import {
  type Config,
  isBuggyAddress,
  type Pool,
  poolContaining,
} from "../../model/config/index.ts";
import {
  formatAddress,
  type IpAddress,
  parseAddress,
  prefixLast,
} from "../../protocols/ip/index.ts";

/** Addresses next to the conflicting one: a proxy may answer for a part of the pool only. */
const wantedNear = 2;
const maxNear = 20;
/** Addresses at the end of the pool, where another load balancer on the same pool uses the fewest. */
const wantedLast = 2;
const maxTried = 1000;
/** With fewer addresses, one machine with two addresses would count as a proxy. */
const wanted = 3;
/**
 * Used if the pool has too few free addresses. RFC 5737 and RFC 3849 reserve them for documentation, so only a machine
 * that answers for every address answers for them.
 */
const inDocuments = {
  4: ["192.0.2.253", "198.51.100.253", "203.0.113.253"],
  6: ["2001:db8::fd:1", "2001:db8::fd:2", "2001:db8::fd:3"],
} as const;

/** Free addresses of the pool that contains the address, then reserved ones. */
export function freeAddresses(
  ip: IpAddress,
  config: Config | undefined,
  isUsed: (ip: string) => boolean,
): readonly IpAddress[] {
  const chosen = new Map<string, IpAddress>([[formatAddress(ip), ip]]);
  const choose = (count: number, candidates: Iterable<IpAddress>): void => {
    let left = count;
    for (const candidate of candidates) {
      if (left <= 0) return;
      const text = formatAddress(candidate);
      if (chosen.has(text) || isOfNetwork(candidate) || isUsed(text)) continue;
      chosen.set(text, candidate);
      left--;
    }
  };
  const pool = config && poolContaining(config, ip);
  if (config !== undefined && pool !== undefined) {
    const isOfPool = (ip: IpAddress): boolean => poolContaining(config, ip) === pool;
    choose(wantedNear, near(ip).filter(isOfPool));
    choose(wantedLast, fromTheEnd(pool, ip));
  }
  const others = inDocuments[ip.family].flatMap((text) => parseAddress(text) ?? []);
  choose(wanted + 1 - chosen.size, others);
  return [...chosen.values()].slice(1);
}

/** Broadcast addresses, and the subnet-router anycast addresses of IPv6 (RFC 4291 section 2.6.1). */
function isOfNetwork(ip: IpAddress): boolean {
  return isBuggyAddress(ip) || (ip.value & 0xffffn) === 0n;
}

/** Nearby addresses, the nearest first. */
function near({ family, value }: IpAddress): IpAddress[] {
  const steps = Array.from({ length: maxNear }, (_, index) => BigInt(index + 1));
  const all = steps.flatMap((step) => [value + step, value - step]);
  return all.filter((value) => value > 0n).map((value) => ({ family, value: value }));
}

function* fromTheEnd({ prefixes }: Pool, { family }: IpAddress): Iterable<IpAddress> {
  let left = maxTried;
  for (const prefix of prefixes.toReversed().filter((prefix) => prefix.family === family)) {
    for (let value = prefixLast(prefix); value >= prefix.first; value--) {
      if (left-- === 0) return;
      yield { family, value };
    }
  }
}
