/** Decides to which nodes this one forwards the segments of connections that it does not know (EVAC-6). */
import { evacuatingAnnotation, isEvacuated, isNotReady } from "../../announce/election/index.ts";
import {
  type Family,
  type IpAddress,
  parsePrefix,
  type Prefix,
  prefixContains,
  isSameAddress,
} from "../../protocols/ip/index.ts";
import { internalAddresses, type Node } from "../../model/kube/index.ts";
import { type ForwardingPath, maxForwardingNodes } from "../../protocols/netfilter/index.ts";

export interface DrainingNode {
  readonly addresses: readonly IpAddress[];
  readonly podRanges: readonly Prefix[];
  readonly isReady: boolean;
  /** `metallb evacuate` is about to take its addresses away, or has done so. */
  readonly isLeaving: boolean;
}

export function drainingNode(node: Node): DrainingNode {
  const { annotations = {} } = node.metadata;
  return {
    addresses: internalAddresses(node),
    podRanges: (node.spec?.podCIDRs ?? []).flatMap((text) => parsePrefix(text) ?? []),
    isReady: !isNotReady(node),
    isLeaving: evacuatingAnnotation in annotations || isEvacuated(node),
  };
}

export interface Neighborhood {
  readonly self: string;
  readonly nodes: ReadonlyMap<string, DrainingNode>;
  /** The subnets of this node's interfaces. */
  readonly subnets: readonly Prefix[];
  /** The members that are alive, and the metallb-ts speakers among them. Undefined: gossip is off. */
  readonly alive: ReadonlySet<string> | undefined;
  readonly speakers: ReadonlySet<string> | undefined;
}

/**
 * The other living nodes in this node's subnets, with their addresses. A segment keeps its destination, so a router
 * could not bring it to a node. And a dead node would leave the client waiting, instead of resetting the connection.
 */
export function neighborsIn(around: Neighborhood, family: Family): Map<string, IpAddress> {
  const isNear = (ip: IpAddress): boolean =>
    ip.family === family && around.subnets.some((subnet) => prefixContains(subnet, ip));
  const neighbors = new Map<string, IpAddress>();
  for (const [name, { addresses, isReady }] of around.nodes) {
    const address = addresses.find(isNear);
    const isAlive = around.alive?.has(name) ?? isReady;
    if (address !== undefined && isAlive && name !== around.self) neighbors.set(name, address);
  }
  return neighbors;
}

/**
 * A node that leaves comes first, as it has most of the connections. From there a segment visits the others in the
 * order of their names: a router that loses one of its paths may move connections between the remaining ones too.
 * MetalLB's own speakers forward nothing, so that round leaves them out.
 */
export function forwardingPath(
  { self, nodes, speakers }: Neighborhood,
  neighbors: ReadonlyMap<string, IpAddress>,
): ForwardingPath | undefined {
  const names = [...neighbors.keys()].sort();
  const round = names.filter((name) => speakers?.has(name) ?? true);
  const leaving = names.find((name) => nodes.get(name)?.isLeaving);
  const next = round.find((name) => name > self) ?? round[0] ?? leaving;
  if (next === undefined) return undefined;
  return {
    first: neighbors.get(leaving ?? next)!,
    next: neighbors.get(next)!,
    nodes: Math.min(round.length + 1, maxForwardingNodes),
  };
}

/** Whether a connection comes from the node itself or from one of its pods, and so needs no announcement. */
export function isLocalClient(node: DrainingNode | undefined, source: IpAddress): boolean {
  const { addresses = [], podRanges = [] } = node ?? {};
  return (
    addresses.some((own) => isSameAddress(own, source)) ||
    podRanges.some((range) => prefixContains(range, source))
  );
}
