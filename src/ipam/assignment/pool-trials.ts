/** What each pool would give a Service that names it. `metallb explain` shows this. */
import {
  Allocator,
  isPinnedTo,
  orderPools,
  refusalText,
  type AddressRequest,
  type FamilyChoices,
} from "../allocator/index.ts";
import type { Config, Pool } from "../../model/config/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { objectKey, viewService, type Service } from "../../model/kube/index.ts";
import { familyChoices, readAddresses } from "./address-families.ts";
import { reconcileModern } from "./reconcile-modern.ts";
import { reconcileService } from "./reconcile-service.ts";
import { modernRequestOf, externalUseOf } from "./address-request.ts";
import { readConfigMapRequirements } from "./configmap-requirements.ts";
import { sharingKeyOf } from "./service-requirements.ts";

export interface PoolTrial {
  readonly pool: string;
  /** Whether the pool is tried for a service that names neither pool nor address (IPAM-20..22). */
  readonly isAutomatic: boolean;
  /** The addresses that the pool would give; empty if it would refuse, or a DHCP server decides. */
  readonly offer: readonly string[];
  /** The offer or the refusal as a sentence. */
  readonly answer: string;
}

/**
 * Tries each pool, in the order of an allocation; the pools that the Service would have to name come last. The Services
 * `others` hold the addresses in their status. The result is empty if the Service has no cluster IP and so cannot get any
 * address.
 */
export function tryPools(
  service: Service,
  others: Iterable<Service>,
  {
    config,
    loadBalancerClass,
    controlPlane = [],
  }: {
    readonly config: Config;
    readonly loadBalancerClass: string;
    readonly controlPlane?: readonly IpAddress[];
  },
): readonly PoolTrial[] {
  const allocator = new Allocator();
  allocator.setPools(config.pools);
  allocator.keepForControlPlane(controlPlane);
  const evaluate = config.generation === "legacy" ? reconcileService : reconcileModern;
  const options = { mayAllocate: false, loadBalancerClass, migrated: config.migrated };
  for (const other of [service, ...others]) {
    allocator.setExternal(objectKey(other.metadata), externalUseOf(other));
    if (other !== service) evaluate(other, allocator, options);
  }
  const asked = config.generation === "legacy" ? askLegacy(service) : askModern(service, config);
  if (asked === undefined) return [];
  const { request, choices } = asked;
  return inOrderOfTrial(config.pools, request).map(([pool, isAutomatic]) => {
    const assignment = allocator.allocateFromPool(request, pool.name, choices);
    const isLeased = pool.dhcp && allocator.sharersWith(request.service).length === 0;
    allocator.unassign(request.service);
    const offer = assignment.ok && !isLeased ? assignment.holding.addresses.map(formatAddress) : [];
    const outcome = assignment.ok
      ? `would give ${isLeased ? "the address that the DHCP server offers" : offer.join(", ")}`
      : refusalText(assignment.refusal);
    const answer = isAutomatic ? outcome : `${outcome}; ${whyNotTried(pool)}`;
    return { pool: pool.name, isAutomatic, offer, answer };
  });
}

interface Asked {
  readonly request: AddressRequest;
  readonly choices: FamilyChoices;
}

function askLegacy(service: Service): Asked | undefined {
  const requirements = readConfigMapRequirements(service);
  if (typeof requirements === "string") return undefined;
  return { request: requirements.request, choices: [[requirements.family]] };
}

function askModern(service: Service, { migrated }: Config): Asked | undefined {
  const view = viewService(service);
  const clusterIps = readAddresses(view.clusterIps);
  if (!clusterIps.ok) return undefined;
  const request = modernRequestOf(view, sharingKeyOf(view, migrated));
  return { request, choices: familyChoices(view, clusterIps.addresses) };
}

function inOrderOfTrial(
  pools: ReadonlyMap<string, Pool>,
  request: AddressRequest,
): (readonly [Pool, boolean])[] {
  const { pinned, general } = orderPools(pools.values());
  const tried = [...pinned.filter((pool) => isPinnedTo(pool, request)), ...general];
  const rest = [...pools.values()].filter((pool) => !tried.includes(pool));
  return [
    ...tried.map((pool) => [pool, true] as const),
    ...rest.map((pool) => [pool, false] as const),
  ];
}

function whyNotTried({ autoAssign }: Pool): string {
  if (!autoAssign)
    return "autoAssign is false, so a Service must name the pool or an address of it";
  return "its serviceAllocation is not meant for this Service";
}
