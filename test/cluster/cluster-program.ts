/**
 * Runs inside the lab, as `cluster-program.ts PLAN`: real Kubernetes on the LAN. Everything that it starts ends with
 * it. It reports "ready" to its parent, which may stop and start the API server and the controllers.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import type { Family } from "../../src/protocols/ip/index.ts";
import type { LabNode } from "../../sandbox/lab/topology.ts";
import {
  clusterApiServerFlags,
  clusterUsers,
  componentKubeconfig,
  ControlPlane,
  type ControlPlaneProgram,
  kubeadmInit,
  kubeadmJoin,
  Machine,
  makeCgroup,
  type NodeOptions,
  type RealApiServer,
  startControllers,
  startKubeadmNode,
  startNode,
  startRealApiServer,
  startRegistry,
} from "../../tools/realkube/index.ts";

export interface ClusterPlan {
  readonly stateDir: string;
  readonly binaries: string;
  readonly address: string;
  readonly address6: string;
  /**
   * The only family of the nodes' addresses, and the first one of the Services'. Without it nodes have both families,
   * and IPv4 is first.
   */
  readonly family?: Family | undefined;
  readonly nodes: readonly LabNode[];
  /** Nodes that are on the LAN, and start only by an order. */
  readonly spareNodes?: readonly string[];
  /** Image archives from which the nodes can pull. */
  readonly images: readonly string[];
  /** The nodes cannot pull the images of the release. */
  readonly lacksImages?: boolean | undefined;
  readonly sandboxImage: string;
  /** Further flags of kube-proxy. */
  readonly proxyFlags?: readonly string[];
  /** Default: that of the LAN. */
  readonly podMtu?: number;
  /** kubeadm makes the cluster, with the last node as its control plane. Of the orders it takes only `start node`. */
  readonly byKubeadm?: boolean;
  /** The kubelets get no `--node-ip`. */
  readonly lacksNodeIps?: boolean;
  /** With these every node runs etcd and an API server, whose certificate has them. Otherwise the LAN has the only ones. */
  readonly apiAddresses?: readonly string[] | undefined;
  /** The prefix for the names of the nodes' cgroups. */
  readonly cgroup: string;
}

export type ClusterOrder =
  | "stop API server"
  | "start API server"
  | "pause controllers"
  | "resume controllers"
  | `kill ${ControlPlaneProgram} on ${string}`
  | `start control plane on ${string}`
  | `start node ${string}`;

const clusterRanges = ["10.244.0.0/16", "fd00:244::/32"];
const serviceRanges = ["10.96.0.0/16", "fd00:10:96::/112"];

const plan = JSON.parse(readFileSync(process.argv[2] ?? "", "utf8")) as ClusterPlan;
const stateDir = join(plan.stateDir, "control-plane");
const kubeconfig = join(plan.stateDir, "kubeconfig");

/** The API server's own Service has an address of the first family, and so has its endpoint. */
const firstFamilyFlags =
  plan.family === 6
    ? [
        `--service-cluster-ip-range=${serviceRanges.toReversed().join(",")}`,
        "--bind-address=::",
        `--advertise-address=${plan.address6}`,
      ]
    : [`--service-cluster-ip-range=${serviceRanges.join(",")}`];

const serverOptions = {
  binaries: plan.binaries,
  stateDir,
  users: clusterUsers(plan.nodes.map(({ name }) => name)),
  apiServerFlags: [...clusterApiServerFlags, ...firstFamilyFlags],
};

function startApiServer(port?: number): Promise<RealApiServer> {
  return startRealApiServer({
    ...serverOptions,
    address: plan.address,
    ...(port === undefined ? {} : { port }),
  });
}

async function boot({ name, address, address6, podRange }: LabNode): Promise<NodeOptions> {
  const cgroup = `${plan.cgroup}-${name}`;
  makeCgroup(cgroup);
  const machine = new Machine(name, join(plan.stateDir, name));
  await machine.boot();
  return {
    ...plan,
    machine,
    addresses: (plan.lacksNodeIps ? [] : [address, address6]).filter(
      (text) => isIP(text) === (plan.family ?? isIP(text)),
    ),
    podRanges: [`10.244.${podRange}.0/24`, `fd00:244:${podRange}::/64`],
    clusterRanges,
    cgroup,
    registry,
  };
}

interface StartedCluster {
  readonly startNode: (node: NodeOptions) => Promise<void>;
  readonly carryOut: (order: ClusterOrder) => Promise<void>;
}

async function startByKubeadm(nodes: readonly NodeOptions[]): Promise<StartedCluster> {
  await Promise.all(nodes.map(startKubeadmNode));
  const controlPlane = nodes.at(-1);
  // With spare nodes alone, the test runs kubeadm itself.
  if (controlPlane) writeFileSync(kubeconfig, await kubeadmInit(controlPlane, serviceRanges));
  await Promise.all(
    nodes.slice(0, -1).map((node) => kubeadmJoin(node, controlPlane!.addresses[0]!)),
  );
  return {
    startNode: startKubeadmNode,
    carryOut: (order) => Promise.reject(new Error(`a cluster of kubeadm cannot ${order}`)),
  };
}

async function startPrograms(nodes: readonly NodeOptions[]): Promise<StartedCluster> {
  const plane =
    plan.apiAddresses &&
    (await ControlPlane.start({
      ...serverOptions,
      nodes: plan.nodes,
      certifiedAddresses: plan.apiAddresses,
    }));
  let single = plane ? undefined : await startApiServer();
  const server = plane ?? single!;
  copyFileSync(server.kubeconfig, kubeconfig);
  const { binaries, proxyFlags = [] } = plan;
  const controllers = startControllers({ binaries, stateDir, server, podRanges: clusterRanges });
  const proxyKubeconfig = componentKubeconfig(server, stateDir, "kube-proxy");
  const start = (node: NodeOptions): Promise<void> => {
    const { name } = node.machine;
    const nearest = { caFile: server.caFile, url: plane?.urlOf(name) ?? server.url };
    const own = componentKubeconfig(nearest, stateDir, `node:${name}`);
    return startNode(node, { kubeconfig: own, proxyKubeconfig, proxyFlags });
  };
  await Promise.all(nodes.map(start));
  const carryOut = async (order: ClusterOrder): Promise<void> => {
    const words = order.split(" ");
    if (order === "stop API server") await single?.stop();
    else if (order === "start API server") single = await startApiServer(single?.port);
    else if (words[0] === "kill") await plane?.kill(words.at(-1)!, words[1] as ControlPlaneProgram);
    else if (words[0] === "start") await plane?.startOn(words.at(-1)!);
    else {
      const signal = order === "pause controllers" ? "SIGSTOP" : "SIGCONT";
      for (const { pid } of controllers) process.kill(pid, signal);
    }
  };
  return { startNode: start, carryOut };
}

// The lab's own /sys hides that of the machine, which has the cgroups.
execFileSync("umount", ["/sys"]);
const registry = await startRegistry({
  archives: plan.images,
  ...(plan.lacksImages && { hiddenHost: "localhost" }),
  stateDir: join(plan.stateDir, "registry"),
  address: plan.address,
  port: 5000,
});
const first = plan.nodes.filter(({ name }) => !plan.spareNodes?.includes(name));
const booted = await Promise.all(first.map(boot));
const cluster = await (plan.byKubeadm ? startByKubeadm(booted) : startPrograms(booted));

process.on("message", async (order: ClusterOrder) => {
  const node = plan.nodes.find(({ name }) => order === `start node ${name}`);
  if (node === undefined) await cluster.carryOut(order);
  else await cluster.startNode(await boot(node));
  process.send?.("done");
});
process.on("disconnect", () => process.exit(0));
process.send?.("ready");
