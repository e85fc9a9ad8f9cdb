/** docs/guides/dhcp.md, with dnsmasq on the LAN. */
import assert from "node:assert/strict";
import { after, it } from "node:test";
import type { DhcpServer } from "../support/dhcp-server.ts";
import { startLanDhcp } from "./lan-dhcp.ts";
import { commandsOf, follow } from "./manual.ts";
import { answer } from "./probe.ts";
import type { RealCluster } from "./real-cluster.ts";

export function dhcpCases(cluster: RealCluster): void {
  const { lab } = cluster;
  let server: DhcpServer | undefined;
  after(() => server?.stop());

  it("DHCP-2, DHCP-8: the Service of the guide is served at its leased address, and releases it", async () => {
    server = await startLanDhcp(cluster);
    await follow(cluster, commandsOf("guides/dhcp.md", "Set it up")[0]);
    const address = await cluster.addressOf("shop");
    await server.expectLog(new RegExp(`DHCPACK\\(br-lan\\) ${address} 02:\\S+ shop-default-`));
    assert.match(await answer(lab, `http://${address}/`), /^pod=web-/);
    await cluster.kubectl("delete", "service", "shop");
    await server.expectLog(new RegExp(`DHCPRELEASE\\(br-lan\\) ${address} `));
    await cluster.kubectl(
      "-n",
      "metallb-system",
      "delete",
      "l2advertisement/home",
      "ipaddresspool/home",
    );
  });
}
