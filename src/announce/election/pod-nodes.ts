/**
 * Where the nodes of a Service's pods count otherwise than in MetalLB: pods that are not ready get an address with egress
 * announced (EGR-4), and traffic leaves pods that terminate (FWD-14). Each speaker says in the gossip which of these rules it
 * follows. A rule applies only while all members do, so all come to the same result.
 */
import type { ServiceView } from "../../model/kube/index.ts";
import { familyOfText } from "../../protocols/ip/index.ts";
import type { Balancers } from "../balancing/index.ts";
import { isShared } from "./layer2-advertisements.ts";
import { type ServiceEndpoint, servingNodes } from "./service-endpoints.ts";

/** The field of a member's metadata. It has a letter for each rule. */
export const podRulesField = "pod";

const letters = { unready: "u", terminating: "t" } as const;

/** Without `--keep-connections` a move would reset the connections that a terminating pod is about to finish. */
export function podRulesText(keepsConnections: boolean): string {
  return `${letters.unready}${keepsConnections ? letters.terminating : ""}`;
}

export interface ServicePods {
  readonly endpoints: readonly ServiceEndpoint[];
  /** The Service has egress and pods, and none of these can serve. */
  readonly isForEgressOnly?: true | undefined;
}

/** The nodes whose pods get an address announced: those that serve, or all if it is for egress only. */
export function podNodes({ endpoints, isForEgressOnly }: ServicePods): ReadonlySet<string> {
  if (!isForEgressOnly) return servingNodes(endpoints);
  return new Set(endpoints.flatMap(({ nodeName }) => nodeName ?? []));
}

export interface PodRulesMembers {
  readonly alive: ReadonlySet<string>;
  /** The value of `podRulesField`, by member. */
  readonly podRules?: ReadonlyMap<string, string> | undefined;
}

export class PodRules {
  /** EGR-4 applies. */
  readonly announcesUnready: boolean;
  readonly #alive: ReadonlySet<string>;
  /** Undefined: FWD-14 does not apply. */
  readonly #paths: Balancers | undefined;

  /** Without gossip there are no members: no speaker is known to disagree, and none to forward. */
  constructor({ alive, podRules }: PodRulesMembers = { alive: new Set() }, paths?: Balancers) {
    const allHave = (letter: string): boolean =>
      alive.values().every((node) => podRules?.get(node)?.includes(letter));
    this.announcesUnready = allHave(letters.unready);
    this.#alive = alive;
    this.#paths = allHave(letters.terminating) ? paths : undefined;
  }

  /**
   * The nodes to which the traffic of a Service goes, because the pods of other nodes terminate. Undefined if it stays where
   * it is: there is no such pair of nodes, or open connections would not survive the move.
   */
  stayingNodes(
    service: ServiceView,
    endpoints: readonly ServiceEndpoint[],
  ): readonly string[] | undefined {
    if (this.#paths === undefined || !hasTerminatingPod(service, endpoints)) return undefined;
    const members = (some: readonly ServiceEndpoint[]): string[] =>
      [...servingNodes(some).intersection(this.#alive)].sort();
    const serving = members(endpoints);
    const staying = members(endpoints.filter(isStaying));
    if (staying.length === 0 || staying.length === serving.length) return undefined;
    // Services that share their first address must agree, also if only some have a second one.
    const addresses = isShared(service) ? service.ingress.slice(0, 1) : service.ingress;
    const families = addresses.map(({ ip = "" }) => familyOfText(ip));
    return this.#paths.forwardAmong(serving, families) ? staying : undefined;
  }

  /** Whether a node without a pod can pass the Service's connections on to a ready one (FWD-12). */
  passesOn(node: string, service: ServiceView, endpoints: readonly ServiceEndpoint[]): boolean {
    const staying = servingNodes(endpoints.filter(isStaying)).intersection(this.#alive);
    if (this.#paths === undefined || staying.size === 0) return false;
    const families = service.ingress.map(({ ip = "" }) => familyOfText(ip));
    return (
      service.sourceRanges.length === 0 && this.#paths.forwardAmong([node, ...staying], families)
    );
  }
}

/** Whether the pod is ready and does not terminate, also with `publishNotReadyAddresses`. */
export function isStaying({ isReady, despite }: ServiceEndpoint): boolean {
  return isReady && despite === undefined;
}

/** Whether FWD-14 may concern the Service. With the policy Cluster, kube-proxy itself sends new connections to ready pods. */
export function hasTerminatingPod(
  { externalTrafficPolicy }: ServiceView,
  endpoints: readonly ServiceEndpoint[],
): boolean {
  return (
    externalTrafficPolicy === "Local" &&
    endpoints.some(({ canServe, isReady, despite }) =>
      isReady ? despite === "terminating" : canServe,
    )
  );
}

export const terminatingReason = "its pods are terminating, and another node has a ready one";
