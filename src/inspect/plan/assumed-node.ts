/** The node and the endpoints that a plan assumes where its input has none, as in a repository (PLAN-1, PLAN-2). */
import type { BgpAdvertisement, Config, Pool } from "../../model/config/index.ts";
import type { ServiceEndpoint } from "../../announce/election/index.ts";
import type { Node } from "../../model/kube/index.ts";
import type { ClusterView } from "./cluster-view.ts";

/** No Node can have this name. */
export const anyNode = "any node";

interface AssumedCluster {
  readonly config: Config;
  readonly nodes: ReadonlyMap<string, Node>;
  /** Takes the endpoints of a Service that the input has. */
  readonly endpointsFor: (given: readonly ServiceEndpoint[]) => readonly ServiceEndpoint[];
}

export function lacksEndpoints({ slices, endpoints }: ClusterView): boolean {
  return slices.size === 0 && endpoints.size === 0;
}

/** Pods of speakers, or their ring, say which nodes there are, even without Node objects. */
function lacksNodes({ nodes, speakerPods }: ClusterView, hasRing: boolean): boolean {
  return nodes.size === 0 && speakerPods === undefined && !hasRing;
}

/** One node stands for all. Every node selector selects it, and it has every endpoint. */
export function assumedCluster(
  view: ClusterView,
  config: Config,
  hasRing: boolean,
): AssumedCluster {
  const isAssumed = lacksNodes(view, hasRing);
  const nodes = isAssumed ? new Map([[anyNode, { metadata: { name: anyNode } }]]) : view.nodes;
  const ready = { isReady: true, canServe: true };
  const everywhere = [...nodes.keys()].map((nodeName) => ({ nodeName, ...ready }));
  const endpointsFor: AssumedCluster["endpointsFor"] = (given) => {
    if (lacksEndpoints(view)) return everywhere.length > 0 ? everywhere : [ready];
    if (!isAssumed) return given;
    return given.map((endpoint) =>
      endpoint.nodeName === undefined ? endpoint : { ...endpoint, nodeName: anyNode },
    );
  };
  return { config: isAssumed ? withoutNodeSelectors(config) : config, nodes, endpointsFor };
}

function withoutNodeSelectors(config: Config): Config {
  const pools = [...config.pools].map(([name, pool]): [string, Pool] => {
    const l2Advertisements = pool.l2Advertisements.map((advertisement) => ({
      ...advertisement,
      nodes: undefined,
    }));
    const bgpAdvertisements = pool.bgpAdvertisements.map((advertisement, _, all) => {
      // Advertisements for different nodes may differ in localPref. On one node that would be a conflict (BGP-33).
      const rivals = all.filter(
        (other) => other === advertisement || meetOnlyHere(advertisement, other),
      );
      const localPref = Math.max(...rivals.map((rival) => rival.localPref));
      return { ...advertisement, nodes: undefined, localPref };
    });
    return [name, { ...pool, l2Advertisements, bgpAdvertisements }];
  });
  const peers = config.peers.map((peer) => ({ ...peer, nodeSelectors: [[]] }));
  return { ...config, pools: new Map(pools), peers };
}

/** The two select different nodes, and give the same prefixes to one peer. */
function meetOnlyHere(a: BgpAdvertisement, b: BgpAdvertisement): boolean {
  if (a.nodes === undefined && b.nodes === undefined) return false;
  if (
    a.aggregationLength !== b.aggregationLength &&
    a.aggregationLengthV6 !== b.aggregationLengthV6
  )
    return false;
  return !a.peers || !b.peers || [...a.peers].some((peer) => b.peers?.has(peer));
}

/** Gives a view without Nodes those of another one, so that their plans can be compared. */
export function withNodesOf(view: ClusterView, other: ClusterView): ClusterView {
  if (view.nodes.size > 0) return view;
  const resources = { ...view.resources, nodes: other.resources.nodes };
  return { ...view, nodes: other.nodes, resources };
}
