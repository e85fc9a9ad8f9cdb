/** Builds the FRRConfiguration of one node for frr-k8s (FRK-1 to FRK-9). */
import { compareText, goDuration } from "../../../base/index.ts";
import type { BfdProfile, Peer } from "../../../model/config/index.ts";
import type { BgpPath } from "../../../announce/routes/index.ts";
import { formatAddress, formatPrefix } from "../../../protocols/ip/index.ts";
import type { KubeObject } from "../../../model/kube/index.ts";
import {
  byCommunity,
  byLocalPref,
  communitiesOf,
  inFrrOrder,
  neighborName,
  prefixesIn,
  routersOf,
} from "../groups.ts";

export interface FrrConfiguration extends KubeObject {
  readonly spec?: object;
}

export interface FrrNeeds {
  readonly nodeName: string;
  /** The peers of this node. */
  readonly peers: readonly Peer[];
  readonly bfdProfiles: ReadonlyMap<string, BfdProfile>;
  /** Returns the routes for the peer with this name. */
  readonly routesOf: (peer: string) => readonly BgpPath[];
  /** Namespace in which frr-k8s reads passwords itself; undefined: it is given their text. */
  readonly secretsIn: string | undefined;
}

/** frr-k8s refuses more communities on one path. */
const maxCommunities = 63;

export function frrSpec(needs: FrrNeeds): object {
  const { nodeName, peers, bfdProfiles } = needs;
  const profiles = [...bfdProfiles.values()].sort((a, b) => compareText(a.name, b.name));
  const bgp = {
    routers: routersOf(peers).map((ofRouter) => router(ofRouter, needs)),
    bfdProfiles: profiles.map(profile),
  };
  const nodeSelector = { matchLabels: { "kubernetes.io/hostname": nodeName } };
  return withoutEmpty({ nodeSelector, bgp }) as object;
}

/** Why the peers cannot have these routes; undefined: they can. */
export function frrProblem({ peers, routesOf }: FrrNeeds): string | undefined {
  for (const { name } of peers) {
    const path = routesOf(name).find((route) => communitiesOf(route).length > maxCommunities);
    if (path === undefined) continue;
    const count = communitiesOf(path).length;
    return `${formatPrefix(path.prefix)} has ${count} communities for the peer ${name}, and frr-k8s takes ${maxCommunities}`;
  }
  return undefined;
}

/** The key by which MetalLB sorts neighbours. */
function neighborKey(peer: Peer): string {
  const { peerAsn, dynamicAsn, localAsn, sourceAddress, vrf } = peer;
  const source = sourceAddress === undefined ? "<nil>" : formatAddress(sourceAddress);
  const place = vrf === undefined ? "" : `/${vrf}`;
  return `${dynamicAsn ?? peerAsn}@${neighborName(peer)}-${localAsn}@${source}${place}`;
}

function router(peers: readonly Peer[], needs: FrrNeeds): object {
  const [first] = peers;
  const paths = peers.flatMap(({ name }) => needs.routesOf(name));
  return {
    asn: first?.localAsn,
    id: first?.routerId && formatAddress(first.routerId),
    vrf: first?.vrf,
    neighbors: inFrrOrder(Map.groupBy(peers, neighborKey)).flatMap((same) =>
      same.slice(0, 1).map((peer) => neighbor(peer, needs)),
    ),
    prefixes: prefixesIn(paths),
  };
}

function neighbor(peer: Peer, { routesOf, secretsIn }: FrrNeeds): object {
  const { peerAsn, dynamicAsn, shownAsn, sourceAddress, port } = peer;
  const { holdTimeSeconds, keepaliveTimeSeconds, connectTimeSeconds } = peer;
  return {
    asn: peerAsn || undefined,
    dynamicASN: dynamicAsn,
    localASN: shownAsn,
    sourceaddress: sourceAddress && formatAddress(sourceAddress),
    address: peer.address && formatAddress(peer.address),
    interface: peer.interface,
    port,
    ...secretFields(peer, secretsIn),
    holdTime: duration(holdTimeSeconds),
    keepaliveTime: duration(keepaliveTimeSeconds),
    connectTime: duration(connectTimeSeconds),
    ebgpMultiHop: peer.ebgpMultiHop || undefined,
    bfdProfile: peer.bfdProfile,
    enableGracefulRestart: peer.gracefulRestart || undefined,
    dualStackAddressFamily: peer.dualStackAddressFamily || undefined,
    toAdvertise: advertised(routesOf(peer.name)),
  };
}

function secretFields({ password, passwordSecret }: Peer, secretsIn: string | undefined): object {
  if (passwordSecret !== undefined && secretsIn !== undefined) {
    return { passwordSecret: { name: passwordSecret, namespace: secretsIn } };
  }
  return { password: password || undefined };
}

function advertised(paths: readonly BgpPath[]): object {
  return {
    allowed: { prefixes: prefixesIn(paths) },
    withLocalPref: [...byLocalPref(paths)]
      .sort(([a], [b]) => a - b)
      .map(([localPref, of]) => ({ prefixes: prefixesIn(of), localPref })),
    withCommunity: [...byCommunity(paths)]
      .sort(([a], [b]) => compareText(a, b))
      .map(([community, of]) => ({ prefixes: prefixesIn(of), community })),
  };
}

function profile(of: BfdProfile): object {
  return {
    name: of.name,
    receiveInterval: of.receiveIntervalMs,
    transmitInterval: of.transmitIntervalMs,
    detectMultiplier: of.detectMultiplier,
    echoInterval: of.echoIntervalMs,
    echoMode: of.echoMode,
    passiveMode: of.passiveMode,
    minimumTtl: of.minimumTtl,
  };
}

const duration = (seconds: number | undefined): string | undefined =>
  seconds === undefined ? undefined : goDuration(seconds);

/** Removes empty fields. MetalLB writes some of them, which must not count as a difference. */
export function withoutEmpty(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(withoutEmpty);
  if (typeof value !== "object" || value === null) return value;
  const fields = Object.entries(value)
    .map(([key, inner]) => [key, withoutEmpty(inner)] as const)
    .filter(([, inner]) => inner !== undefined);
  return fields.length === 0 ? undefined : Object.fromEntries(fields);
}
