/** dnsmasq on the LAN of a real cluster, with the range of docs/guides/dhcp.md. */
import { fetchDhcpServers } from "../../tools/debian-dhcp.ts";
import { DhcpServer } from "../support/dhcp-server.ts";
import type { RealCluster } from "./real-cluster.ts";

export function startLanDhcp({ lab }: RealCluster, seconds = 3600): Promise<DhcpServer> {
  fetchDhcpServers();
  const on = [...lab.commandLine("lan", []), "unshare", "--mount"];
  const lan = { link: "br-lan", network: "192.168.1", range: [100, 199] } as const;
  return DhcpServer.start({ kind: "dnsmasq", on, seconds, ...lan });
}
