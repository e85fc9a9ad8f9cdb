/** On which interfaces of a node the addresses of pools are announced. */
import {
  type Family,
  parseAddress,
  parsePrefix,
  prefixContains,
  prefixSize,
  type IpAddress,
} from "../../protocols/ip/index.ts";
import { isContainerInterface } from "../../protocols/layer2/index.ts";
import { configOf, type NodePool, sharedConfig } from "./node-config.ts";
import type { ClusterFacts, NodeFacts, SetupFacts } from "./setup-finding.ts";
import type { DefaultRoute, InterfaceSetup } from "../../model/speaker-api/index.ts";

/** Whether ARP and NDP matter at all. While there is no pool, they may soon. */
export function usesLayer2(facts: SetupFacts): boolean {
  const pools = sharedConfig(facts)?.pools ?? [];
  return pools.length === 0 || pools.some(({ l2Advertisements }) => l2Advertisements.length > 0);
}

/** The pools with addresses that the node may announce on the interface. No client is behind that of a pod. */
export function poolsOn(
  cluster: ClusterFacts | undefined,
  node: NodeFacts,
  { name, answers }: InterfaceSetup,
): readonly NodePool[] {
  if (!answers) return [];
  return (configOf(cluster, node)?.pools ?? []).filter(({ l2Advertisements }) =>
    l2Advertisements.some(
      ({ nodes, interfaces }) =>
        (nodes?.has(node.self) ?? true) && (interfaces?.has(name) ?? !isOfPods(name)),
    ),
  );
}

/** Weave Net has a bridge and a device of Open vSwitch beside the interfaces of its pods. */
function isOfPods(name: string): boolean {
  return isContainerInterface(name) || name === "weave" || name === "datapath";
}

/** The first IPv4 address of each entry. */
export function firstIpv4(pool: NodePool): readonly IpAddress[] {
  return pool.prefixes.flatMap(({ family, first }) =>
    family === 4 ? [{ family, value: first }] : [],
  );
}

/** A subnet of a single address is none: kube-proxy and others put Service addresses on devices of their own. */
export function hasSubnetOf({ subnets }: InterfaceSetup, address: IpAddress): boolean {
  return subnets.some((subnet) => {
    const prefix = parsePrefix(subnet);
    return prefix !== undefined && prefixSize(prefix) > 1n && prefixContains(prefix, address);
  });
}

/** The interfaces by which the node itself would send to the address. */
export function routesTo(node: NodeFacts, address: IpAddress): readonly string[] {
  const direct = node.network.interfaces.filter((nic) => hasSubnetOf(nic, address));
  if (direct.length > 0) return direct.map(({ name }) => name);
  return bestDefaultRoutes(node, address.family).map((route) => route.interface);
}

/** The kernel uses only those with the lowest metric. Older speakers report none, and have the best route first. */
export function bestDefaultRoutes({ network }: NodeFacts, family: Family): readonly DefaultRoute[] {
  const routes = network.defaultRoutes.filter(
    ({ gateway }) => parseAddress(gateway)?.family === family,
  );
  const lowest = Math.min(...routes.map(({ metric }, place) => metric ?? place));
  return routes.filter(({ metric }, place) => (metric ?? place) === lowest);
}

/** All nodes, or none if layer 2 is not used. */
export function layer2Nodes(facts: SetupFacts): readonly NodeFacts[] {
  return usesLayer2(facts) ? facts.nodes : [];
}
