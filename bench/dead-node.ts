/**
 * Row `dead-node`: real nodes with a pod each, and a client that connects every 20 ms. A fault hits the node that
 * announces the address. The row counts the connections that are lost while it lasts, with Kubernetes alone and with
 * `--node-failover`. `--faults NAME,NAME` (all), `--seconds N` (10), `--trials N` (1), `--failover false,true`,
 * `--nodes N` (3), `--pods N` (1) on each node, `--proxy-ms N` (1000): `minSyncPeriod` of kube-proxy,
 * `--detours false`: the speakers do not get NET_ADMIN.
 */
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { setTimeout as pass } from "node:timers/promises";
import { cableOf } from "../sandbox/lab/topology.ts";
import type { RealCluster } from "../test/cluster/real-cluster.ts";
import { eventually } from "../test/support/eventually.ts";
import type { Connection } from "./rigs/connections-program.ts";
import { listFlag, numberFlag, printRow } from "./rigs/numbers.ts";
import { onRealCluster } from "./rigs/real-cluster.ts";

/** Shell commands that cause a fault and end it. `$PID` are the node's processes whose command line matches `of`. */
interface Fault {
  readonly cause: string;
  readonly end: string;
  readonly of?: string;
  /** The API server is away when the fault begins, and starts again 2 s later. */
  readonly isApiAway?: boolean;
}

const cable = { cause: "ip link set $CABLE down", end: "ip link set $CABLE up" };
const faults: Readonly<Record<string, Fault>> = {
  // The processes are frozen instead of killed, so that the node can return. Other machines see no difference.
  power: {
    cause: `${cable.cause}; kill -STOP $PID`,
    end: `kill -CONT $PID; ${cable.end}`,
    of: ".",
  },
  cable,
  switch: { cause: "ip link set $CABLE nomaster", end: "ip link set $CABLE master br-lan" },
  speaker: { cause: "kill -KILL $PID", end: "", of: "^/speaker$" },
  kubelet: { cause: "kill -STOP $PID", end: "kill -CONT $PID", of: "^/.*/kubelet$" },
  api: { cause: "", end: "", isApiAway: true },
  "api-cable": { ...cable, isApiAway: true },
  two: {
    cause: `${cable.cause}; ip link set $OTHER down`,
    end: `${cable.end}; ip link set $OTHER up`,
  },
};

/**
 * No source port is used twice. Nodes track an unanswered connection for two minutes, and would send a new one with its
 * port to the same pod.
 */
let firstPort = 1024;

export async function run(args: string[]): Promise<void> {
  const names = listFlag(args, "faults", Object.keys(faults).join());
  const unknown = names.find((name) => !Object.hasOwn(faults, name));
  if (unknown !== undefined)
    throw new Error(`--faults: unknown "${unknown}"; one or more of ${Object.keys(faults).join()}`);
  const [seconds, trials] = [numberFlag(args, "seconds", 10), numberFlag(args, "trials", 1)];
  const proxyFlags = [`--iptables-min-sync-period=${numberFlag(args, "proxy-ms", 1000)}ms`];
  await onRealCluster(
    async (cluster) => {
      await cluster.kubectl("apply", "-f", "manifests/node-failover.yaml");
      if (listFlag(args, "detours", "true").includes("true")) {
        const patch = ["--type=json", "--patch-file=manifests/net-admin/speaker.yaml"];
        await cluster.kubectl("-n", "metallb-system", "patch", "daemonset/speaker", ...patch);
      }
      for (const failover of listFlag(args, "failover", "false,true")) {
        await cluster.kubectl(
          "-n",
          "metallb-system",
          "set",
          "env",
          "daemonset/speaker",
          `METALLB_NODE_FAILOVER=${failover}`,
        );
        await cluster.rolledOut();
        for (const fault of names.flatMap((name) => Array<string>(trials).fill(name))) {
          const found = await measure(cluster, faults[fault] as Fault, seconds);
          printRow({ experiment: "dead-node", node_failover: failover, fault, seconds, ...found });
        }
      }
    },
    { proxyFlags, nodes: numberFlag(args, "nodes", 3), podsPerNode: numberFlag(args, "pods", 1) },
  );
}

async function measure(
  cluster: RealCluster,
  fault: Fault,
  seconds: number,
): Promise<Record<string, number>> {
  const { lab } = cluster;
  const address = await cluster.addressOf("web");
  const url = `http://${address}/`;
  await eventually(async () =>
    assert.equal((await cluster.shell("bin/metallb.mjs members")).status, 0),
  );
  // Watches of a node that was away need some time to work again.
  await pass(10_000);
  const node = (await cluster.announcerOf(address)) ?? "";
  const shell = await shellFor(cluster, node, fault);
  const argv = [
    process.execPath,
    "--no-warnings",
    `${import.meta.dirname}/rigs/connections-program.ts`,
    url,
    String(firstPort),
  ];
  if (fault.isApiAway) await cluster.order("stop API server");
  const client = lab.spawn("client", argv, { stdio: ["pipe", "pipe", "inherit"] });
  await pass(2000);
  const beganMs = Number(await shell(`date +%s%3N; ${fault.cause}`));
  if (fault.isApiAway) await pass(2000).then(() => cluster.order("start API server"));
  const apiBack = fault.isApiAway && { api_back_ms: Date.now() - beganMs };
  await pass(seconds * 1000);
  client.stdin?.end();
  const all = (await json(client.stdout!)) as Connection[];
  firstPort += all.length;
  const tried = all.filter(([atMs]) => atMs >= beganMs);
  const lostMs = tried.flatMap(([atMs, page]) => (page === null ? atMs - beganMs : []));
  const endedMs = Number(await shell(`date +%s%3N; ${fault.end}`));
  await cluster.kubectl("wait", "pods", "--all", "-A", "--for=condition=Ready", "--timeout=120s");
  return {
    connections: tried.length,
    lost: lostMs.length,
    lost_after_1s: lostMs.filter((ms) => ms > 1000).length,
    last_lost_ms: Math.max(0, ...lostMs),
    ...apiBack,
    ready_again_ms: Date.now() - endedMs,
    marked_ms: Math.max(0, (await lastMarked(cluster)) - beganMs),
  };
}

/** When a speaker last marked pods, by its log. From then on Kubernetes takes the time. */
async function lastMarked(cluster: RealCluster): Promise<number> {
  const logs = await cluster.kubectl(
    "-n",
    "metallb-system",
    "logs",
    "-l",
    "component=speaker",
    "--tail=-1",
    "--timestamps",
  );
  const lines = logs.split("\n").filter((line) => /"op":"deadNode".*"pods":[1-9]/.test(line));
  return Math.max(0, ...lines.map((line) => Date.parse(line.slice(0, line.indexOf(" ")))));
}

async function shellFor(
  { lab }: RealCluster,
  node: string,
  { of }: Fault,
): Promise<(line: string) => Promise<string>> {
  const bash = (line: string): Promise<string> => lab.run("lan", ["bash", "-c", line]);
  const find = `for pid in $(ip netns pids ${node}); do ! grep -qzE '${of}' /proc/$pid/cmdline || echo $pid; done`;
  const pids = of === undefined ? "" : await bash(find);
  const other = lab.topology.nodes.find(({ name }) => name !== node)?.name ?? "";
  return (line) => bash(`PID="${pids}" CABLE=${cableOf(node)} OTHER=${cableOf(other)}; ${line}`);
}
