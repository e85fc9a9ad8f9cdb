/** The pools and peers that the checks of a node need: from the cluster, or else from the response of the node's speaker. */
import {
  matchesAnySelector,
  missingSessions,
  type BgpAdvertisement,
  type Config,
  type Layer2Advertisement,
  type Peer,
  type Pool,
} from "../../model/config/index.ts";
import { parseAddress, parsePrefix } from "../../protocols/ip/index.ts";
import type { ReportedConfig, ReportedPool } from "../../model/speaker-api/index.ts";
import type { ClusterFacts, NodeFacts, SetupFacts } from "./setup-finding.ts";

export type NodeAdvertisement = Partial<Pick<Layer2Advertisement, "name" | "nodes" | "gateways">>;

export interface NodePool extends Pick<Pool, "name" | "prefixes" | "dhcp"> {
  readonly l2Advertisements: readonly Pick<
    Layer2Advertisement,
    "name" | "nodes" | "interfaces" | "gateways"
  >[];
  readonly bgpAdvertisements: readonly (NodeAdvertisement & Pick<BgpAdvertisement, "peers">)[];
}

export type NodePeer = Pick<Peer, "name" | "address" | "vrf" | "group">;

export interface NodeConfig extends Pick<Config, "generation"> {
  readonly namespace: string;
  readonly pools: readonly NodePool[];
  /** Those that select the node. */
  readonly peers: readonly NodePeer[];
}

/** The cluster comes first, as a speaker may not have seen the last change yet. Undefined if neither has a configuration. */
export function configOf(
  cluster: ClusterFacts | undefined,
  node: NodeFacts,
): NodeConfig | undefined {
  if (cluster?.config === undefined) return node.config && readReport(node.config, node.self);
  const { namespace, config, view } = cluster;
  const labels = view.nodes.get(node.self)?.metadata.labels ?? {};
  return {
    namespace,
    generation: config.generation,
    pools: [...config.pools.values()],
    peers: config.peers.filter(({ nodeSelectors }) => matchesAnySelector(nodeSelectors, labels)),
  };
}

/** The node's peers without a session, unless another peer of their group has one. */
export function missingPeers(
  cluster: ClusterFacts | undefined,
  node: NodeFacts,
): readonly NodePeer[] {
  const { peers = [] } = configOf(cluster, node) ?? {};
  return missingSessions(peers, ({ name }) => node.peersDown?.includes(name) !== true);
}

/** For checks in which the node does not matter: all speakers have the same pools. */
export function sharedConfig({
  cluster,
  nodes,
}: SetupFacts): Omit<NodeConfig, "peers"> | undefined {
  if (cluster?.config === undefined) {
    const node = nodes.find(({ config }) => config !== undefined);
    return node && configOf(undefined, node);
  }
  const { generation, pools } = cluster.config;
  return { namespace: cluster.namespace, generation, pools: [...pools.values()] };
}

function readReport(report: ReportedConfig, self: string): NodeConfig {
  return {
    ...report,
    pools: report.pools.map((pool) => readPool(pool, self)),
    peers: report.peers.map(({ address: text = "", ...peer }) => {
      const address = parseAddress(text);
      return { ...peer, ...(address !== undefined && { address }) };
    }),
  };
}

function readGateways(texts: readonly string[] | undefined): Pick<NodeAdvertisement, "gateways"> {
  return texts === undefined ? {} : { gateways: texts.flatMap((text) => parseAddress(text) ?? []) };
}

function readPool(pool: ReportedPool, self: string): NodePool {
  return {
    name: pool.name,
    prefixes: pool.prefixes.flatMap((text) => parsePrefix(text) ?? []),
    ...(pool.dhcp && { dhcp: true }),
    l2Advertisements: pool.l2Advertisements.map(({ name, selectsNode, interfaces, gateways }) => ({
      name,
      nodes: new Set(selectsNode ? [self] : []),
      interfaces: interfaces && new Set(interfaces),
      ...readGateways(gateways),
    })),
    bgpAdvertisements: pool.bgpAdvertisements.map(({ name = "", peers, gateways }) => ({
      name,
      peers: peers && new Set(peers),
      ...readGateways(gateways),
    })),
  };
}
