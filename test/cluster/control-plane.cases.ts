/**
 * The address of the API servers on three control plane nodes, which fail in turn. All kube-proxies and the controller
 * manager use the API server of node1. The times are printed.
 */
import assert from "node:assert/strict";
import { loadavg } from "node:os";
import { setTimeout as pass } from "node:timers/promises";
import { cableOf } from "../../sandbox/lab/topology.ts";
import { excludeLabel } from "../../src/announce/election/index.ts";
import { eventually } from "../support/eventually.ts";
import { scenario } from "../support/scenario.ts";
import { apiAddress, followGuide } from "./api-server.cases.ts";
import { killSpeaker } from "./faults.ts";
import { hurryRollOuts } from "./installs.ts";
import type { RealCluster } from "./real-cluster.ts";

/** By the order of the election each node owns one. So every cut hits an owner, and leaves others alone. */
export const apiAddresses = [apiAddress, "192.168.1.247", "192.168.1.245"];

const nodes = ["node1", "node2", "node3"];
const patient = { withinMs: 120_000 };

/** Starts so many kubectls a second, for 12 s. Each reads from etcd, and prints when it began and ended, and its status. */
const clients = (address: string, perSecond: number): string => `
for _ in $(seq ${perSecond * 12}); do
  (began=$(date +%s%3N); kubectl -s https://${address}:6443 --request-timeout=4s get --raw /api/v1/namespaces/default >/dev/null 2>&1
   status=$?; echo $began $(date +%s%3N) $status) &
  sleep ${1 / perSecond}
done; wait`;

/** Of the runs that began after the fault. */
function outageIn(output: string, faultMs: number): { text: string; hasEnded: boolean } {
  const runs = output
    .trim()
    .split("\n")
    .map((line) => line.split(" ").map(Number) as [began: number, ended: number, status: number])
    .filter(([began]) => began >= faultMs);
  const failed = runs.filter(([, , status]) => status !== 0);
  const lastFailedMs = Math.max(0, ...failed.map(([began]) => began));
  const good = runs.filter(([began]) => began > lastFailedMs);
  const againMs = Math.min(...good.map(([, ended]) => ended)) - faultMs;
  return {
    text: `works again after ${againMs} ms, ${failed.length} of ${runs.length} runs failed (load ${loadavg()[0]?.toFixed()})`,
    hasEnded: good.length >= 2,
  };
}

class Stage {
  readonly #cluster: RealCluster;
  /** By node: the address that it owns while all is well. */
  readonly owned = new Map<string, string>();

  constructor(cluster: RealCluster) {
    this.#cluster = cluster;
  }

  /** Waits until these nodes have the ready endpoints. Asks the first of them. */
  async endpointsAre(wanted: readonly string[]): Promise<void> {
    const path = "{.endpoints[?(@.conditions.ready==true)].nodeName}";
    const words = [`-s=https://${this.#addressOf(wanted[0]!)}:6443`, "-n=metallb-system", "get"];
    const ready = () =>
      this.#cluster.kubectl(...words, "endpointslice/api-api-servers", `-o=jsonpath=${path}`);
    await eventually(async () => assert.equal(await ready(), wanted.join(" ")), undefined, patient);
  }

  async isWhole(): Promise<void> {
    await this.endpointsAre(nodes);
    const members = () => this.#cluster.shell("bin/metallb.mjs members");
    await eventually(members, ({ status }) => status === 0, patient);
    for (const [node, address] of this.owned)
      await eventually(
        () => this.#cluster.announcerOf(address),
        (owner) => owner === node,
        patient,
      );
  }

  async makeLeader(node: string): Promise<void> {
    const etcd = async (on: string, path: string, body = {}) => {
      const url = `http://${this.#addressOf(on)}:2379/v3/maintenance/${path}`;
      return JSON.parse(
        await this.#cluster.lab.run("lan", ["curl", "-sS", "-m5", url, "-d", JSON.stringify(body)]),
      );
    };
    await eventually(async () => {
      const { header, leader } = await etcd(node, "status");
      // Only the leader obeys.
      for (const node of leader === header.member_id ? [] : nodes)
        await etcd(node, "transfer-leadership", { targetID: header.member_id });
      assert.equal(leader, header.member_id);
    });
  }

  /** Runs clients of the node's address and of another one through a fault, which returns its time. Then the node returns. */
  async fail(node: string, title: string, fault: () => Promise<number>): Promise<void> {
    const cluster = this.#cluster;
    const others = nodes.filter((otherNode) => otherNode !== node);
    const owners = [node, others[0]!];
    const running = owners.map((owner) =>
      cluster.lab.run("client", [
        "bash",
        "-c",
        clients(this.owned.get(owner)!, owner === node ? 4 : 2),
      ]),
    );
    // The clients know the MAC address of the owner by then.
    await pass(1500);
    const faultMs = await fault();
    const outages = (await Promise.all(running)).map((output) => outageIn(output, faultMs));
    for (const [at, { text }] of outages.entries())
      process.stdout.write(`${title}; the address on ${owners[at]} ${text}\n`);
    try {
      assert.ok(
        outages.every(({ hasEnded }) => hasEnded),
        "kubectl does not work again",
      );
      await this.endpointsAre(others);
    } finally {
      await cluster.lab.setLink(node, "up");
      await cluster.order(`start control plane on ${node}`);
    }
    await this.isWhole();
  }

  /** The cable goes first, so that no program can say goodbye. */
  async cutPower(node: string): Promise<number> {
    const cut = `date +%s%3N; ip link set ${cableOf(node)} down; ${killSpeaker(node)}`;
    const atMs = Number(await this.#cluster.lab.run("lan", ["bash", "-c", cut]));
    await this.#cluster.order(`kill etcd on ${node}`);
    await this.#cluster.order(`kill kube-apiserver on ${node}`);
    return atMs;
  }

  #addressOf(node: string): string {
    return this.#cluster.lab.topology.nodes.find(({ name }) => name === node)!.address;
  }
}

export function controlPlaneCases(cluster: RealCluster): void {
  const step = scenario("three control plane nodes");
  const stage = new Stage(cluster);

  step("CP-4: nodes with kubeadm's taint and label announce the address", async () => {
    await cluster.kubectl("label", "nodes", "--all", `${excludeLabel}=`);
    await cluster.kubectl(
      "taint",
      "nodes",
      "--all",
      "node-role.kubernetes.io/control-plane:NoSchedule",
    );
    await cluster.kubectl("apply", "-f", "manifests/speaker-policy.yaml");
    await hurryRollOuts(cluster);
    await followGuide(cluster, "Create the Service");
    for (const [index, address] of apiAddresses.slice(1).entries()) {
      const annotations = {
        "metallb-ts/api-server": "true",
        "metallb.io/loadBalancerIPs": address,
      };
      const metadata = { name: `api-${index + 2}`, namespace: "metallb-system", annotations };
      const spec = { type: "LoadBalancer", ports: [{ port: 6443 }] };
      await cluster.apply(JSON.stringify({ apiVersion: "v1", kind: "Service", metadata, spec }));
    }
    await stage.isWhole();
    for (const address of apiAddresses)
      stage.owned.set((await eventually(() => cluster.announcerOf(address), Boolean))!, address);
    assert.deepEqual([...stage.owned.keys()].sort(), nodes);
    await followGuide(cluster, "Use it");
    assert.doesNotMatch(
      (await cluster.shell("bin/metallb.mjs doctor")).stdout,
      /DOC-(2[23]|3[89])/,
    );
  });

  for (const [index, node] of nodes.entries()) {
    for (const leader of [nodes[(index + 1) % nodes.length]!, node]) {
      const title = `${node} loses power while ${leader} leads etcd`;
      step(`CP-4: ${title}`, async () => {
        await stage.makeLeader(leader);
        await stage.fail(node, title, () => stage.cutPower(node));
      });
    }
  }

  for (const program of ["etcd", "kube-apiserver"] as const) {
    const title = `${program} of node1 dies, and its node lives`;
    step(`CP-2, CP-5: ${title}`, async () => {
      await stage.makeLeader("node2");
      await stage.fail("node1", title, async () => {
        const atMs = Date.now();
        await cluster.order(`kill ${program} on node1`);
        return atMs;
      });
    });
  }
}
