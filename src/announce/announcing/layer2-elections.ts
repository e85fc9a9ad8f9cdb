/** Runs the election of either generation for a Service, and returns the result for this node in one form. */
import {
  type ElectionRefusal,
  type ElectionSubject,
  type Electorate,
  interfacesOn,
  type LegacyElection,
  type ModernElection,
  notReadyBy,
  objectionOf,
  type OwnerStanding,
  refusalOf,
  type ServiceObjection,
} from "../election/index.ts";
import type { AnnounceableService } from "./known-service.ts";

export interface Elected {
  /** Undefined: no node can be elected. */
  readonly owner: string | undefined;
  /** Why this node does not announce the Service; undefined: it does. */
  readonly refusal: ElectionRefusal | undefined;
  /** Names that the advertisements of the owner list; undefined: all. */
  readonly interfaces: ReadonlySet<string> | undefined;
  readonly standing: OwnerStanding | undefined;
  /** The node that would be the owner if it had a speaker. Its claim stays (BAL-7). */
  readonly standsInFor?: string | undefined;
  /** The address, in canonical text, if its owner is claimed. */
  readonly claimed: string | undefined;
  /** This node is to claim the address, so that the shares are even. */
  readonly isToClaim: boolean;
  /** Why a node may not announce this Service, if its Node object and its speaker would allow it. */
  readonly objectionTo: (node: string) => ServiceObjection | undefined;
}

export interface ElectionContext {
  /** This node. */
  readonly self: string;
  readonly electorate: Electorate;
}

export function electLegacy(
  election: LegacyElection,
  { key, ips: [ip], pool, endpoints }: AnnounceableService,
  { self, electorate }: ElectionContext,
): Elected {
  const offer = ip && { ip, advertisements: pool.l2Advertisements };
  const abilityOf = (node: string) => electorate.abilityOf(node);
  const owner = election.elected(
    key,
    endpoints,
    (order) => electorate.legacyCandidates(order),
    offer && { advertised: offer, abilityOf },
  );
  return {
    owner,
    refusal: owner === self ? undefined : "notOwner",
    interfaces: undefined,
    standing: undefined,
    claimed: undefined,
    isToClaim: false,
    objectionTo: (node) => {
      const isReady = endpoints.some((endpoint) => endpoint.isReady && endpoint.nodeName === node);
      if (!isReady) {
        return { because: "endpoints", detail: "no endpoint of the service is ready on it" };
      }
      const ability = abilityOf(node);
      const detail = ability && offer && notReadyBy(ability, offer, node);
      return detail === undefined ? undefined : { because: "link", detail };
    },
  };
}

export function electModern(
  election: ModernElection,
  service: AnnounceableService,
  { self, electorate }: ElectionContext,
): Elected {
  const subject = subjectOf(service, electorate);
  if (subject === undefined) return noOwner;
  const outcome = election.elect(subject);
  const { owner, standing, claimed, claimant, advertisements } = outcome;
  return {
    owner,
    refusal: refusalOf(outcome, self),
    interfaces: owner === undefined ? undefined : interfacesOn(advertisements, owner),
    standing,
    standsInFor: outcome.standsInFor,
    claimed,
    isToClaim: claimant === self,
    objectionTo: (node) => objectionOf(outcome, node, electorate.abilityOf(node)),
  };
}

const noOwner: Elected = {
  owner: undefined,
  refusal: "notOwner",
  interfaces: undefined,
  standing: undefined,
  claimed: undefined,
  isToClaim: false,
  objectionTo: () => undefined,
};

export function subjectOf(
  { service, ips: [ip], pool, endpoints, needsNoPod, isForEgressOnly }: AnnounceableService,
  { balancers, podRules }: Electorate,
): ElectionSubject | undefined {
  if (ip === undefined) return undefined;
  return {
    service: service.view,
    ip,
    pool,
    endpoints,
    isForEgressOnly: podRules.announcesUnready ? isForEgressOnly : undefined,
    balancers: needsNoPod ? balancers : undefined,
    // Balancing takes new connections past terminating pods without a move (BAL-2).
    staying: needsNoPod ? undefined : podRules.stayingNodes(service.view, endpoints),
  };
}
