/**
 * Row `balancing`: `--parts events,download,cost,scale` (the default), or `--parts old-kernel`.
 *
 * `events` and `download` run MetalLB v0.16.1 and metallb-recommended.yaml in turn (`--who metallb,recommended`), on four real
 * nodes with a pod each, behind a Service with the policy Local and `metallb-ts/balance`. `events`: how many of 200 open
 * connections survive. `download`: the rate of 64 connections while each node sends at most 50 Mbit/s.
 * `cost`: the time of one small packet from the client to a pod. `scale`: 1,000 balanced Services on 16 nodes.
 * `old-kernel`: how long a change of as many keeps the event loop and the kernel busy, on an emulated machine with Debian's kernel.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pass } from "node:timers/promises";
import { cableOf } from "../sandbox/lab/topology.ts";
import { excludeLabel } from "../src/announce/election/index.ts";
import { clusterParts } from "../test/cluster/cluster-parts.ts";
import { hurryRollOuts, installs } from "../test/cluster/installs.ts";
import { RealCluster } from "../test/cluster/real-cluster.ts";
import { Flows, flowsCommand } from "../test/forwarding/flows.ts";
import { eventually } from "../test/support/eventually.ts";
import { LineProgram } from "../test/support/index.ts";
import { listFlag, printRow } from "./rigs/numbers.ts";

const nodeNames = ["node1", "node2", "node3", "node4"];
const linkMbits = 50;

export async function run(args: string[]): Promise<void> {
  const parts = listFlag(args, "parts", "events,download,cost,scale");
  if (parts.includes("events") || parts.includes("download")) {
    for (const who of listFlag(args, "who", "metallb,recommended")) await onCluster(who, parts);
  }
  if (parts.includes("old-kernel")) await (await import("./rigs/old-kernel.ts")).measureOldKernel();
  const { measureCost, measureScale } = await import("./rigs/balancing-costs.ts");
  if (parts.includes("cost")) await measureCost();
  if (parts.includes("scale")) await measureScale();
}

function workload(): string {
  const labels = { app: "flows" };
  const program = readFileSync(
    join(import.meta.dirname, "../test/forwarding/pod-program.ts"),
    "utf8",
  );
  const container = {
    name: "flows",
    image: "registry.test/web:1",
    command: ["/bin/node", "/flows/pod-program.ts", "$(POD_IP)"],
    env: [{ name: "POD_IP", valueFrom: { fieldRef: { fieldPath: "status.podIP" } } }],
    readinessProbe: { tcpSocket: { port: 3000 }, periodSeconds: 1 },
    volumeMounts: [{ name: "program", mountPath: "/flows" }],
  };
  const pod = {
    containers: [container],
    volumes: [{ name: "program", configMap: { name: "flows" } }],
  };
  const metadata = { name: "flows", annotations: { "metallb-ts/balance": "true" } };
  const ports = [{ port: 80, targetPort: 3000 }];
  const items = [
    { apiVersion: "v1", kind: "ConfigMap", metadata, data: { "pod-program.ts": program } },
    {
      apiVersion: "apps/v1",
      kind: "DaemonSet",
      metadata,
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
    },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: { type: "LoadBalancer", externalTrafficPolicy: "Local", selector: labels, ports },
    },
  ];
  return JSON.stringify({ apiVersion: "v1", kind: "List", items });
}

async function onCluster(who: string, parts: readonly string[]): Promise<void> {
  if (who !== "metallb" && who !== "recommended")
    throw new Error(`--who: unknown "${who}"; metallb or recommended`);
  const cluster = await RealCluster.start({
    ...(await clusterParts(who === "metallb" ? ["v0.16.1"] : [])),
    nodeNames,
  });
  try {
    await installs[who].apply(cluster);
    await hurryRollOuts(cluster);
    await cluster.apply(workload());
    await cluster.kubectl("rollout", "status", "daemonset/flows", "--timeout=90s");
    const trial = { cluster, who, host: await cluster.addressOf("flows") };
    // kube-proxy and the speakers follow the pods.
    await pass(5000);
    if (parts.includes("download")) await download(trial);
    if (parts.includes("events"))
      for (const [name, event] of Object.entries(events)) await survive(trial, name, event);
  } finally {
    await cluster.stop();
  }
}

interface Trial {
  readonly cluster: RealCluster;
  readonly who: string;
  readonly host: string;
}

async function openFlows(
  { cluster, host }: Trial,
  count: number,
  downloads = false,
): Promise<Flows> {
  const flows = new Flows(new LineProgram(cluster.lab.commandLine("client", flowsCommand)));
  await flows.order({ open: [{ host, count, downloads }] });
  return flows;
}

async function download(trial: Trial): Promise<void> {
  const { lab } = trial.cluster;
  const shape = (words: string) =>
    Promise.all(nodeNames.map((node) => lab.run(node, `tc qdisc ${words}`.split(" "))));
  await shape(`add dev eth0 root tbf rate ${linkMbits}mbit burst 64kb latency 20ms`);
  const flows = await openFlows(trial, 64, true);
  const sampleAfter = async (ms: number) => {
    await pass(ms);
    const bytes = (await flows.look(0)).reduce((sum, flow) => sum + flow.bytes, 0);
    return { bytes, ms: performance.now() };
  };
  const [first, last] = [await sampleAfter(2000), await sampleAfter(8000)];
  await flows.program.stop("SIGKILL");
  await shape("del dev eth0 root");
  const mbits = Math.round((8 * (last.bytes - first.bytes)) / (last.ms - first.ms) / 1000);
  printRow({
    experiment: "balancing",
    part: "download",
    who: trial.who,
    mbits,
    links: mbits / linkMbits,
  });
}

/** Returns what undoes it. */
type ClusterEvent = (
  cluster: RealCluster,
  owner: string,
) => Promise<(() => Promise<unknown>) | void>;

const blink =
  (seconds: number): ClusterEvent =>
  async ({ lab }, owner) => {
    const set = `ip link set ${cableOf(owner)}`;
    await lab.run("lan", ["bash", "-ec", `${set} down; sleep ${seconds}; ${set} up`]);
  };

const events: Readonly<Record<string, ClusterEvent>> = {
  async "the owner is excluded"(cluster, owner) {
    await cluster.kubectl("label", "node", owner, `${excludeLabel}=`);
    return () => cluster.kubectl("label", "node", owner, `${excludeLabel}-`);
  },
  async "the speakers are rolled out"(cluster) {
    await cluster.kubectl("-n", "metallb-system", "rollout", "restart", "daemonset/speaker");
    await cluster.rolledOut();
  },
  "the owner's cable is out for 1 s": blink(1),
  "the owner's cable is out for 3 s": blink(3),
  async "the owner is cut off for good"({ lab }, owner) {
    await lab.setLink(owner, "down");
  },
};

async function survive(trial: Trial, name: string, event: ClusterEvent): Promise<void> {
  const { cluster, who, host } = trial;
  const flows = await openFlows(trial, 200);
  const before = await flows.expectAllServed();
  const owner = await eventually(
    () => cluster.announcerOf(host),
    (node) => node !== undefined,
  );
  const undo = await event(cluster, owner);
  // Longer than MetalLB needs to find a node dead.
  await pass(10_000);
  const survived = (await flows.look(20_000)).filter(({ state }) => state === "served").length;
  await flows.program.stop("SIGKILL");
  const ownPods = `10.244.${nodeNames.indexOf(owner) + 1}.`;
  const on_owner = before.filter(({ pod }) => pod?.startsWith(ownPods)).length;
  const pods = new Set(before.map(({ pod }) => pod)).size;
  printRow({ experiment: "balancing", part: "events", who, event: name, pods, on_owner, survived });
  await undo?.();
  await pass(3000);
}
