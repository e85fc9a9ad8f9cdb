/** A private network with a real kube-apiserver on its loopback, in which contenders take turns. */
import { execFileSync, spawn, spawnSync, type ChildProcess } from "node:child_process";
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import type { KubeObject, Service } from "../../src/model/kube/index.ts";
import {
  KubeApiError,
  KubeClient,
  loadKubeConnection,
  type ResourceRef,
} from "../../src/platform/kube/index.ts";
import {
  realkubeBinaries,
  startRealApiServer,
  type RealApiServer,
} from "../../tools/realkube/index.ts";
import { eventually } from "../../test/support/eventually.ts";
import type { Contender, ProgramName } from "./contenders.ts";
import { putObjects, removeObjects, type StoredKind, type EtcdObject } from "./etcd-objects.ts";

const root = join(import.meta.dirname, "../..");
export const namespace = "metallb-system";
const nodeName = "bench-node";
export const services: ResourceRef = {
  group: "",
  version: "v1",
  plural: "services",
  namespace: "default",
};
export const inSystem = (plural: string): ResourceRef => ({
  group: "",
  version: "v1",
  plural,
  namespace,
});
export const metallbKind = (plural: string): ResourceRef => ({
  group: "metallb.io",
  version: "v1beta1",
  plural,
  namespace,
});

/** Starts the benchmark again in its own network namespace, so that no frame leaves the machine. */
export function enterPrivateNetwork(): void {
  if (process.env["METALLB_BENCH_PRIVATE"] === "1") return;
  const isRoot = process.getuid?.() === 0;
  const flags = isRoot ? ["--net"] : ["--user", "--map-root-user", "--net"];
  const inside = 'ip link set lo up; exec "$0" "$@"';
  const words = [...flags, "sh", "-c", inside, process.execPath, ...process.argv.slice(1)];
  const result = spawnSync("unshare", words, {
    stdio: "inherit",
    env: { ...process.env, METALLB_BENCH_PRIVATE: "1" },
  });
  process.exit(result.status ?? 1);
}

export interface BenchStage {
  client: KubeClient;
  /**
   * Starts a contender's program in an environment like that of its pod, with its kind of configuration. stop() ends it
   * at once.
   */
  start(
    contender: Contender,
    program: ProgramName,
    env?: NodeJS.ProcessEnv,
    flags?: readonly string[],
  ): Promise<Running>;
  /** Creates one pool for the contender's generation, and removes that of the other one. */
  configure(contender: Contender): Promise<void>;
  /** The directory that a pod finds at /var/run/secrets/kubernetes.io/serviceaccount. */
  readonly account: string;
  readonly port: number;
  apiServerPid(): number;
  /** What the API server answers for a path, such as `/metrics`. */
  raw(path: string): string;
  /** The number of requests, and of writes among them, that the programs have begun so far; all, or from one address. */
  requests(from?: string): { all: number; writes: number };
  /** Writes many objects into etcd, and waits until the API server has them. */
  store(objects: Iterable<EtcdObject>): Promise<void>;
  /** The same for a few, without the wait. */
  change(objects: Iterable<EtcdObject>): Promise<void>;
  /** Deletes the objects of a kind from etcd: all, or those whose `NAMESPACE/NAME` begins with the prefix. */
  remove(kind: StoredKind, prefix?: string): Promise<void>;
  /**
   * Ends the API server and starts it again with its data. A write before that prevents watches from continuing where
   * they ended.
   */
  restart(awayMs?: number): Promise<void>;
  close(): Promise<void>;
}

export interface Running {
  pid: number;
  logFile: string;
  stop(): Promise<void>;
}

/** Counts only the programs, and not the client that prepares the objects. */
const auditPolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [ResponseStarted, ResponseComplete]
rules:
  - level: Metadata
    users: [program]
  - level: None
`;

interface StageOptions {
  /** The address on which the API server listens; default: loopback. */
  readonly address?: string;
  /** The addresses of the pool. */
  readonly pool?: string;
}

export async function openStage(options: StageOptions = {}): Promise<BenchStage> {
  const { address, pool = "10.128.0.0/16" } = options;
  const found = await realkubeBinaries({ components: ["etcd", "kube-apiserver"] });
  if (!found.ok) throw new Error(found.reason);
  const directory = mkdtempSync(join(tmpdir(), "metallb-bench-"));
  const [policy, audit] = [join(directory, "policy.yaml"), join(directory, "audit.log")];
  writeFileSync(policy, auditPolicy);
  const apiServerFlags = [
    `--audit-policy-file=${policy}`,
    `--audit-log-path=${audit}`,
    "--profiling",
  ];
  const stateDir = join(directory, "api");
  const start = (port?: number): Promise<RealApiServer> =>
    startRealApiServer({
      binaries: found.dir,
      stateDir,
      apiServerFlags,
      // It reads a large cluster before it is ready.
      readyTimeoutMs: 600_000,
      ...(port !== undefined && { port }),
      ...(address !== undefined && { address }),
    });
  let server = await start();
  const connection = loadKubeConnection({ kubeconfig: server.kubeconfig, env: {} });
  const client = new KubeClient(connection);
  await seed(client, server);
  const account = join(directory, "account");
  mkdirSync(account);
  writeFileSync(join(account, "token"), server.tokens.program.token);
  writeFileSync(join(account, "namespace"), namespace);
  writeFileSync(join(account, "ca.crt"), readFileSync(server.caFile));
  let count = 0;
  const prepare = (contender: Contender): Promise<void> =>
    patiently(() => configure(client, contender, pool), undefined);
  return {
    client,
    account,
    port: server.port,
    raw: (path) => readRaw(server, path),
    apiServerPid: () => server.apiServer.pid,
    configure: prepare,
    start: async (contender, program, env = {}, flags = []) => {
      await prepare(contender);
      const logFile = join(directory, `${basename(contender.who)}-${program}-${count++}.log`);
      return startProgram({ contender, program, account, logFile, port: server.port, env, flags });
    },
    requests: (from) => countRequests(audit, from),
    store: async (objects) => {
      await putObjects(server.etcdUrl, objects);
      await untilCached(client);
    },
    change: (objects) => putObjects(server.etcdUrl, objects),
    remove: (kind, prefix) => removeObjects(server.etcdUrl, kind, prefix),
    restart: async (awayMs = 0) => {
      await client.create(inSystem("configmaps"), { metadata: { generateName: "restart-" } });
      await server.stop();
      await new Promise((resolve) => setTimeout(resolve, awayMs));
      server = await start(server.port);
    },
    close: async () => {
      await client.close();
      await server.stop();
      rmSync(directory, { recursive: true });
    },
  };
}

function readRaw({ kubeconfig }: RealApiServer, path: string): string {
  const words = ["--kubeconfig", kubeconfig, "get", "--raw", path];
  return execFileSync("kubectl", words, { encoding: "utf8", maxBuffer: Infinity });
}

/** Waits until the programs have written nothing for so long. */
export async function untilNoWrites(stage: BenchStage, quietMs = 10_000): Promise<void> {
  const isQuiet = async (): Promise<boolean> => {
    const before = stage.requests().writes;
    await new Promise((resolve) => setTimeout(resolve, quietMs));
    return stage.requests().writes === before;
  };
  await eventually(isQuiet, Boolean, { withinMs: 1_800_000 });
}

function countRequests(auditLog: string, from?: string): { all: number; writes: number } {
  const source = from === undefined ? '"sourceIPs"' : `"sourceIPs":["${from}"]`;
  const lines = readFileSync(auditLog, "utf8")
    .split("\n")
    .filter((line) => line.includes(source));
  const isRead = /"verb":"(get|list|watch)"/;
  return { all: lines.length, writes: lines.filter((line) => !isRead.test(line)).length };
}

/** The API server answers a list from its cache once that has caught up with etcd, or fails after some seconds. */
async function untilCached(client: KubeClient): Promise<void> {
  const large: ResourceRef[] = [
    { group: "", version: "v1", plural: "nodes" },
    { group: "", version: "v1", plural: "services" },
    { group: "discovery.k8s.io", version: "v1", plural: "endpointslices" },
  ];
  for (const ref of large) {
    const list = () => client.list(ref, { labelSelector: "none=none" }).catch(() => undefined);
    await eventually(list, Boolean, { withinMs: 300_000 });
  }
}

/** A Service of type LoadBalancer without special requests. */
export function plainService(name: string): Service {
  return {
    metadata: { name },
    spec: { type: "LoadBalancer", allocateLoadBalancerNodePorts: false, ports: [{ port: 80 }] },
  };
}

/** This number of Services, with the names idle-0, idle-1 and so on. */
export async function createServices(client: KubeClient, count: number): Promise<void> {
  const names = Array.from({ length: count }, (_, index) => `idle-${index}`);
  await eachAtOnce(names, (name) => client.create(services, plainService(name)));
}

/** Handles all items, sixteen at a time. More would only wait in the API server. */
export async function eachAtOnce<T>(
  all: readonly T[],
  act: (item: T) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const actOnRest = async (): Promise<void> => {
    while (next < all.length) await patiently(act, all[next++] as T);
  };
  await Promise.all(Array.from({ length: 16 }, actOnRest));
}

/** A busy API server answers with 429, and expects the same request a second later. */
async function patiently<T>(act: (item: T) => Promise<unknown>, item: T): Promise<void> {
  for (;;) {
    try {
      await act(item);
      return;
    } catch (error) {
      if (!(error instanceof KubeApiError) || error.status !== 429) throw error;
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
}

async function seed(client: KubeClient, server: RealApiServer): Promise<void> {
  const namespaces: ResourceRef = { group: "", version: "v1", plural: "namespaces" };
  await client.create(namespaces, { metadata: { name: namespace } });
  await client.create(inSystem("serviceaccounts"), { metadata: { name: "default" } });
  const nodes: ResourceRef = { group: "", version: "v1", plural: "nodes" };
  await client.create(nodes, { metadata: { name: nodeName } });
  for (const program of ["controller", "speaker"]) {
    const spec = { nodeName, containers: [{ name: program, image: "none" }] };
    await client.create(inSystem("pods"), { metadata: { name: program }, spec });
  }
  const kubectl = ["--kubeconfig", server.kubeconfig];
  for (const words of [
    ["apply", "--server-side", "-f", join(root, "manifests/crds")],
    ["wait", "--for=condition=Established", "crd", "--all", "--timeout=60s"],
  ]) {
    const result = spawnSync("kubectl", [...kubectl, ...words], { stdio: ["ignore", 2, 2] });
    if (result.status !== 0) throw new Error(`kubectl ${words[0]} failed`);
  }
}

/** Creates one pool for the contender's generation, and removes that of the other one. */
async function configure(
  client: KubeClient,
  { generation }: Contender,
  pool: string,
): Promise<void> {
  const [configMaps, pools] = [inSystem("configmaps"), metallbKind("ipaddresspools")];
  const there = async (ref: ResourceRef, name: string): Promise<boolean> =>
    (await client.list<KubeObject>(ref)).items.some(({ metadata }) => metadata.name === name);
  if (generation === "configmap") {
    if (await there(pools, "pool")) await client.delete(pools, "pool");
    if (await there(configMaps, "config")) return;
    const config = `address-pools: [{name: pool, protocol: layer2, addresses: ["${pool}"]}]\n`;
    await client.create(configMaps, { metadata: { name: "config" }, data: { config } });
    return;
  }
  if (await there(configMaps, "config")) await client.delete(configMaps, "config");
  if (await there(pools, "pool")) return;
  const [apiVersion, metadata] = ["metallb.io/v1beta1", { name: "pool" }];
  await client.create(pools, {
    apiVersion,
    kind: "IPAddressPool",
    metadata,
    spec: { addresses: [pool] },
  });
}

function startProgram(what: {
  contender: Contender;
  program: ProgramName;
  account: string;
  logFile: string;
  port: number;
  env: NodeJS.ProcessEnv;
  flags: readonly string[];
}): Running {
  const { contender, program } = what;
  const old = contender.generation === "configmap";
  const flags = old
    ? ["--port=7472", "--config=config"]
    : [
        "--port=9120",
        "--log-level=info",
        ...(program === "controller" ? ["--webhook-mode=disabled"] : []),
      ];
  const mount = "/var/run/secrets/kubernetes.io/serviceaccount";
  // A new /run in a separate mount namespace, so that the service account has the same path as in a pod.
  const inside =
    `cd "$0" && mount --make-rprivate / && mount -t tmpfs none /run && mkdir -p ${mount} && ` +
    `mount --no-canonicalize --bind . ${mount} && exec "$@"`;
  const log = openSync(what.logFile, "a");
  const words = ["--mount", "sh", "-c", inside, what.account, ...contender.command(program)];
  const child = spawn("unshare", [...words, ...flags, ...what.flags], {
    stdio: ["ignore", log, log],
    env: {
      PATH: process.env["PATH"],
      KUBERNETES_SERVICE_HOST: "127.0.0.1",
      KUBERNETES_SERVICE_PORT: String(what.port),
      METALLB_NODE_NAME: nodeName,
      METALLB_HOST: "127.0.0.1",
      METALLB_NAMESPACE: namespace,
      METALLB_POD_NAME: program,
      METALLB_BGP_TYPE: "native",
      ...what.env,
    },
  });
  return {
    pid: child.pid ?? 0,
    logFile: what.logFile,
    stop: () => stop(child),
  };
}

function stop(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) return resolve();
    child.once("exit", () => resolve());
    child.kill("SIGKILL");
  });
}
