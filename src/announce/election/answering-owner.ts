/**
 * Finds the owner among nodes whose interfaces can answer. Only metallb-ts speakers report their interfaces, so only
 * they hand addresses over for that reason. MetalLB speakers know only the order. So a MetalLB speaker that is first in
 * it is the owner in any case.
 */
import { formatAddress, type IpAddress, prefixContains } from "../../protocols/ip/index.ts";
import {
  type AnsweringAbility,
  type InterfaceAbility,
  canAnswerNow,
} from "../../protocols/layer2/index.ts";

/** `settling`: the link came back a short while ago, and counts only if no other node has a better one. */
export type Readiness = "ready" | "settling" | "unable";

/** What a node has to do: answer for this address on these interfaces. */
export interface AnsweringTask {
  readonly ip: IpAddress;
  /** Undefined: on all interfaces that take part. */
  readonly interfaces: ReadonlySet<string> | undefined;
  /** Only interfaces with an address in a subnet that contains `ip` count. */
  readonly isSubnetAware: boolean;
}

export interface AnsweringOwner {
  readonly owner: string | undefined;
  /** The owner is the first node of the order. */
  readonly isFirst: boolean;
  readonly isAble: boolean;
}

/**
 * The first node that is ready. If there is none, it is the first one that is settling. If no metallb-ts speaker can
 * answer, it is the first of all, as in MetalLB. `order` has the candidates in the order of the election. `readinessOf`
 * returns undefined for MetalLB speakers.
 */
export function answeringOwner(
  order: Iterable<string>,
  readinessOf: (node: string) => Readiness | undefined,
): AnsweringOwner {
  let first: string | undefined;
  let settling: string | undefined;
  for (const node of order) {
    const readiness = readinessOf(node);
    const isFirst = first === undefined;
    first ??= node;
    if (readiness === "ready" || (isFirst && readiness === undefined)) {
      return { owner: node, isFirst, isAble: true };
    }
    if (readiness === "settling") settling ??= node;
  }
  const owner = settling ?? first;
  return { owner, isFirst: owner === first, isAble: settling !== undefined };
}

/**
 * If a node has interfaces in the subnet of the address, only these count. When they have failed, the other ones reach
 * no client of that subnet. If it has none there, all its interfaces count, unless `isSubnetAware`.
 */
export function readinessFor(ability: AnsweringAbility, task: AnsweringTask): Readiness {
  const { ip, isSubnetAware } = task;
  const { fitting, inSubnet } = fittingInterfaces(ability, task);
  if (inSubnet.length === 0 && mayBeUnreported(ability, task)) return "ready";
  if (!ability.reportsLinks) return isSubnetAware && inSubnet.length === 0 ? "unable" : "ready";
  const links = fitting.flatMap(({ link, families }) => {
    return families.includes(ip.family) ? link : [];
  });
  if (links.includes("up")) return "ready";
  return links.includes("settling") ? "settling" : "unable";
}

/** Whether the node lacks the demanded interface in the subnet of the address. */
export function hasNoneInSubnet(ability: AnsweringAbility, task: AnsweringTask): boolean {
  const { inSubnet } = fittingInterfaces(ability, task);
  return task.isSubnetAware && inSubnet.length === 0 && !mayBeUnreported(ability, task);
}

/** Whether a suitable interface may be among those that the report had no room for. */
function mayBeUnreported(
  { others, interfaces: reported }: AnsweringAbility,
  { interfaces, isSubnetAware }: AnsweringTask,
): boolean {
  const isThere = isSubnetAware ? others === "any" : others !== "none";
  return (
    isThere && (interfaces === undefined || [...interfaces].some((name) => !reported.has(name)))
  );
}

/** Why the node is not ready, as a half sentence. */
export function whyNotReady(ability: AnsweringAbility, task: AnsweringTask): string {
  const { ip, interfaces, isSubnetAware } = task;
  const { asked, fitting, inSubnet } = fittingInterfaces(ability, task);
  if (isSubnetAware && inSubnet.length === 0 && (interfaces === undefined || asked.length > 0)) {
    return `${noneOf(interfaces && asked)} address in the subnet of ${formatAddress(ip)}`;
  }
  if (ability.isKubeProxyDown) return "its kube-proxy does not work";
  const [first] = fitting;
  if (first !== undefined) return whyNot(first, ip);
  if (interfaces === undefined) return "it has no interface that could answer";
  const names = [...interfaces].sort();
  return names.length === 1
    ? `it has no interface ${names[0]}`
    : `it has none of the interfaces ${names.join(", ")}`;
}

/** `asked` is undefined if any interface would do. */
function noneOf(asked: readonly InterfaceAbility[] | undefined): string {
  if (asked === undefined) return "none of its interfaces has an";
  const names = asked.map(({ name }) => name).sort();
  return names.length === 1
    ? `its interface ${names[0]} has no`
    : `none of its interfaces ${names.join(", ")} has an`;
}

function whyNot(ability: InterfaceAbility, { family }: IpAddress): string {
  const { name, link, families } = ability;
  if (canAnswerNow(ability) && !families.includes(family)) {
    return `its interface ${name} cannot answer for IPv${family}`;
  }
  switch (link) {
    case "carrier":
      return `its interface ${name} has no carrier`;
    case "settling":
      return `its interface ${name} came back a moment ago`;
    default:
      return `its interface ${name} is ${link}`;
  }
}

interface Fitting {
  /** The interfaces that the advertisement names, or all. */
  readonly asked: readonly InterfaceAbility[];
  readonly inSubnet: readonly InterfaceAbility[];
  /** The interfaces that count. */
  readonly fitting: readonly InterfaceAbility[];
}

function fittingInterfaces(ability: AnsweringAbility, task: AnsweringTask): Fitting {
  const { ip, interfaces, isSubnetAware } = task;
  const asked = [...ability.interfaces.values()].filter(
    ({ name }) => interfaces?.has(name) ?? true,
  );
  const inSubnet = asked.filter(({ subnets }) =>
    subnets.some((subnet) => prefixContains(subnet, ip)),
  );
  return { asked, inSubnet, fitting: inSubnet.length > 0 || isSubnetAware ? inSubnet : asked };
}
