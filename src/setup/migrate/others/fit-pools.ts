/** Makes the pools of another load balancer fit MetalLB's rules and the addresses that Services have (MIG-45, MIG-46). */
import { asksForDhcp } from "../../../ipam/assignment/index.ts";
import {
  isAvoided,
  otherAnnotations,
  type OtherLoadBalancer,
} from "../../../model/config/index.ts";
import { reservedAnnotation } from "../../../model/features/index.ts";
import { formatAddress, type IpAddress } from "../../../protocols/ip/index.ts";
import { hasNodeAddresses } from "../../../inspect/plan/index.ts";
import type { Conversion, ConvertedPool } from "./conversion.ts";
import { entryOf, RangeTable, tableOf } from "./entries.ts";
import type { AddressedService } from "./addressed-service.ts";

/** What has an address first, and its place among the remarks. */
interface Holder {
  readonly rank: number;
  readonly remark: string;
  readonly pool?: ConvertedPool;
}

/** Each address ends up in one pool at most. */
export function separatePools(conversion: Conversion): void {
  const table = new RangeTable<Holder>();
  let rank = 0;
  for (const [address, what] of conversion.excluded)
    table.claim(entryOf(address), {
      rank: rank++,
      remark: `${address} is left out, as it is ${what}`,
    });
  for (const pool of conversion.pools.splice(0)) {
    const remark = `the addresses that pool ${pool.name} has too are left out`;
    const own = { rank: rank++, remark, pool };
    const claims = pool.entries.map((entry) => table.claim(entry, own));
    pool.entries = claims.flatMap(({ left }) => left);
    const holders = new Set(claims.flatMap(({ taken }) => taken.map(({ owner }) => owner)));
    // Its own entries may overlap too.
    holders.delete(own);
    for (const holder of [...holders].sort((a, b) => a.rank - b.rank)) {
      conversion.remark(`pool ${pool.name}`, holder.remark);
      if (pool.entries.length === 0 && holder.pool) admit(holder.pool, pool.namespaces);
    }
    if (pool.entries.length > 0) conversion.pools.push(pool);
  }
}

/** Undefined: all namespaces. */
function admit({ namespaces: own }: ConvertedPool, namespaces: Iterable<string> | undefined): void {
  if (!own?.size) return;
  if (namespaces === undefined) own.clear();
  else for (const namespace of namespaces) own.add(namespace);
}

const isLimited = ({ namespaces }: ConvertedPool, namespace: string): boolean =>
  namespaces !== undefined && namespaces.size > 0 && !namespaces.has(namespace);

function tableOfPools(pools: readonly ConvertedPool[]): RangeTable<ConvertedPool> {
  const table = new RangeTable<ConvertedPool>();
  for (const pool of pools) for (const entry of pool.entries) table.claim(entry, pool);
  return table;
}

/** The pools while addresses move between them. */
interface Homes {
  readonly byName: Map<string, ConvertedPool>;
  readonly before: RangeTable<ConvertedPool>;
  /** By the entry of the address. */
  readonly moved: Map<string, ConvertedPool>;
}

const entryOfAddress = (address: IpAddress): string => entryOf(formatAddress(address));

/** Other load balancers serve addresses that are in no pool, or in that of another namespace. */
export function coverAddresses(
  services: readonly AddressedService[],
  product: OtherLoadBalancer,
  conversion: Conversion,
): void {
  const { pools } = conversion;
  const homes: Homes = {
    byName: new Map(pools.toReversed().map((pool) => [pool.name, pool])),
    before: tableOfPools(pools),
    moved: new Map(),
  };
  for (const service of services) {
    const { view, asked } = service;
    const [named] = otherAnnotations(view.annotations, "pool", [product]);
    const wanted = asked.length === 0 && named ? homes.byName.get(named.value) : undefined;
    if (wanted === undefined) coverAddress(service, product, { conversion, homes });
    else if (isLimited(wanted, view.namespace)) {
      admit(wanted, [view.namespace]);
      const text = `it also serves namespace ${view.namespace}, as ${view.key} names it`;
      conversion.remark(`pool ${wanted.name}`, text);
    }
  }
  const moved = tableOf(homes.moved.keys());
  const arrivals = Map.groupBy(homes.moved.keys(), (entry) => homes.moved.get(entry));
  for (const pool of pools.splice(0)) {
    pool.entries = [...moved.cutFrom(pool.entries), ...(arrivals.get(pool) ?? [])];
    if (pool.entries.length > 0) pools.push(pool);
  }
}

interface Covering {
  readonly conversion: Conversion;
  readonly homes: Homes;
}

function coverAddress(
  { service, view, addresses, asked, shown }: AddressedService,
  product: OtherLoadBalancer,
  covering: Covering,
): void {
  const { excluded } = covering.conversion;
  const { before, moved } = covering.homes;
  if (asksForDhcp(asked) || addresses.some((address) => excluded.has(formatAddress(address))))
    return;
  // ServiceLB wrote these, and they are the nodes' even if no Node is in the input.
  if (hasNodeAddresses(service, new Set())) return;
  const homes = addresses.map(
    (address) => moved.get(entryOfAddress(address)) ?? before.ownerOf(address),
  );
  const [home] = homes;
  const fits = (pool: ConvertedPool | undefined, index: number): boolean =>
    pool !== undefined &&
    pool === home &&
    !isLimited(pool, view.namespace) &&
    !isAvoided({ avoidBuggyIps: pool.avoidBuggyIPs === true }, addresses[index]!);
  const mayBeOutside =
    product.name === "kube-vip" || (product.name === "purelb" && shown.length > 0);
  if (homes.every(fits) || (homes.includes(undefined) && !mayBeOutside)) return;
  const fixed = fixedPool(home && (home.origin ?? home.name), product, covering);
  for (const entry of addresses.map(entryOfAddress)) {
    moved.delete(entry);
    moved.set(entry, fixed);
  }
}

function fixedPool(
  origin: string | undefined,
  product: OtherLoadBalancer,
  { conversion, homes }: Covering,
): ConvertedPool {
  const name = `${origin ?? product.name}-fixed`;
  const known = homes.byName.get(name);
  if (known !== undefined) return known;
  const pool = { name, entries: [], autoAssign: false, ...(origin !== undefined && { origin }) };
  conversion.pools.push(pool);
  homes.byName.set(name, pool);
  conversion.remark(
    `pool ${name}`,
    "it has the addresses of Services that no other pool can give them; add to it before a new Service asks for such an address",
  );
  return pool;
}

/**
 * A Service that is created again from its file has no status, and lacks what kube-vip's cloud provider wrote into it. A
 * reservation refuses all others, so every Service on the address gets one. Returns their number.
 */
export function reserveAddresses(
  services: readonly AddressedService[],
  isAlways: boolean,
  { pools }: Conversion,
): number {
  const unpinned = services.filter(({ asked }) =>
    isAlways ? !asksForDhcp(asked) : asked.length === 0,
  );
  const reserved = new Set(unpinned.flatMap(({ shown }) => shown));
  const table = tableOfPools(pools);
  const entries = services.flatMap(({ view: { key }, addresses }) =>
    addresses.flatMap((address) => {
      const text = formatAddress(address);
      const pool = reserved.has(text) ? table.ownerOf(address) : undefined;
      return pool === undefined ? [] : { pool, key, text: `${text}=${key}` };
    }),
  );
  for (const [pool, own] of Map.groupBy(entries, (entry) => entry.pool)) {
    const text = own.map((entry) => entry.text).join(", ");
    pool.annotations = { ...pool.annotations, [reservedAnnotation]: text };
  }
  return new Set(entries.map(({ key }) => key)).size;
}
