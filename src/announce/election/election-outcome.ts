/** The result of the election for a Service's address. It is the same on all nodes that know the same facts. */
import type { Layer2Advertisement, Pool } from "../../model/config/index.ts";
import { familyOfText, type IpAddress } from "../../protocols/ip/index.ts";
import type { ServiceView } from "../../model/kube/index.ts";
import type { AnsweringAbility } from "../../protocols/layer2/index.ts";
import type { Balancers } from "../balancing/index.ts";
import { notReadyBy } from "./advertised-readiness.ts";
import { isSharedButSelected, selectsNode } from "./layer2-advertisements.ts";
import { podNodes, type ServicePods, terminatingReason } from "./pod-nodes.ts";

/** The input of an election. If it has the same objects again, nothing has changed. */
export interface ElectionSubject extends ServicePods {
  readonly service: ServiceView;
  /** The first ingress address, which decides for all of them (L2-41). */
  readonly ip: IpAddress;
  readonly pool: Pool;
  /** Present if the Service is balanced, and so are all that share its address. */
  readonly balancers?: Balancers | undefined;
  /** The nodes with a ready pod, if they come before those whose pods terminate (FWD-14). */
  readonly staying?: readonly string[] | undefined;
}

/** Why no node announces the Service, or why this one does not. These words are in the log. */
export type ElectionRefusal =
  | "notOwner"
  | "noMatchingAdvertisement"
  | "sharedIPWithServiceSelector";

/** Why a node may not announce one Service. */
export interface ServiceObjection {
  readonly because: "configuration" | "endpoints" | "link";
  readonly detail: string;
}

export interface ElectionOutcome {
  readonly subject: ElectionSubject;
  /** The advertisements of the pool that match the Service (L2-36). */
  readonly advertisements: readonly Layer2Advertisement[];
  /** Undefined if no node announces the address. */
  readonly owner: string | undefined;
  /** Set if no node may announce the address, whatever nodes there are. */
  readonly refusal: ElectionRefusal | undefined;
  /** Why this node is the owner, if that is not by MetalLB's order. */
  readonly standing: OwnerStanding | undefined;
  /** The node that would be the owner if it had a speaker (BAL-7). */
  readonly standsInFor?: string;
  /** The node that is to claim the address from its living owner, so that the shares are even. */
  readonly claimant: string | undefined;
  /** The address as canonical text, if its owner is decided by claims. */
  readonly claimed: string | undefined;
}

/**
 * Why no node may announce the address, in the order of the rules (L2-20, L2-37). Undefined if that depends on the
 * node.
 */
export function refusalOfAll(
  { endpoints, service, isForEgressOnly }: ElectionSubject,
  advertisements: readonly Layer2Advertisement[],
): ElectionRefusal | undefined {
  if (!isForEgressOnly && !endpoints.some(({ canServe }) => canServe)) return "notOwner";
  return isSharedButSelected(advertisements, service) ? "sharedIPWithServiceSelector" : undefined;
}

/** Why `node` does not announce the address (L2-20, L2-31, L2-32, L2-37). Undefined if it does. */
export function refusalOf(
  { refusal, advertisements, owner }: ElectionOutcome,
  node: string,
): ElectionRefusal | undefined {
  if (refusal !== undefined) return refusal;
  if (!selectsNode(advertisements, node)) return "noMatchingAdvertisement";
  return owner === node ? undefined : "notOwner";
}

/**
 * Why `node` may not announce this Service, apart from its Node object and its speaker. `ability` is what its speaker
 * reports about its interfaces, and undefined for MetalLB speakers.
 */
export function objectionOf(
  { subject, advertisements }: Pick<ElectionOutcome, "subject" | "advertisements">,
  node: string,
  ability: AnsweringAbility | undefined,
): ServiceObjection | undefined {
  if (!selectsNode(advertisements, node)) {
    return { because: "configuration", detail: "no matching L2Advertisement selects it" };
  }
  if (isLocal(subject) && !localNodes(subject).has(node)) {
    const detail = "externalTrafficPolicy is Local and no endpoint on it can serve";
    return { because: "endpoints", detail };
  }
  if (subject.staying?.includes(node) === false)
    return { because: "endpoints", detail: terminatingReason };
  const detail = ability && notReadyBy(ability, { ip: subject.ip, advertisements }, node);
  return detail === undefined ? undefined : { because: "link", detail };
}

/** The nodes with an endpoint that can serve (L2-23, EGR-4), and those that hand packets to one (BAL-3). */
export function localNodes(subject: ElectionSubject): ReadonlySet<string> {
  const { balancers, service } = subject;
  const serving = podNodes(subject);
  if (balancers === undefined) return serving;
  const families = service.ingress.map(({ ip = "" }) => familyOfText(ip));
  return new Set([...serving, ...balancers.nodesFor(serving, families)]);
}

/** If true, only `localNodes` are candidates. */
export function isLocal({ service }: ElectionSubject): boolean {
  return service.externalTrafficPolicy === "Local";
}

/**
 * Why a node is the owner although MetalLB's order may put another one first. `kept`: it was the owner before and keeps
 * the address. `spread`: it makes the shares of the nodes even. `stands-in`: the first node cannot answer, or is not in
 * the subnet. `outside-subnets`: no node in the subnet can answer.
 */
export type OwnerStanding = "kept" | "spread" | "stands-in" | "outside-subnets";

/** The reason of a condition, and the text that follows `node "n1" announces it`. */
export const standingWords = {
  kept: ["KeepsAddress", "and keeps it when other nodes come back (metallb-ts/preempt is false)"],
  spread: ["SpreadAddress", "so that the nodes' shares of addresses are even (metallb-ts/spread)"],
  "stands-in": [
    "StandsIn",
    "as the fallback owner, because the nodes before it in the order cannot answer for it",
  ],
  "outside-subnets": [
    "OutsideSubnets",
    "though it is not in the address's subnet, because no node that is can answer (metallb-ts/subnet-aware)",
  ],
} as const satisfies Readonly<Record<OwnerStanding, readonly [string, string]>>;
