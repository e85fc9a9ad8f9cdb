/** What happens to the addresses of a node that is excluded from load balancing, before it is. */
import { evacuationAnnotation, excludeLabel } from "../../announce/election/index.ts";
import type { ClusterView } from "./cluster-view.ts";
import { mayOwnAddresses, nodeStates } from "./node-state.ts";
import type { PlanOptions } from "./outlook.ts";
import type { BgpPlan, Layer2Plan, ServicePlan } from "./plan.ts";
import { planCluster } from "./plan-cluster.ts";

/** An address, or a BGP route, that the node announces now. */
export interface EvacuatedAddress {
  /** `namespace/name` */
  readonly service: string;
  /** The address, or the prefix of the route. */
  readonly address: string;
  readonly protocol: "layer2" | "bgp";
  /** The nodes that announce it afterwards; empty: none. */
  readonly to: readonly string[];
  /** Why no other node does. */
  readonly reason?: string;
  /** With BGP: the routes of the nodes in `to`. */
  readonly routes?: readonly Pick<BgpPlan, "node" | "peer" | "prefix">[];
}

/** By Service. Empty if the node announces nothing. */
export function planEvacuation(
  view: ClusterView,
  node: string,
  given: PlanOptions,
): readonly EvacuatedAddress[] {
  const options = { ...given, reports: given.reports ?? {} };
  const stateOf = nodeStates(view, options.reports);
  if (!mayOwnAddresses(stateOf(node))) return [];
  const known = view.nodes.get(node);
  const metadata = { ...known?.metadata, name: node };
  const labels = { ...metadata.labels, [excludeLabel]: "" };
  const annotations = { ...metadata.annotations, [evacuationAnnotation]: "" };
  const without = { ...known, metadata: { ...metadata, labels, annotations } };
  const before = planCluster(view, options).services;
  const nodes = new Map([...view.nodes, [node, without]]);
  const after = planCluster({ ...view, nodes }, options).services;
  const remains = ({ node: name }: BgpPlan): boolean =>
    name !== node && (options.ring?.alive.has(name) ?? true);
  return Object.entries(before).flatMap(([service, now]) => {
    const then = after[service] ?? now;
    const named = view.announcers.get(service);
    const owner = named !== undefined && mayOwnAddresses(stateOf(named)) ? named : undefined;
    return [
      ...layer2Moves(node, owner, now, then).map((move) => ({ service, ...move })),
      ...bgpMoves(node, now, then.bgp.filter(remains)).map((move) => ({ service, ...move })),
    ];
  });
}

type Move = Omit<EvacuatedAddress, "service">;

/** `owner` is the node that reports the Service now. It counts more than what the plan says. */
function layer2Moves(
  node: string,
  owner: string | undefined,
  now: ServicePlan,
  then: ServicePlan,
): Move[] {
  return Object.entries(now.l2).flatMap(([address, plan]) => {
    if ((owner ?? plan.node) !== node) return [];
    const next = then.l2[address];
    const to = next?.node ?? undefined;
    const move = { address, protocol: "layer2" } as const;
    return to === undefined
      ? { ...move, to: [], reason: commonReason(next, node) }
      : { ...move, to: [to] };
  });
}

function bgpMoves(node: string, now: ServicePlan, remaining: readonly BgpPlan[]): Move[] {
  const prefixes = new Set(now.bgp.flatMap((route) => (route.node === node ? route.prefix : [])));
  return [...prefixes].map((address) => {
    const routes = remaining.filter(({ prefix }) => prefix === address);
    const to = new Set(routes.map((route) => route.node));
    const reason = to.size === 0 && { reason: "no other node announces it to a BGP peer" };
    return { address, protocol: "bgp", to: [...to].sort(), routes, ...reason } as const;
  });
}

/** Most other nodes have the same one. */
function commonReason(plan: Layer2Plan | undefined, node: string): string {
  const others = (plan?.candidates ?? []).filter((candidate) => candidate.node !== node);
  const byReason = Map.groupBy(others, ({ reason }) => reason);
  const [first] = [...byReason].sort(([, a], [, b]) => b.length - a.length);
  return first === undefined ? "there is no other node" : `${first[1][0]!.node}: ${first[0]}`;
}
