/** A second network for real nodes, and the client "guest" behind its router. */
import { secondNetwork, sourceCheck } from "../gateways/second-network.ts";
import type { RealCluster } from "./real-cluster.ts";

/** The router is in the LAN too, where the nodes' own routes send the answers to it. It drops those. */
export async function addGuestNetwork(cluster: RealCluster): Promise<void> {
  const second = secondNetwork("firewall", cluster.nodeNames);
  const toGuest = ["203.0.113.128/25 via 192.168.1.3", "fd00:c:2::/64 via fd00:1::3"];
  const strict = { sysctls: { "ipv4/conf/eth1/rp_filter": 1 }, routes: toGuest };
  await cluster.addNetwork({
    ...second,
    hosts: {
      ...Object.fromEntries(cluster.nodeNames.map((node) => [node, strict])),
      firewall: { sysctls: { "ipv4/ip_forward": 1, "ipv6/conf/all/forwarding": 1 } },
      guest: { routes: ["default via 203.0.113.129", "default via fd00:c:2::1"] },
    },
    links: [
      ...second.links!,
      [
        { host: "self", name: "v-firewall", bridge: "br-lan" },
        { host: "firewall", name: "eth0", addresses: ["192.168.1.3/24", "fd00:1::3/64"] },
      ],
      [
        { host: "firewall", name: "out", addresses: ["203.0.113.129/25", "fd00:c:2::1/64"] },
        { host: "guest", name: "eth0", addresses: ["203.0.113.130/25", "fd00:c:2::2/64"] },
      ],
    ],
  });
  await cluster.lab.run("firewall", ["nft", sourceCheck]);
}
