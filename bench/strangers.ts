/**
 * Row `strangers`: the release on three real nodes. Honest clients use every port, first alone, and then beside hostile
 * clients that make all attacks in the table of SECURITY.md. It measures how long the honest clients wait, and the size
 * of memory and logs. `--calm MINUTES` (2), `--minutes N` (10).
 */
import type { ChildProcess } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as pass } from "node:timers/promises";
import type { RealCluster } from "../test/cluster/real-cluster.ts";
import { onRealCluster } from "./rigs/real-cluster.ts";
import type { CallerSettings, Waits } from "./rigs/callers-program.ts";
import { numberFlag, percentile, printRow } from "./rigs/numbers.ts";
import { memoryMib } from "./rigs/processes.ts";
import type { StrangerSettings } from "./rigs/strangers-program.ts";

const quiet = "--disable-warning=ExperimentalWarning";
const inSystem = ["-n", "metallb-system"];
const programs = ["controller", "speaker"];
/** The user that reads metrics, like that of Prometheus. */
const reader = `apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: reader }
rules: [{ nonResourceURLs: [/metrics], verbs: [get] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: reader }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: reader }
subjects: [{ kind: ServiceAccount, name: default, namespace: default }]
`;

export async function run(args: string[]): Promise<void> {
  const [calm, disturbed] = [numberFlag(args, "calm", 2), numberFlag(args, "minutes", 10)];
  await onRealCluster(async (cluster) => {
    const places = await install(cluster);
    await measure(cluster, { phase: "alone", minutes: calm, places });
    const strangers = startProgram(cluster, "client", "rigs/strangers-program.ts", {
      ...places,
      kubeconfig: cluster.lab.kubeconfig,
    } satisfies StrangerSettings);
    await measure(cluster, { phase: "beside strangers", minutes: disturbed, places });
    strangers.stdin?.end();
    const did = await said(strangers);
    printRow({ experiment: "strangers", phase: "what they did", ...JSON.parse(did) });
  });
}

type Places = Omit<CallerSettings, "kubeconfig" | "token" | "secret">;

async function install(cluster: RealCluster): Promise<Places> {
  await cluster.apply(reader);
  const { nodes } = cluster.lab.topology;
  for (const { podRange, address } of nodes) {
    const way = ["ip", "route", "add", `10.244.${podRange}.0/24`, "via", address];
    await cluster.lab.run("client", way);
  }
  const selector = ["-l", "component=controller", "-o=jsonpath={.items[0].status.podIP}"];
  return {
    controller: await cluster.kubectl(...inSystem, "get", "pods", ...selector),
    speakers: nodes.map(({ address }) => address),
    service: await cluster.addressOf("web"),
  };
}

interface Phase {
  readonly phase: string;
  readonly minutes: number;
  readonly places: Places;
}

async function measure(cluster: RealCluster, { phase, minutes, places }: Phase): Promise<void> {
  const secret = ["get", "secret", "memberlist", "-o=jsonpath={.data.secretkey}"];
  const callers = startProgram(cluster, "lan", "rigs/callers-program.ts", {
    ...places,
    kubeconfig: cluster.lab.kubeconfig,
    token: (await cluster.kubectl("create", "token", "default", "--duration=1h")).trim(),
    secret: await cluster.kubectl(...inSystem, ...secret),
  } satisfies CallerSettings);
  const logBefore = await logBytes(cluster);
  const memory = new Map<string, number>();
  const end = performance.now() + minutes * 60_000;
  while (performance.now() < end) {
    for (const [program, mib] of memoryNow()) {
      memory.set(program, Math.max(mib, memory.get(program) ?? 0));
    }
    await pass(5000);
  }
  callers.stdin?.end();
  const found = JSON.parse(await said(callers)) as Waits;
  for (const [caller, { waits, failures, why }] of Object.entries(found)) {
    const times = { p50_ms: percentile(waits, 0.5), p99_ms: percentile(waits, 0.99) };
    const failed = { failed: failures, ...(why !== undefined && { why }) };
    printRow({ experiment: "strangers", phase, caller, ...times, n: waits.length, ...failed });
  }
  const logAfter = await logBytes(cluster);
  for (const [program, rss_mib] of memory) {
    const log_kib = Math.round(
      ((logAfter.get(program) ?? 0) - (logBefore.get(program) ?? 0)) / 1024,
    );
    printRow({ experiment: "strangers", phase, program, rss_mib, log_kib, minutes });
  }
}

function startProgram(
  cluster: RealCluster,
  place: "lan" | "client",
  file: string,
  settings: CallerSettings | StrangerSettings,
): ChildProcess {
  // The token is in the environment, because other users can read arguments.
  const env = { ...process.env, SETTINGS: JSON.stringify(settings) };
  const argv = [process.execPath, quiet, join(import.meta.dirname, file)];
  return cluster.lab.spawn(place, argv, { stdio: ["pipe", "pipe", "inherit"], env });
}

/** The last output of a program before it ends. */
async function said({ stdout }: ChildProcess): Promise<string> {
  return stdout === null ? "" : text(stdout);
}

/** The highest value among the processes of a program. */
function memoryNow(): Map<string, number> {
  const found = new Map<string, number>();
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
    try {
      const words = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
      const program = programs.find((name) => words.includes(`/${name}`));
      if (program === undefined) continue;
      found.set(program, Math.max(memoryMib(Number(pid), "VmRSS"), found.get(program) ?? 0));
    } catch {
      // The process has ended meanwhile.
    }
  }
  return found;
}

/** The sum over all pods of a program. */
async function logBytes(cluster: RealCluster): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (const program of programs) {
    const words = ["logs", "-l", `component=${program}`, "--tail=-1"];
    sizes.set(program, (await cluster.kubectl(...inSystem, ...words)).length);
  }
  return sizes;
}
