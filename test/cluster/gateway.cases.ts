/** A pool on a second NIC, with the commands of docs/guides/second-network.md. */
import assert from "node:assert/strict";
import { eventually } from "../support/eventually.ts";
import { scenario } from "../support/scenario.ts";
import { addGuestNetwork } from "./guest-network.ts";
import { commandsOf, follow } from "./manual.ts";
import type { RealCluster } from "./real-cluster.ts";

const page = "guides/second-network.md";
const policies = ["Cluster", "Local"];

const service = (policy: string): string => `apiVersion: v1
kind: Service
metadata:
  name: dmz-${policy.toLowerCase()}
  labels: { pool: dmz }
  annotations: { metallb.io/address-pool: dmz }
spec:
  type: LoadBalancer
  ipFamilyPolicy: RequireDualStack
  externalTrafficPolicy: ${policy}
  selector: { app: web }
  ports: [{ port: 80, targetPort: 3000 }]
`;

export function gatewayCases(cluster: RealCluster): void {
  const { lab, nodeNames } = cluster;
  const step = scenario("a pool in a second network");
  const onNodes = (script: string): Promise<string[]> =>
    Promise.all(nodeNames.map((node) => lab.run(node, ["sh", "-ec", script])));
  const state =
    "ip rule; ip -6 rule; nft list tables | grep -c gateways || true; sysctl net.ipv4.conf.eth1.rp_filter";
  let untouched: string[];

  step(
    "GW-3, GW-5: 20 of 20 connections pass the router, and nodes reach the addresses",
    async () => {
      await addGuestNetwork(cluster);
      untouched = await onNodes(state);
      await follow(cluster, commandsOf(page, "Name the gateway")[0]);
      await cluster.apply(policies.map(service).join("---\n"));
      const ips = await eventually(
        async () => {
          const path = "-o=jsonpath={..status.loadBalancer.ingress[*].ip}";
          return (await cluster.kubectl("get", "services", "-l", "pool=dmz", path)).split(" ");
        },
        (found) => found.length === 4,
      );
      const curl = ["curl", "-sS", "--fail-early", "--max-time", "2", "-H", "Connection: close"];
      const urls = ips.map((ip) => `http://${ip.includes(":") ? `[${ip}]` : ip}/`);
      for (const place of ["guest", ...nodeNames])
        await eventually(() => lab.run(place, [...curl, ...urls]));
      const pages = await lab.run("guest", [...curl, ...urls.map((url) => `${url}?[1-20]`)]);
      assert.equal(pages.match(/pod=/g)?.length, 80);
      await cluster.eventSays(
        /RpFilterChanged .*eth1\/rp_filter is changed from 1 to 2/,
        "default",
      );
    },
  );

  step("GW-8: without the annotation the nodes are as they were", async () => {
    await follow(cluster, commandsOf(page, "Undo it")[0]);
    await eventually(async () => assert.deepEqual(await onNodes(state), untouched));
    await cluster.kubectl("delete", "services", "-l", "pool=dmz");
    await cluster.kubectl(
      "-n",
      "metallb-system",
      "delete",
      "l2advertisement/dmz",
      "ipaddresspool/dmz",
    );
    await lab.run("lan", ["ip", "link", "delete", "v-firewall"]);
    await onNodes(
      "ip link delete eth1; ip route flush via 192.168.1.3; ip -6 route flush via fd00:1::3",
    );
  });
}
