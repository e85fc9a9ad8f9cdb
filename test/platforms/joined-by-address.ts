/** Follows docs/guides/control-plane.md with real kubeadm: three control plane nodes and a worker. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import type { TestContext } from "node:test";
import { kubeadmInit, kubeadmJoin } from "../../tools/realkube/index.ts";
import type { ClusterParts } from "../cluster/cluster-parts.ts";
import { RealCluster, type RealClusterOptions } from "../cluster/real-cluster.ts";
import { scenario } from "../support/scenario.ts";
import { webService } from "./application.ts";
import { address, JoinedCluster, servers, serversBut } from "./joined-cluster.ts";
import { ownerFaultSteps } from "./owner-faults.cases.ts";
import { patiently, Site } from "./site.ts";
import { upkeepSteps } from "./upkeep.cases.ts";

export async function joinedByAddress(
  options: ClusterParts & Partial<RealClusterOptions>,
  context: TestContext,
): Promise<void> {
  const cluster = await RealCluster.start({
    ...options,
    nodeNames: [],
    spareNodes: [...servers, "worker"],
    lacksNodeIps: true,
  });
  context.after(() => cluster.stop());
  const { lab } = cluster;
  const site = new Site(cluster);
  const joined = new JoinedCluster(cluster);
  const step = scenario("a cluster that is joined by the address", { timeout: 2_700_000 });
  // The guide names no addresses of nodes, and no ranges.
  const nodeOf = (name: string) => ({
    ...options,
    machine: cluster.machine(name),
    addresses: [],
    clusterRanges: [],
  });

  step("CP-9, CP-10: init, two more control plane nodes and a worker join by it", async () => {
    await joined.print();
    for (const name of [...servers, "worker"]) await cluster.order(`start node ${name}`);
    for (const name of servers) await joined.putOn(name);
    const kubeconfig = await kubeadmInit(nodeOf("node1"), [], address);
    assert.match(kubeconfig, /server: https:\/\/192\.168\.1\.200:6443/);
    writeFileSync(lab.kubeconfig, kubeconfig);
    for (const name of ["node2", "node3", "worker"])
      await kubeadmJoin(nodeOf(name), address, name !== "worker");
    assert.equal(await joined.settled(), "node1");
    await cluster.kubectl("wait", "--for=condition=Ready", "--timeout=180s", "nodes", "--all");
  });

  step(
    "CP-16, CP-17: speakers run beside it, and no Service gets it from a pool that holds it",
    async () => {
      await site.install();
      await site.doctorFinds();
      await cluster.kubectl(
        "-n=metallb-system",
        "patch",
        "ipaddresspool/lan",
        "--type=merge",
        `-p={"spec": {"addresses": ["${address}/31"]}}`,
      );
      await site.doctorFinds(/^HINT-22 /);
      await cluster.apply(webService("web", { ipFamilyPolicy: "SingleStack" }));
      assert.equal(await cluster.addressOf("web"), "192.168.1.201");
    },
  );

  step("CP-13: an upgrade of the pods moves nothing, and an open watch goes on", async () => {
    const watch = joined.watchNamespaces();
    await watch.line(Boolean);
    await joined.failsNoRequest(() => joined.replacePods("--interface eth0"));
    await joined.stillSees(watch, "afterwards");
  });

  upkeepSteps(step, joined);
  ownerFaultSteps(step, joined);

  step(
    "CP-12: kubectl works after a power cut of each node, which takes nothing back",
    async (own) => {
      for (const name of servers) {
        const before = await joined.settled();
        const { outageMs } = await joined.clientDuring(() => cluster.cutPower(name));
        const owner = await joined.settled(serversBut(name));
        own.diagnostic(
          `cut ${name}, owner ${before} then ${owner}, served again after ${outageMs} ms`,
        );
        await cluster.restorePower(name);
        assert.equal(await joined.settled(), before === name ? owner : before);
      }
    },
  );

  for (const order of [
    ["worker", "node3", "node1", "node2"],
    ["node2", "node3", "worker", "node1"],
  ]) {
    step(
      `CP-13: after a power cut of all, the cluster starts in the order ${order.join(", ")}`,
      async () => {
        for (const name of order) await cluster.cutPower(name);
        for (const name of order) {
          await cluster.restorePower(name);
          if (name !== "worker")
            await patiently(async () => assert.ok((await joined.statusOf(name)).owner));
        }
        await joined.settled();
        const renewed = () =>
          cluster.kubectl("-n=kube-node-lease", "get", "lease/worker", "-o=jsonpath={..renewTime}");
        const before = await renewed();
        await patiently(async () => assert.notEqual(await renewed(), before));
      },
    );
  }
}
