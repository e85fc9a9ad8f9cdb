/** The programs of a real node: containerd, kubelet, kube-proxy. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { logTail } from "./daemon.ts";
import type { Machine } from "./machine.ts";

export interface NodeOptions {
  machine: Machine;
  /** The addresses of its LAN interface, one for each family. Without any, the kubelet and kubeadm choose. */
  addresses: readonly string[];
  /** The address ranges of its pods, one for each family. The bridge `cni0` has the first address of each. */
  podRanges: readonly string[];
  /** The pod ranges of all nodes. */
  clusterRanges: readonly string[];
  /** Default: that of the LAN. */
  podMtu?: number | undefined;
  binaries: string;
  /** An existing cgroup, so that several nodes on one machine do not share `/kubepods`. */
  cgroup: string;
  /** The registry that replaces all others (see startRegistry). */
  registry: string;
  /** The image for the process that holds a pod's namespaces. */
  sandboxImage: string;
}

export interface NodeAccess {
  kubeconfig: string;
  proxyKubeconfig: string;
  /** Further flags of kube-proxy. */
  proxyFlags: readonly string[];
}

/** Starts the three programs on a machine that has booted. The API server shows when the node is ready. */
export async function startNode(node: NodeOptions, access: NodeAccess): Promise<void> {
  const { machine, binaries } = node;
  await startRuntime(node);
  await machine.start("kubelet", [
    ...kubeletCommand(node),
    `--config=${write(node, "kubelet.json", JSON.stringify(kubeletSettings))}`,
    `--kubeconfig=${access.kubeconfig}`,
  ]);
  await machine.start("kube-proxy", [
    join(binaries, "kube-proxy"),
    `--kubeconfig=${access.proxyKubeconfig}`,
    "--proxy-mode=nftables",
    `--cluster-cidr=${node.clusterRanges.join(",")}`,
    // These sysctls belong to the machine, and not to the node's namespace.
    "--conntrack-max-per-core=0",
    "--conntrack-min=0",
    ...access.proxyFlags,
  ]);
}

/** Resolves when containerd answers. */
export async function startRuntime(node: NodeOptions): Promise<void> {
  const { machine, binaries, registry } = node;
  write(node, "cni/10-lab.conflist", JSON.stringify(podNetwork(node)));
  const hosts = `server = "${registry}"\n[host."${registry}"]\n  capabilities = ["pull", "resolve"]\n`;
  write(node, "registries/_default/hosts.toml", hosts);
  const withPath = ["env", `PATH=${binaries}:${process.env["PATH"]}`];
  const settings = write(node, "containerd.toml", containerdSettings(node));
  await machine.start("containerd", [...withPath, "containerd", "--config", settings]);
  const wait = 'until ctr --address "$0" version; do sleep 0.05; done';
  try {
    await machine.run([...withPath, "timeout", "60", "sh", "-c", wait, socketOf(node)]);
  } catch (cause) {
    const tail = logTail(join(machine.stateDir, "containerd.log"));
    throw new Error(`containerd of ${machine.name} does not answer in 60 s:\n${tail}`, { cause });
  }
}

/** With the settings in which nodes differ. */
export function kubeletCommand(node: NodeOptions): string[] {
  return [
    join(node.binaries, "kubelet"),
    ...(node.addresses.length > 0 ? [`--node-ip=${node.addresses.join(",")}`] : []),
    `--cgroup-root=/${node.cgroup}`,
    `--container-runtime-endpoint=${runtimeEndpoint(node)}`,
    `--resolv-conf=${write(node, "resolv.conf", "nameserver 127.0.0.1\n")}`,
  ];
}

export function runtimeEndpoint(node: Pick<NodeOptions, "machine">): string {
  return `unix://${socketOf(node)}`;
}

function socketOf({ machine }: Pick<NodeOptions, "machine">): string {
  return join(machine.stateDir, "containerd.sock");
}

/** Returns the path. */
function write({ machine }: NodeOptions, file: string, content: string): string {
  const path = join(machine.stateDir, file);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

function containerdSettings(options: NodeOptions): string {
  const { stateDir } = options.machine;
  return `version = 3
root = "${join(stateDir, "containerd")}"
disabled_plugins = ["io.containerd.nri.v1.nri", "io.containerd.internal.v1.opt"]
[grpc]
  address = "${socketOf(options)}"
[ttrpc]
  address = "${socketOf(options)}.ttrpc"
[plugins."io.containerd.cri.v1.images".pinned_images]
  sandbox = "${options.sandboxImage}"
[plugins."io.containerd.cri.v1.images".registry]
  config_path = "${join(stateDir, "registries")}"
[plugins."io.containerd.cri.v1.runtime"]
  disable_apparmor = true
  # Root in a container or a small virtual machine may not lower oom_score_adj, and runc ends without a word then.
  restrict_oom_score_adj = true
[plugins."io.containerd.cri.v1.runtime".cni]
  bin_dirs = ["/usr/lib/cni", "/opt/cni/bin"]
  conf_dir = "${join(stateDir, "cni")}"
[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
`;
}

/** Pods are connected to the node's bridge, with an address of each family. */
function podNetwork({ podRanges, podMtu }: NodeOptions): object {
  const ipam = {
    type: "host-local",
    dataDir: "/run/cni",
    ranges: podRanges.map((subnet) => [{ subnet }]),
    routes: [{ dst: "0.0.0.0/0" }, { dst: "::/0" }],
  };
  const bridge = { type: "bridge", bridge: "cni0", isGateway: true, hairpinMode: true, ipam };
  return { cniVersion: "1.0.0", name: "lab", plugins: [{ ...bridge, mtu: podMtu }] };
}

/** What every kubelet needs to run beside others on one machine. */
export const labKubeletSettings = {
  apiVersion: "kubelet.config.k8s.io/v1beta1",
  kind: "KubeletConfiguration",
  cgroupDriver: "cgroupfs",
  enforceNodeAllocatable: ["none"],
  failCgroupV1: false,
  failSwapOn: false,
  localStorageCapacityIsolation: false,
  // The tests do not depend on free disk space.
  evictionHard: {
    "memory.available": "10Mi",
    "nodefs.available": "0%",
    "nodefs.inodesFree": "0%",
    "imagefs.available": "0%",
  },
  imageGCHighThresholdPercent: 100,
};

const kubeletSettings = {
  ...labKubeletSettings,
  // Only the lab can reach it.
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: "AlwaysAllow" },
  // No DNS server answers there, as the tests need no names. Pods get this setting like in any other cluster.
  clusterDNS: ["10.96.0.10"],
  clusterDomain: "cluster.local",
  makeIPTablesUtilChains: false,
  nodeStatusUpdateFrequency: "5s",
  shutdownGracePeriod: "0s",
};
