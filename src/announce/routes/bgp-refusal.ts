/** Why a node does not advertise a Service over BGP: the first check that fails (BGP-28, OLD-3). */
import { matchesAnySelector, type BgpAdvertisement, type Pool } from "../../model/config/index.ts";
import type { Node, ServiceView } from "../../model/kube/index.ts";
import {
  evacuatedReason,
  isEvacuated,
  unfitness,
  type ServiceEndpoint,
  type ServicePods,
} from "../election/index.ts";

export type BgpRefusalReason =
  | "notOwner"
  | "noMatchingAdvertisement"
  | "conflictingAdvertisements"
  | "nodeNetworkUnavailable"
  | "nodeLabeledExcludeBalancers"
  | "noLocalEndpoints"
  | "noEndpoints";

export interface BgpRefusal {
  /** The word in the speaker's log. */
  readonly reason: BgpRefusalReason;
  /** The explanation as a sentence. */
  readonly text: string;
}

/** The facts that the checks need, except those about the node. */
export interface BgpCandidacy extends ServicePods {
  readonly service: ServiceView;
  readonly pool: Pool;
  /** `--ignore-exclude-lb`. */
  readonly ignoresExcludeLabel: boolean;
}

const evacuated = refuse("nodeLabeledExcludeBalancers", evacuatedReason);

/** The advertisements of the pool that select the node and the Service, or why the node advertises nothing. */
export function bgpAdvertisementsFor(
  candidacy: BgpCandidacy,
  name: string,
  node: Node | undefined,
): readonly BgpAdvertisement[] | BgpRefusal {
  const { service, pool, ignoresExcludeLabel } = candidacy;
  const here = pool.bgpAdvertisements.filter(({ nodes }) => nodes?.has(name) ?? true);
  if (here.length === 0) {
    return refuse("notOwner", `no BGP advertisement of pool "${pool.name}" selects this node`);
  }
  const matching = here.filter((advertisement) => selectsService(advertisement, service));
  if (matching.length === 0) {
    const text = "no BGP advertisement that selects this node selects the service's labels";
    return refuse("noMatchingAdvertisement", text);
  }
  const conflict = findLocalPrefConflict(matching, pool);
  if (conflict !== undefined) {
    const names = conflict
      .map((advertisement) => `"${advertisement.name}" (localPref ${advertisement.localPref})`)
      .join(" and ");
    return refuse("conflictingAdvertisements", `advertisements ${names} contradict each other`);
  }
  const network = node && unfitness(node, true);
  if (network !== undefined) return refuse("nodeNetworkUnavailable", network);
  const label = node && unfitness(node, ignoresExcludeLabel);
  if (label !== undefined) return refuse("nodeLabeledExcludeBalancers", label);
  if (isEvacuated(node)) return evacuated;
  const counts = ({ canServe }: ServiceEndpoint): boolean =>
    canServe || candidacy.isForEgressOnly === true;
  return refuseEndpoints(candidacy, name, counts) ?? matching;
}

/** v0.9.5 checks only the endpoints (OLD-3). An evacuation counts too (EVAC-1). */
export function legacyBgpAdvertisementsFor(
  candidacy: BgpCandidacy,
  name: string,
  node: Node | undefined,
): readonly BgpAdvertisement[] | BgpRefusal {
  if (isEvacuated(node)) return evacuated;
  const isReady = (endpoint: ServiceEndpoint): boolean => endpoint.isReady;
  return refuseEndpoints(candidacy, name, isReady) ?? candidacy.pool.bgpAdvertisements;
}

export function isBgpRefusal(
  answer: readonly BgpAdvertisement[] | BgpRefusal,
): answer is BgpRefusal {
  return "reason" in answer;
}

function selectsService({ serviceSelectors }: BgpAdvertisement, { labels }: ServiceView): boolean {
  return serviceSelectors.length === 0 || matchesAnySelector(serviceSelectors, labels);
}

/** With the traffic policy `Local` the node needs an endpoint. Otherwise one on any node is enough (BGP-29). */
function refuseEndpoints(
  { service, endpoints }: BgpCandidacy,
  name: string,
  counts: (endpoint: ServiceEndpoint) => boolean,
): BgpRefusal | undefined {
  const isLocal = service.externalTrafficPolicy === "Local";
  if (isLocal && !endpoints.some((endpoint) => endpoint.nodeName === name && counts(endpoint))) {
    const text = "externalTrafficPolicy is Local, and no endpoint on this node can serve";
    return refuse("noLocalEndpoints", text);
  }
  if (!endpoints.some(counts)) return refuse("noEndpoints", "the service has no endpoint to serve");
  return undefined;
}

function refuse(reason: BgpRefusalReason, text: string): BgpRefusal {
  return { reason, text };
}

/** The first two advertisements that would give one prefix different values of localPref at one peer. */
function findLocalPrefConflict(
  advertisements: readonly BgpAdvertisement[],
  pool: Pool,
): readonly [BgpAdvertisement, BgpAdvertisement] | undefined {
  for (const [index, advertisement] of advertisements.entries()) {
    const other = advertisements
      .slice(index + 1)
      .find((next) => conflicts(advertisement, next, pool));
    if (other !== undefined) return [advertisement, other];
  }
  return undefined;
}

/** Node and Service need no check here, because both advertisements select them. */
function conflicts(a: BgpAdvertisement, b: BgpAdvertisement, { prefixes }: Pool): boolean {
  if (a.localPref === b.localPref) return false;
  const hasV4 = prefixes.some(({ family }) => family === 4);
  const hasV6 = prefixes.some(({ family }) => family === 6);
  const meetsV4 = hasV4 && a.aggregationLength === b.aggregationLength;
  const meetsV6 = hasV6 && a.aggregationLengthV6 === b.aggregationLengthV6;
  if (!meetsV4 && !meetsV6) return false;
  if (a.peers === undefined || b.peers === undefined) return true;
  return [...a.peers].some((peer) => b.peers?.has(peer));
}
