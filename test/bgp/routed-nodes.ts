/** Nodes that each have a line of their own to a router, and a client behind that router. */
import type { TestContext } from "node:test";
import type { LinkPlan } from "../../sandbox/lab/network-plan.ts";
import { TestNetwork } from "../support/index.ts";

export const serviceAddress = "203.0.113.5";

export interface RoutedNode {
  readonly name: string;
  readonly address: string;
  /** The router's address on its line. */
  readonly gateway: string;
}

export function routedNode(number: number): RoutedNode {
  return { name: `n${number}`, address: `10.99.${number}.9`, gateway: `10.99.${number}.1` };
}

/** The other hosts are `router` and `client`. Each node has the Service's address. */
export function startRoutedNodes(
  t: TestContext,
  nodes: readonly RoutedNode[],
): Promise<TestNetwork> {
  const client = { name: "client", address: "198.51.100.9", gateway: "198.51.100.1" };
  const line = ({ name, address, gateway }: RoutedNode): LinkPlan => [
    { host: "router", name, addresses: [`${gateway}/24`] },
    { host: name, name: "eth0", addresses: [`${address}/24`] },
  ];
  const hosts = nodes.map(({ name, gateway }) => {
    return [name, { loopback: [`${serviceAddress}/32`], routes: [`default via ${gateway}`] }];
  });
  const network = new TestNetwork();
  t.after(() => network.remove());
  return network.add({
    hosts: {
      ...Object.fromEntries(hosts),
      client: { routes: [`default via ${client.gateway}`] },
      router: { sysctls: { "ipv4/ip_forward": 1, "ipv4/fib_multipath_hash_policy": 1 } },
    },
    links: [...nodes, client].map(line),
  });
}
