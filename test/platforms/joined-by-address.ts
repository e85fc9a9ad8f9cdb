/** Follows docs/guides/control-plane.md with real kubeadm: three control plane nodes and a worker. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { kubeadmInit, kubeadmJoin } from "../../tools/realkube/index.ts";
import type { ClusterParts } from "../cluster/cluster-parts.ts";
import { commandsOf, follow } from "../cluster/manual.ts";
import { RealCluster, type RealClusterOptions } from "../cluster/real-cluster.ts";
import { LineProgram, whoHas } from "../support/index.ts";
import { scenario } from "../support/scenario.ts";
import { webService } from "./application.ts";
import { patiently, Site } from "./site.ts";

const address = "192.168.1.200";
const servers = ["node1", "node2", "node3"];
const guide = (heading: string): string => commandsOf("guides/control-plane.md", heading).join("");

/** Prints the longest time without an answer, for a page of the API server itself and for one that needs etcd. */
const stopwatch = `const gaps = {};
  for (const path of ["/version", "/api/v1/namespaces/kube-public/configmaps/cluster-info"]) {
    let last = Date.now();
    setInterval(() => https.get({ host: "${address}", port: 6443, path, agent: false, rejectUnauthorized: false, signal: AbortSignal.timeout(2000) }, (reply) => {
      if (reply.resume().statusCode !== 200) return;
      gaps[path] = Math.max(gaps[path] ?? 0, Date.now() - last); last = Date.now();
      console.log(JSON.stringify(gaps));
    }).on("error", () => {}), 100);
  }
  process.stdin.on("end", () => process.exit(0)).resume()`;

export async function joinedByAddress(
  options: ClusterParts & Partial<RealClusterOptions>,
  context: TestContext,
): Promise<void> {
  const cluster = await RealCluster.start({
    ...options,
    nodeNames: [],
    spareNodes: [...servers, "worker"],
  });
  context.after(() => cluster.stop());
  const { lab } = cluster;
  const site = new Site(cluster);
  const step = scenario("a cluster that is joined by the address");
  const nodeOf = (name: string) => ({
    ...options,
    machine: cluster.machine(name),
    addresses: [lab.topology.nodes.find((node) => node.name === name)!.address],
    clusterRanges: ["10.244.0.0/16"],
  });
  const putOn = (name: string) =>
    cluster
      .machine(name)
      .run(["sh", "-ec", `sudo() { "$@"; }; cd ${join(lab.stateDir, "user")}; ${guide("Put it")}`]);
  const statusOf = async (name: string) =>
    JSON.parse(await lab.run(name, ["sh", "-c", guide("Check it")]));

  /** Waits until these nodes are ready members and kubectl works. Returns the one that answers ARP. */
  const settled = (names = servers): Promise<string> =>
    patiently(async () => {
      const { owner, members } = await statusOf(names[0]!);
      assert.deepEqual(
        members.map(({ name, state }: Record<string, string>) => `${name} ${state}`).sort(),
        names.map((name) => `${name} ready`),
      );
      const { mac } = lab.topology.nodes.find(({ name }) => name === owner)!;
      assert.deepEqual(await whoHas(lab.commandLine("client", []), [address]), [[mac]]);
      await cluster.kubectl("--request-timeout=5s", "get", "nodes");
      return owner;
    });

  step("CP-9, CP-10: init, two more control plane nodes and a worker join by it", async () => {
    await follow(cluster, guide("Print the pod"));
    for (const name of [...servers, "worker"]) await cluster.order(`start node ${name}`);
    for (const name of servers) await putOn(name);
    const kubeconfig = await kubeadmInit(nodeOf("node1"), ["10.96.0.0/16"], address);
    assert.match(kubeconfig, /server: https:\/\/192\.168\.1\.200:6443/);
    writeFileSync(lab.kubeconfig, kubeconfig);
    for (const name of ["node2", "node3", "worker"])
      await kubeadmJoin(nodeOf(name), address, name !== "worker");
    assert.equal(await settled(), "node1");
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
    const watch = new LineProgram(
      lab.commandLine("lan", [
        "kubectl",
        `--kubeconfig=${lab.kubeconfig}`,
        "get",
        "--raw=/api/v1/namespaces?watch=1",
      ]),
    );
    await watch.line(Boolean);
    await follow(cluster, guide("Print the pod").replace(" >", " --interface eth0 >"));
    for (const name of servers) {
      await putOn(name);
      const read = [
        "-n=kube-system",
        "get",
        `pod/metallb-control-plane-${name}`,
        "-o=jsonpath={..args} {..containerStatuses[0].ready}",
      ];
      await patiently(async () => assert.match(await cluster.kubectl(...read), /eth0.* true$/));
      assert.equal(await settled(), "node1");
    }
    await cluster.kubectl("create", "namespace", "afterwards");
    await watch.line((line) => line.includes("afterwards"));
  });

  step(
    "CP-12: kubectl works after a power cut of each node, which takes nothing back",
    async (own) => {
      for (const name of servers) {
        const before = await settled();
        const clock = new LineProgram(
          lab.commandLine("client", [process.execPath, "-e", stopwatch]),
        );
        await clock.line((line) => line.includes(","));
        await cluster.cutPower(name);
        const owner = await settled(servers.filter((other) => other !== name));
        own.diagnostic(
          `cut ${name}, owner ${before} then ${owner}, longest gaps in ms: ${await clock.line(Boolean, clock.lines.length + 10)}`,
        );
        clock.endInput();
        await cluster.restorePower(name);
        assert.equal(await settled(), before === name ? owner : before);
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
            await patiently(async () => assert.ok((await statusOf(name)).owner));
        }
        await settled();
        const renewed = () =>
          cluster.kubectl("-n=kube-node-lease", "get", "lease/worker", "-o=jsonpath={..renewTime}");
        const before = await renewed();
        await patiently(async () => assert.notEqual(await renewed(), before));
      },
    );
  }
}
