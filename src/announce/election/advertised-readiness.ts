/** Which candidates can answer for an address, by the advertisements that select them. */
import type { Layer2Advertisement } from "../../model/config/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";
import type { AnsweringAbility } from "../../protocols/layer2/index.ts";
import {
  answeringOwner,
  type AnsweringTask,
  hasNoneInSubnet,
  type Readiness,
  readinessFor,
  whyNotReady,
} from "./answering-owner.ts";

/** An address, and the advertisements of its pool that match the Service. */
export interface AdvertisedAddress {
  readonly ip: IpAddress;
  readonly advertisements: readonly Layer2Advertisement[];
}

/** What a node's speaker reports about its interfaces. Undefined for MetalLB speakers. */
export type AbilityOf = (node: string) => AnsweringAbility | undefined;

export interface AnsweringElected {
  readonly owner: string | undefined;
  /** The owner is the first node of the order. */
  readonly isFirst: boolean;
  /** An advertisement demands nodes in the subnet of the address, and none of these can answer. */
  readonly isOutsideSubnets: boolean;
}

/**
 * Elects the owner among the nodes that can answer. If no node in the subnet can, the others are candidates too: an
 * address without an owner is of no use, and a router may know a way. `order` has the candidates in the order of the
 * election.
 */
export function electAnswering(
  order: () => Iterable<string>,
  advertised: AdvertisedAddress,
  abilityOf: AbilityOf,
): AnsweringElected {
  const elect = (ignoresSubnets: boolean) =>
    answeringOwner(order(), (node) => {
      const ability = abilityOf(node);
      return ability && readinessBy(ability, advertised, { node, ignoresSubnets });
    });
  const { owner, isFirst, isAble } = elect(false);
  const isAware = advertised.advertisements.some(({ isSubnetAware }) => isSubnetAware === true);
  if (isAble || !isAware || owner === undefined) return { owner, isFirst, isOutsideSubnets: false };
  const among = elect(true);
  const ability = among.owner === undefined ? undefined : abilityOf(among.owner);
  return {
    owner: among.owner,
    isFirst: among.isFirst,
    isOutsideSubnets: ability !== undefined && isOutsideSubnet(ability, advertised, among.owner!),
  };
}

/**
 * Whether the node has no interface in the subnet of the address, although all advertisements that select it demand
 * one.
 */
export function isOutsideSubnet(
  ability: AnsweringAbility,
  advertised: AdvertisedAddress,
  node: string,
): boolean {
  const tasks = tasksOf(advertised, { node, ignoresSubnets: false });
  return tasks.length > 0 && tasks.every((task) => hasNoneInSubnet(ability, task));
}

/**
 * The nodes that can answer as well as the best one. An election may choose any of them without a disadvantage. Returns
 * the same list object if that is true for all.
 */
export function equallyReady(
  nodes: readonly string[],
  advertised: AdvertisedAddress,
  abilityOf: AbilityOf,
): readonly string[] {
  for (const ignoresSubnets of [false, true]) {
    const found = nodes.map((node): readonly [string, Readiness] => {
      const ability = abilityOf(node);
      return [node, ability ? readinessBy(ability, advertised, { node, ignoresSubnets }) : "ready"];
    });
    for (const wanted of ["ready", "settling"]) {
      const some = found.filter(([, readiness]) => readiness === wanted).map(([node]) => node);
      if (some.length > 0) return some.length === nodes.length ? nodes : some;
    }
  }
  return nodes;
}

/** Why the node cannot answer, as a half sentence. Undefined if it can. */
export function notReadyBy(
  ability: AnsweringAbility,
  advertised: AdvertisedAddress,
  node: string,
): string | undefined {
  const by = { node, ignoresSubnets: false };
  if (readinessBy(ability, advertised, by) === "ready") return undefined;
  const [task] = tasksOf(advertised, by);
  return task && whyNotReady(ability, task);
}

interface By {
  readonly node: string;
  readonly ignoresSubnets: boolean;
}

/** The readiness by the advertisement that suits the node best. */
function readinessBy(ability: AnsweringAbility, advertised: AdvertisedAddress, by: By): Readiness {
  const found = tasksOf(advertised, by).map((task) => readinessFor(ability, task));
  if (found.includes("ready")) return "ready";
  return found.includes("settling") ? "settling" : "unable";
}

function tasksOf(
  { ip, advertisements }: AdvertisedAddress,
  { node, ignoresSubnets }: By,
): AnsweringTask[] {
  return advertisements
    .filter(({ nodes }) => nodes?.has(node) ?? true)
    .map(({ interfaces, isSubnetAware = false }) => {
      return { ip, interfaces, isSubnetAware: isSubnetAware && !ignoresSubnets };
    });
}
