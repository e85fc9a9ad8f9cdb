/**
 * The network of the soak. The bridge of its LAN is in the namespace of this process, with the API server and the
 * controller. Only packets between the other hosts are lost.
 *
 *   client - router - LAN - n1, n2, ... - pods
 *                      \- peers
 */
import { execFileSync } from "node:child_process";
import { type LinkPlan, type NetworkPlan, ownHost, TestNetwork } from "../../test/support/index.ts";

export const addresses = { api: "10.128.0.1", router: "10.128.0.2", peers: "10.128.0.3" } as const;
/** The first two octets of addresses on the LAN, of those that BGP routes, and of those that the host `peers` has. */
export const ranges = { lan: "10.128", routed: "10.129", peers: "10.130" } as const;
export const podPort = 3000;
export const gossipPort = 7946;

const numberOf = (node: string): number => Number(node.slice(1));
export const nodeAddress = (node: string): string => `${ranges.lan}.0.${10 + numberOf(node)}`;
export const podAddress = (node: string, host = 2): string => `10.244.${numberOf(node)}.${host}`;

export class SoakNetwork extends TestNetwork {
  static async create(nodes: readonly string[]): Promise<SoakNetwork> {
    const network = await new SoakNetwork().add(planOf(nodes));
    for (const node of nodes) nft(network.on(node), proxyRules(node));
    const counters = nodes.flatMap((node) =>
      ["sport", "dport"]
        .map((port) => `iifname ${node} th ${port} ${gossipPort}`)
        .map((match) => `add rule bridge soak count ${match} counter name ${node} accept`),
    );
    nft(
      [],
      [
        "add table bridge soak",
        "add chain bridge soak count { type filter hook forward priority 0 ; }",
        "add chain bridge soak lose { type filter hook forward priority 1 ; }",
        ...nodes.map((node) => `add counter bridge soak ${node}`),
        ...counters,
      ],
    );
    return network;
  }

  lose(percent: number): void {
    const rule = `add rule bridge soak lose numgen random mod 10000 < ${Math.round(percent * 100)} drop`;
    if (percent > 0) nft([], [rule]);
  }

  /** The bytes of gossip that each node has sent to the others so far. */
  gossipBytes(): ReadonlyMap<string, number> {
    const text = nft([], ["list counters table bridge soak"]);
    const found = text.matchAll(/counter (\w+) \{\s+packets \d+ bytes (\d+)/g);
    return new Map([...found].map(([, node = "", bytes]) => [node, Number(bytes)]));
  }

  unplug(node: string): void {
    this.ip(ownHost, `link set ${node} down`);
  }
}

/** As a real router does. By default Linux takes a number from the sending socket, which draws a new one after a loss. */
const hashesByFields = {
  "ipv4/fib_multipath_hash_fields": 0x37,
  "ipv4/fib_multipath_hash_policy": 3,
};

function planOf(nodes: readonly string[]): NetworkPlan {
  const toLan = (host: string, address: string): LinkPlan => [
    { host: ownHost, name: host, bridge: "lan" },
    { host, name: "eth0", addresses: [`${address}/16`] },
  ];
  const toPod = (node: string): LinkPlan => [
    { host: node, name: "cni0", addresses: [`${podAddress(node, 1)}/24`] },
    { host: "pods", name: node, addresses: [`${podAddress(node)}/24`] },
  ];
  const forwards = { "ipv4/ip_forward": 1 };
  const routes = [
    `default via ${addresses.router}`,
    `${ranges.peers}.0.0/16 via ${addresses.peers}`,
  ];
  return {
    hosts: {
      ...Object.fromEntries(nodes.map((node) => [node, { sysctls: forwards, routes }])),
      router: { sysctls: { ...forwards, ...hashesByFields } },
      peers: { routes: [`local ${ranges.peers}.0.0/16 dev lo`] },
      client: { routes: ["default via 198.51.100.1"] },
    },
    bridges: [{ host: ownHost, name: "lan", addresses: [`${addresses.api}/16`] }],
    links: [
      toLan("router", addresses.router),
      toLan("peers", addresses.peers),
      ...nodes.flatMap((node) => [toLan(node, nodeAddress(node)), toPod(node)]),
      [
        { host: "router", name: "eth1", addresses: ["198.51.100.1/24"] },
        { host: "client", name: "eth0", addresses: ["198.51.100.9/24"] },
      ],
    ],
  };
}

/**
 * In place of kube-proxy, which would cost more than the speakers: a node sends port 80 of every address to its own
 * pod. As with kube-proxy, only that node knows the connection.
 */
function proxyRules(node: string): string[] {
  return [
    "add table ip proxy",
    "add chain ip proxy in { type nat hook prerouting priority -100 ; }",
    "add chain ip proxy out { type nat hook postrouting priority 100 ; }",
    `add rule ip proxy in tcp dport 80 dnat to ${podAddress(node)}:${podPort}`,
    "add rule ip proxy out oifname cni0 masquerade",
  ];
}

function nft(on: readonly string[], lines: readonly string[]): string {
  const [program, ...words] = [...on, "nft", "-f", "-"];
  return execFileSync(program, words, { input: lines.join("\n"), encoding: "utf8" });
}
