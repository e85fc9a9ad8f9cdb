/** The pod network of k3s: Flannel with VXLAN, kube-router's controller of NetworkPolicies, and kube-proxy with iptables. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildGoProgram } from "../../tools/own-go-program.ts";
import { logTail } from "../../tools/realkube/index.ts";
import type { RealCluster } from "../cluster/real-cluster.ts";
import { eventually } from "../support/eventually.ts";
import { networkPolicyCase } from "./network-policy.cases.ts";
import type { Platform } from "./platform.ts";

const network = {
  Network: "10.244.0.0/16",
  EnableIPv6: true,
  IPv6Network: "fd00:244::/32",
  Backend: { Type: "vxlan" },
};

let program = "";

async function boot(cluster: RealCluster, node: string): Promise<void> {
  const { lab } = cluster;
  const machine = cluster.machine(node);
  const { podRange } = lab.topology.nodes.find(({ name }) => name === node)!;
  const podCIDRs = [`10.244.${podRange}.0/24`, `fd00:244:${podRange}::/64`];
  const spec = { podCIDR: podCIDRs[0], podCIDRs };
  await cluster.kubectl("patch", "node", node, "-p", JSON.stringify({ spec }));
  await lab.run(node, ["ip", "-4", "route", "flush", "root", network.Network, "dev", "eth0"]);
  await lab.run(node, ["ip", "-6", "route", "flush", "root", network.IPv6Network, "dev", "eth0"]);
  const settings = join(machine.stateDir, "net-conf.json");
  writeFileSync(settings, JSON.stringify(network));
  await machine.start("flannel", [
    "env",
    `NODE_NAME=${node}`,
    program,
    lab.kubeconfig,
    settings,
    "eth0",
  ]);
  // Otherwise the default route could carry the pods' traffic.
  const isInTunnel = async (): Promise<void> => {
    const routes = await lab.run(node, ["sh", "-c", "ip -4 route; ip -6 route"]);
    assert.equal(routes.match(/ via \S+ dev flannel/g)?.length, 2 * (cluster.nodeNames.length - 1));
  };
  await eventually(isInTunnel, undefined, {
    logs: () => logTail(join(machine.stateDir, "flannel.log")),
  });
}

export const flannel: Platform = {
  prepare() {
    program = buildGoProgram("test/platforms/flannel-node");
    // The bridge plugin stands in for Flannel's, which only configures it. VXLAN takes 70 bytes in IPv6.
    return { proxyFlags: ["--proxy-mode=iptables"], podMtu: 1430 };
  },
  boot,
  cases: networkPolicyCase,
};
