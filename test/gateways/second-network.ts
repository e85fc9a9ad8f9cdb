/** A second network for the nodes of a lab, whose router drops packets that come from the wrong side. */
import type { LinkPlan, NetworkPlan } from "../../sandbox/lab/network-plan.ts";

export const gateways = ["192.168.2.1", "fd00:2::1"] as const;
export const secondRanges = ["192.168.2.240-192.168.2.249", "fd00:2::240-fd00:2::249"] as const;

/** For `nft` on the router. */
export const sourceCheck =
  "table inet sources { chain c { type filter hook forward priority 0; fib saddr . iif oif missing drop; }; }";

/** The router has its switch. Each host gets `eth1`, with 192.168.2.10 and fd00:2::10 and so on. */
export function secondNetwork(router: string, hosts: readonly string[]): NetworkPlan {
  const addresses = (number: number) => [`192.168.2.${number}/24`, `fd00:2::${number}/64`];
  return {
    // Without a MAC address of its own, the router would change it when a node reboots.
    bridges: [{ host: router, name: "second", mac: "02:00:00:00:02:01", addresses: addresses(1) }],
    links: hosts.map((host, index): LinkPlan => [
      { host: router, name: `s${index}`, bridge: "second" },
      { host, name: "eth1", mac: `02:00:00:00:02:${10 + index}`, addresses: addresses(10 + index) },
    ]),
  };
}
