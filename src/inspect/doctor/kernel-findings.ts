/** Settings of kube-proxy and of the nodes' kernels: who answers ARP, and which packets are dropped. */
import { kernelAnswersOn } from "../../protocols/layer2/index.ts";
import {
  bestDefaultRoutes,
  firstIpv4,
  hasSubnetOf,
  poolsOn,
  routesTo,
  usesLayer2,
} from "./announced-interfaces.ts";
import { type Distribution, kubeProxyFix, runOnNode, sysctlFix } from "./distribution.ts";
import {
  answersEverywhere,
  readKubeProxyConfig,
  type KubeProxyConfig,
} from "./kube-proxy-config.ts";
import {
  distributionIn,
  listed,
  type NodeFacts,
  type SetupFacts,
  type SetupFinding,
} from "./setup-finding.ts";
import type { Ipv4Settings } from "../../model/speaker-api/index.ts";

export function kernelFindings({ cluster, nodes }: SetupFacts): readonly SetupFinding[] {
  if (!usesLayer2({ cluster, nodes })) return [];
  const text = cluster?.kubeProxy;
  const kubeProxy = text === undefined ? undefined : readKubeProxyConfig(text);
  const answering = nodes.flatMap((node) => {
    const on = answersForAll(node);
    return on.length === 0 ? [] : [{ node: node.self, on }];
  });
  const strictArp =
    kubeProxy !== undefined && answersEverywhere(kubeProxy)
      ? [withoutStrictArp(answering.map(({ node }) => node))]
      : answering.map(({ node, on }) =>
          answeringKernel(node, on, fixOfKernel(distributionIn({ cluster, nodes }), kubeProxy)),
        );
  return [
    ...strictArp,
    ...nodes.flatMap((node) => [
      ...droppedPackets({ cluster, nodes }, node),
      ...proxyArp({ cluster, nodes }, node),
    ]),
  ];
}

/** The interfaces on which the node's kernel answers ARP for every Service. */
export function answersForAll({ network }: NodeFacts): readonly string[] {
  const { interfaces, settings } = network;
  const byName = new Map(interfaces.map((one) => [one.name, one.settings.arp_ignore]));
  const answering = interfaces.filter(({ answers }) => answers);
  return kernelAnswersOn(interfaces, answering, (name) =>
    name === "all" ? settings.arp_ignore : byName.get(name),
  );
}

function withoutStrictArp(nodes: readonly string[]): SetupFinding {
  const seen = nodes.length === 0 ? "" : `; arp_ignore is 0 on ${listed(nodes)}`;
  return {
    code: "DOC-1",
    severity: "error",
    object: "ConfigMap kube-system/kube-proxy",
    evidence: `mode is ipvs, and strictARP is not true${seen}`,
    message: "the kernel of every node answers ARP for every Service, whichever node announces it",
    fix: "metallb prepare kube-proxy --apply",
  };
}

function answeringKernel(node: string, on: readonly string[], fix: string): SetupFinding {
  return {
    code: "DOC-2",
    severity: "error",
    object: `Node ${node}`,
    evidence: `kube-ipvs0 exists, and arp_ignore is 0 on ${listed(on)}`,
    message: "the node's kernel answers ARP for every Service, whichever node announces it",
    fix,
  };
}

function fixOfKernel(distribution: Distribution, kubeProxy: KubeProxyConfig | undefined): string {
  if (kubeProxy === undefined) {
    return (
      kubeProxyFix(distribution, "strictArp") ??
      "set strictARP where kube-proxy has its settings, and restart it; with a kubeconfig, metallb prepare kube-proxy does it or says how"
    );
  }
  // The setting is right, but kube-proxy reads it only when it starts. Or it left the device from an earlier mode.
  return kubeProxy.mode === "ipvs"
    ? "kubectl rollout restart daemonset -n kube-system kube-proxy"
    : `${runOnNode(distribution)}: ip link delete kube-ipvs0`;
}

/**
 * Strict `rp_filter` drops what arrives on another interface than that of the route back. Clients of other networks are
 * reached by the default route.
 */
function droppedPackets(facts: SetupFacts, node: NodeFacts): readonly SetupFinding[] {
  const { interfaces, settings } = node.network;
  const ways = bestDefaultRoutes(node, 4);
  return interfaces.flatMap((one) => {
    const isStrict = greater(settings, one.settings, "rp_filter") === 1;
    const isWayBack = ways.length === 0 || ways.some((way) => way.interface === one.name);
    if (!isStrict || isWayBack) return [];
    const pool = poolsOn(facts.cluster, node, one).find((candidate) =>
      firstIpv4(candidate).some((address) => hasSubnetOf(one, address)),
    );
    if (pool === undefined) return [];
    const back = ways.map((way) => way.interface).join(", ");
    return {
      code: "DOC-3",
      severity: "warning",
      object: `Node ${node.self}`,
      evidence: `rp_filter is 1 on ${one.name}, and the default route uses ${back}`,
      message: `clients of other networks do not reach addresses of pool "${pool.name}": the kernel drops their packets, which arrive on ${one.name}`,
      fix: sysctlFix(distributionIn(facts), [[sysctlName(one.name, "rp_filter"), 2]]),
    } as const;
  });
}

/** With proxy ARP the kernel answers for every address to which it has a route by another interface. */
function proxyArp(facts: SetupFacts, node: NodeFacts): readonly SetupFinding[] {
  const { interfaces, settings } = node.network;
  return interfaces.flatMap((one) => {
    if (greater(settings, one.settings, "proxy_arp") !== 1) return [];
    const pool = poolsOn(facts.cluster, node, one).find((candidate) =>
      firstIpv4(candidate).some((address) =>
        routesTo(node, address).some((name) => name !== one.name),
      ),
    );
    if (pool === undefined) return [];
    const set = [...(settings.proxy_arp === 1 ? ["all"] : []), one.name];
    const changes = set.map((name) => [sysctlName(name, "proxy_arp"), 0] as const);
    return {
      code: "DOC-4",
      severity: "warning",
      object: `Node ${node.self}`,
      evidence: `proxy_arp is 1 on ${one.name}`,
      message: `the node's kernel answers ARP on ${one.name} for all addresses of pool "${pool.name}", whichever node announces them`,
      fix: sysctlFix(distributionIn(facts), changes),
    } as const;
  });
}

/** With dots as separators, sysctl would also split the name of a VLAN interface, such as eth0.100. */
export function sysctlName(interfaceName: string, setting: keyof Ipv4Settings): string {
  return `net/ipv4/conf/${interfaceName}/${setting}`;
}

/** For both settings the greater value of `all` and the interface counts. */
export function greater(
  all: Ipv4Settings,
  own: Ipv4Settings,
  name: "rp_filter" | "proxy_arp",
): number | undefined {
  const values = [all[name], own[name]].filter((value) => value !== undefined);
  return values.length === 0 ? undefined : Math.max(...values);
}
