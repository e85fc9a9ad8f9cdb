/** Decides which pods of this node get their Service's address as source. None does unless its replies can come back (EGR-3). */
import { egressRequest } from "../../model/config/index.ts";
import type { EgressStatus, ForwardingProblem } from "../../model/speaker-api/index.ts";
import {
  type Family,
  formatAddress,
  type IpAddress,
  type MacAddress,
  parseAddress,
  parsePrefix,
  type Prefix,
  prefixContains,
} from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import {
  type EgressLimits,
  type EgressRules,
  type EgressSource,
  forwardedEgressPorts,
} from "../../protocols/netfilter/index.ts";
import type { AnnounceableService } from "../announcing/index.ts";
import { type Balancers, subnetTag } from "../balancing/index.ts";
import { type KnownSlice, servingNodes } from "../election/index.ts";
import { clientInterfaces, type ForwardingNode } from "../forwarding/index.ts";
import type { EgressPod } from "./pod-macs.ts";

export interface EgressService extends AnnounceableService {
  readonly slices: readonly KnownSlice[];
  /** By layer 2. */
  readonly owner: string | undefined;
  readonly isAnnouncedHere: boolean;
}

export interface EgressNode {
  readonly self: string;
  readonly nodes: ReadonlyMap<string, ForwardingNode>;
  readonly interfaces: readonly NetworkInterface[];
  /** The nodes with a metallb-ts speaker. Undefined without gossip. */
  readonly speakers: ReadonlySet<string> | undefined;
  /** Undefined unless the speakers forward packets for all addresses. */
  readonly balancers: Balancers | undefined;
  readonly defaultInterfaceIndex: (family: Family) => number | undefined;
  readonly macOf: (pod: EgressPod) => MacAddress | ForwardingProblem;
}

export interface EgressPlan {
  readonly rules: EgressRules;
  readonly pods: readonly EgressStatus[];
}

type PlacedPod = EgressPod & { readonly node: string };
type Way = Pick<EgressSource, "interfaces" | "sourcePorts">;

/** By an interface that they create: network plugins that can take the packets of pods past netfilter. */
const bypassingPlugins = new Map([
  ["cilium_host", "Cilium"],
  ["ovn-k8s-mp0", "OVN-Kubernetes"],
]);

/** A pod of several Services gets the address of the first one whose limits admit the connection. */
export function planEgress(services: readonly EgressService[], node: EgressNode): EgressPlan {
  const all = services.flatMap((service) => {
    const { limits } = egressRequest(service.service.view.annotations, service.pool);
    return limits ? service.ips.map((address) => planAddress(service, address, limits, node)) : [];
  });
  const nodes = [...node.nodes.values()];
  return {
    rules: {
      sources: all.flatMap(({ source }) => source ?? []),
      nodes: nodes.flatMap(({ addresses }) => addresses),
      podRanges: nodes.flatMap(({ podRanges }) => podRanges),
    },
    pods: all.flatMap(({ pods }) => pods),
  };
}

function planAddress(
  service: EgressService,
  address: IpAddress,
  limits: EgressLimits,
  node: EgressNode,
): { readonly source?: EgressSource; readonly pods: readonly EgressStatus[] } {
  const { only } = limits;
  if (only.length > 0 && only.every(({ family }) => family !== address.family)) return { pods: [] };
  const way = wayOf(service, address, limits, node);
  const results = podsOf(service, address.family).flatMap((pod) => {
    if (pod.node === node.self)
      return {
        pod,
        result: "problem" in way ? way : (inHostNetwork(pod, node) ?? node.macOf(pod)),
      };
    const isUnreported = service.owner === node.self && node.speakers?.has(pod.node) === false;
    const result = {
      problem: "no metallb-ts speaker runs on that node",
      fix: "run the pods on nodes with one",
    };
    return isUnreported && pod.isReady ? { pod, result } : [];
  });
  const covered = results.flatMap(({ pod, result }) =>
    typeof result === "string" ? { ip: pod.ip, mac: result } : [],
  );
  const pods = results.map(({ pod, result }) => ({
    service: service.key,
    address: formatAddress(address),
    pod: formatAddress(pod.ip),
    node: pod.node,
    ...(typeof result !== "string" && { uncovered: result }),
  }));
  if ("problem" in way || covered.length === 0) return { pods };
  return { pods, source: { address, limits, pods: covered, ...way } };
}

/** Pods that are not ready count too, as they may need a connection to become ready. */
function podsOf({ key, slices }: EgressService, family: Family): PlacedPod[] {
  const pods = new Map<string, PlacedPod>();
  for (const { endpoints, addresses } of slices) {
    for (const [at, { nodeName: node, isReady }] of endpoints.entries()) {
      const text = addresses[at] ?? "";
      const ip = parseAddress(text);
      if (node !== undefined && ip?.family === family && !pods.get(text)?.isReady)
        pods.set(text, { service: key, ip, node, isReady });
    }
  }
  return [...pods.values()];
}

function inHostNetwork(
  { ip }: EgressPod,
  { interfaces }: EgressNode,
): ForwardingProblem | undefined {
  if (!interfaces.some(({ addresses }) => addresses.includes(formatAddress(ip)))) return undefined;
  return { problem: "the pod uses the node's network", fix: "run it without hostNetwork" };
}

const subnetsOf = ({ subnets = [] }: NetworkInterface): Prefix[] =>
  subnets.flatMap((text) => parsePrefix(text) ?? []);

function wayOf(
  service: EgressService,
  address: IpAddress,
  { only }: EgressLimits,
  node: EgressNode,
): Way | ForwardingProblem {
  const plugin = node.interfaces.map(({ name }) => bypassingPlugins.get(name)).find(Boolean);
  if (plugin !== undefined)
    return {
      problem: `${plugin} routes the packets of pods itself`,
      fix: `use the egress feature of ${plugin}`,
    };
  if (service.owner === undefined && !service.isAnnouncedHere)
    return {
      problem: "the address is not announced",
      fix: `run metallb explain service ${service.key}`,
    };
  const exits = exitsFor(address, node);
  const interfaces = exits.map(({ name }) => name);
  const usual = node.defaultInterfaceIndex(address.family);
  const leavesElsewhere = usual !== undefined && exits.every(({ index }) => index !== usual);
  if (leavesElsewhere && only.length === 0) {
    return {
      problem: `the address belongs to ${interfaces.join(", ")}, and the node's default route uses another interface`,
      fix: "name the networks behind the address's interface in metallb-ts/egress-destinations",
    };
  }
  const others = receiversOf(service, address, node).filter((name) => name !== node.self);
  if (others.length === 0) return { interfaces, sourcePorts: undefined };
  return (
    whyNotForwarded(others, exits, address.family, node) ?? {
      interfaces,
      sourcePorts: portShare(service, address.family, node.self),
    }
  );
}

/** On another network the address would be taken for spoofed, or its replies would take another way. */
function exitsFor(address: IpAddress, { self, nodes, interfaces }: EgressNode): NetworkInterface[] {
  const names = clientInterfaces(interfaces, nodes.get(self));
  const all = interfaces.filter(({ name, mac }) => mac !== undefined && names.includes(name));
  const near = all.filter((link) =>
    subnetsOf(link).some((subnet) => prefixContains(subnet, address)),
  );
  return near.length > 0
    ? near
    : all.filter(({ addresses }) => addresses.some((text) => !text.startsWith("fe80:")));
}

/** The nodes at which replies may arrive. */
function receiversOf(
  { owner, pool, service, endpoints }: EgressService,
  { family }: IpAddress,
  node: EgressNode,
): string[] {
  const routed = pool.bgpAdvertisements.flatMap(
    ({ aggregationLength, aggregationLengthV6, nodes }) => {
      const isHostRoute = family === 4 ? aggregationLength === 32 : aggregationLengthV6 === 128;
      const isLocal = isHostRoute && service.view.externalTrafficPolicy === "Local";
      return [...(isLocal ? servingNodes(endpoints) : (nodes ?? node.nodes.keys()))];
    },
  );
  return owner === undefined ? routed : [owner, ...routed];
}

function whyNotForwarded(
  receivers: readonly string[],
  exits: readonly NetworkInterface[],
  family: Family,
  { self, nodes, balancers }: EgressNode,
): ForwardingProblem | undefined {
  const has = (subnet: Prefix | undefined, name: string): boolean =>
    subnet?.family === family &&
    (nodes.get(name)?.addresses ?? []).some((ip) => prefixContains(subnet, ip));
  const subnet = exits.flatMap(subnetsOf).find((candidate) => has(candidate, self));
  const far = receivers.find((name) => !has(subnet, name));
  const fix = "run the pods on one node (with BGP, also set externalTrafficPolicy: Local)";
  if (subnet === undefined || far !== undefined)
    return {
      problem: `replies arrive at node ${far}, and are forwarded only within the subnet of its InternalIP`,
      fix,
    };
  if (balancers === undefined)
    return {
      problem: `replies arrive at node ${receivers[0]}, which does not forward them`,
      fix: `start the speakers with --keep-connections, or ${fix}`,
    };
  const off = balancers.whyOff(subnetTag(subnet));
  return off && { problem: off.problem, fix: off.fix };
}

/** Nodes do not know each other's connections, so each chooses from source ports of its own. */
function portShare(service: EgressService, family: Family, self: string): Way["sourcePorts"] {
  const names = [...new Set(podsOf(service, family).map(({ node }) => node)).add(self)].sort();
  const [first, last] = forwardedEgressPorts;
  const size = Math.floor((last + 1 - first) / names.length);
  const start = first + size * names.indexOf(self);
  return [start, start + size - 1];
}
