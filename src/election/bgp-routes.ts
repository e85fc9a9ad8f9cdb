/** Which node advertises which prefix to which BGP peer, and why another node does not (BGP-28..BGP-37). */
import type { BgpAdvertisement, Generation, Peer } from "../config/index.ts";
import { matchesAnySelector } from "../config/index.ts";
import { prefixContains, type Family, type IpAddress } from "../ip/index.ts";
import { internalAddresses, type Node } from "../kube/index.ts";
import { bgpPaths, type BgpPath, isLastResort, lastResort } from "./bgp-paths.ts";
import {
  bgpAdvertisementsFor,
  isBgpRefusal,
  legacyBgpAdvertisementsFor,
  type BgpCandidacy,
} from "./bgp-refusal.ts";

/** By node name: the peers that the node has a session with (BGP-9). */
export type BgpSessions = ReadonlyMap<string, readonly Peer[]>;

export interface BgpRoutesInput extends BgpCandidacy {
  /** The addresses of the Service, all from `pool`. */
  readonly ips: readonly IpAddress[];
  readonly nodes: ReadonlyMap<string, Node>;
  readonly sessions: BgpSessions;
  readonly generation: Generation;
  /** `native`, `frr` or `frr-k8s`; undefined counts as FRR. */
  readonly bgpType: string | undefined;
}

export interface BgpRoute extends BgpPath {
  readonly node: string;
  /** Name of the BGPPeer. */
  readonly peer: string;
  /**
   * The address of the node in the session: `sourceAddress` of the peer, or else the node's InternalIP of the same
   * family, in the subnet that the peer may name. On a node with several networks the kernel may choose another one. Undefined if only a running session
   * could tell.
   */
  readonly nextHop: IpAddress | undefined;
}

export interface BgpNode {
  readonly node: string;
  readonly isAdvertising: boolean;
  readonly reason: string;
}

export function bgpSessions(peers: readonly Peer[], nodes: ReadonlyMap<string, Node>): BgpSessions {
  const sessions = [...nodes].map(([name, { metadata }]) => {
    const labels = metadata.labels ?? {};
    return [name, peers.filter((peer) => matchesAnySelector(peer.nodeSelectors, labels))] as const;
  });
  return new Map(sessions);
}

/** All routes for one Service, and a sentence for each node. Nodes and peers stay in the given order. */
export function bgpRoutes(input: BgpRoutesInput): {
  readonly routes: readonly BgpRoute[];
  readonly nodes: readonly BgpNode[];
} {
  const routes: BgpRoute[] = [];
  const pathsOf = pathsOnce(input);
  const nodes = [...input.nodes].map(([name, node]): BgpNode => {
    const found = routesOfNode(input, { name, node, pathsOf });
    if (typeof found === "string") return { node: name, isAdvertising: false, reason: found };
    routes.push(...found);
    const peers = [...new Set(found.map(({ peer }) => peer))].join(", ");
    return { node: name, isAdvertising: true, reason: `advertises to ${peers}` };
  });
  return { routes, nodes };
}

type PathsOf = (advertisements: readonly BgpAdvertisement[]) => readonly BgpPath[];

/** Computes the paths once for each list of advertisements, because most nodes and peers have the same one. */
function pathsOnce({ ips, generation }: BgpRoutesInput): PathsOf {
  const known: { readonly of: readonly BgpAdvertisement[]; readonly paths: readonly BgpPath[] }[] =
    [];
  return (advertisements) => {
    const isSame = (of: readonly BgpAdvertisement[]): boolean =>
      of.length === advertisements.length &&
      of.every((one, index) => one === advertisements[index]);
    const found = known.find(({ of }) => isSame(of));
    if (found !== undefined) return found.paths;
    // v0.9.5 advertises only IPv4 (OLD-3).
    const spoken = ips.filter(({ family }) => family === 4 || generation === "modern");
    const paths = bgpPaths(spoken, advertisements, generation);
    known.push({ of: advertisements, paths });
    return paths;
  };
}

/** At least one route of the node, or a sentence that says why there is none. */
function routesOfNode(
  input: BgpRoutesInput,
  { name, node, pathsOf }: { name: string; node: Node; pathsOf: PathsOf },
): BgpRoute[] | string {
  const { generation, sessions, ips } = input;
  const isLegacy = generation === "legacy";
  if (isLegacy && ips.every(({ family }) => family === 6)) {
    return "notSupported: BGP of v0.9.5 advertises IPv4 only";
  }
  const advertisements = isLegacy
    ? legacyBgpAdvertisementsFor(input, name, node)
    : bgpAdvertisementsFor(input, name, node);
  if (isBgpRefusal(advertisements)) return `${advertisements.reason}: ${advertisements.text}`;

  const routes: BgpRoute[] = [];
  for (const peer of sessions.get(name) ?? []) {
    const forPeer = advertisements.filter(({ peers }) => peers?.has(peer.name) ?? true);
    for (const path of pathsOf(forPeer)) {
      const family = nextHopFamily(peer, path.prefix.family, input.bgpType);
      if (family === undefined) continue;
      const nextHop = nextHopOf(peer, node, family);
      const shown = isLastResort(peer, node) ? lastResort(path) : path;
      routes.push({ node: name, peer: peer.name, ...shown, nextHop });
    }
  }
  if (routes.length > 0) return routes;
  return "noPeer: no BGP peer that the advertisements name has a session with this node for these addresses";
}

/**
 * Whether the session carries routes of the family. With FRR a session carries only its own family, unless it is
 * unnumbered or dual stack (FRR-8, FRR-10). A native session over IPv6 carries IPv4 too (BGP-48).
 */
export function carriesFamily(
  { address, dualStackAddressFamily }: Peer,
  family: Family,
  bgpType: string | undefined = "native",
): boolean {
  if (address === undefined || dualStackAddressFamily === true) return true;
  return address.family === family || (bgpType === "native" && family === 4);
}

/** Undefined if the session does not carry the prefix. In a session of one family the next hop has that family. */
function nextHopFamily(
  peer: Peer,
  family: Family,
  bgpType: string | undefined,
): Family | undefined {
  if (!carriesFamily(peer, family, bgpType)) return undefined;
  const { address, dualStackAddressFamily } = peer;
  return address === undefined || dualStackAddressFamily === true ? family : address.family;
}

function nextHopOf(peer: Peer, node: Node, family: Family): IpAddress | undefined {
  // An unnumbered session runs over link-local addresses, which the API does not know.
  if (peer.address === undefined) return undefined;
  if (peer.sourceAddress?.family === family) return peer.sourceAddress;
  const { source } = peer;
  // Nor does it know the interfaces of a node.
  if (source !== undefined && "interface" in source) return undefined;
  const subnet = source?.subnet.family === family ? source.subnet : undefined;
  return internalAddresses(node)
    .filter((address) => subnet === undefined || prefixContains(subnet, address))
    .find((address) => address.family === family);
}
