/**
 * Gives the candidates of an election their ranks, each with a reason, and finds those that are excluded because of
 * subnets.
 */
import {
  type AbilityOf,
  type AdvertisedAddress,
  electAnswering,
  isOutsideSubnet,
  notReadyBy,
} from "./advertised-readiness.ts";
import type { Succession } from "./modern-election.ts";

export interface CandidateRankingInput {
  readonly succession: Succession;
  readonly advertised: AdvertisedAddress;
  readonly abilityOf: AbilityOf;
  /** Whether speakers have reported their interfaces. Without reports all nodes count as able to answer. */
  readonly hasReports: boolean;
  /** The nodes with a MetalLB speaker, as far as that is known. While there is one, only MetalLB's order counts. */
  readonly metallbSpeakers: ReadonlySet<string>;
}

export interface RankedCandidate {
  readonly node: string;
  readonly reason: string;
}

/**
 * `ranked` begins with the owner, then comes the node that would take over from it, and so on. Nodes whose interfaces
 * cannot answer are last.
 */
export function rankCandidates(input: CandidateRankingInput): {
  readonly ranked: readonly RankedCandidate[];
  readonly excluded: readonly RankedCandidate[];
} {
  const { succession, advertised, abilityOf } = input;
  const { order, keeper, spreadTo } = succession;
  const all = ownersInTurn(input);
  const isExcluded = excludedBy(all[0], advertised, abilityOf);
  const names = all.filter((node) => !isExcluded(node));
  const first = order.find((node) => node !== keeper && node !== spreadTo && !isExcluded(node));
  const problemOf = (node: string): string | undefined => {
    const ability = abilityOf(node);
    return ability && notReadyBy(ability, advertised, node);
  };
  const ranked = names.map((node, index) => {
    const ahead = names[index - 1];
    const rank =
      ahead === undefined ? firstPlace(node, node === first, input) : `comes after ${ahead}`;
    const place = succession.preferred?.nodes.includes(node)
      ? `${succession.preferred.because}; ${rank}`
      : rank;
    const problem =
      index === 0 && lacksSubnets(input)
        ? "it is not known here whether it is in the subnet (metallb-ts/subnet-aware)"
        : problemOf(node);
    return { node, reason: problem === undefined ? place : `${place}, but ${problem}` };
  });
  const excluded = all.filter(isExcluded).map((node) => {
    const reason = `${problemOf(node)} (metallb-ts/subnet-aware), and another node can answer`;
    return { node, reason };
  });
  return { ranked, excluded };
}

/** Holds the election again and again, each time without the owners that it has found. */
function ownersInTurn({ succession, advertised, abilityOf }: CandidateRankingInput): string[] {
  const left = new Set(succession.order);
  const found: string[] = [];
  while (left.size > 0) {
    const { owner } = electAnswering(() => left, advertised, abilityOf);
    if (owner === undefined) break;
    left.delete(owner);
    found.push(owner);
  }
  return found;
}

/** Whether subnets should count, but no speaker has reported any. */
function lacksSubnets({ hasReports, advertised }: CandidateRankingInput): boolean {
  return (
    !hasReports &&
    advertised.advertisements.some((advertisement) => advertisement.isSubnetAware === true)
  );
}

function firstPlace(
  node: string,
  isFirst: boolean,
  { succession: { ownership, keeper, spreadTo }, metallbSpeakers }: CandidateRankingInput,
): string {
  if (node === keeper && ownership.keeps) return "keeps it (preempt is false)";
  if (node === keeper || node === spreadTo) return "spread: shares of nodes are even";
  const place = `first in the order${isFirst ? "" : " of those that can answer"}`;
  const [other] = metallbSpeakers;
  if (other !== undefined && (ownership.keeps || ownership.spreads)) {
    return `${place}, which alone counts while node ${other} has MetalLB's own speaker`;
  }
  if (!ownership.keeps) return place;
  return `${place}; the node that has it when another starts keeps it (preempt is false)`;
}

/** Excludes nodes outside the subnet if they are to be in it. That does not apply if the owner is outside too. */
function excludedBy(
  owner: string | undefined,
  advertised: AdvertisedAddress,
  abilityOf: AbilityOf,
): (node: string) => boolean {
  const isOutside = (node: string): boolean => {
    const ability = abilityOf(node);
    return ability !== undefined && isOutsideSubnet(ability, advertised, node);
  };
  return owner === undefined || isOutside(owner) ? () => false : isOutside;
}
