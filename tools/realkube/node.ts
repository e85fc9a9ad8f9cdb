/** A real node in a network namespace: containerd, kubelet, kube-proxy. */
import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { startDaemon, type Daemon, logTail } from "./daemon.ts";

const run = promisify(execFile);

export interface RealNodeOptions {
  name: string;
  /** The addresses of its LAN interface, one for each family. */
  addresses: readonly string[];
  /** The address ranges of its pods, one for each family. The bridge `cni0` has the first address of each. */
  podRanges: readonly string[];
  /** The pod ranges of all nodes. */
  clusterRanges: readonly string[];
  binaries: string;
  /** The directory for all its files. */
  stateDir: string;
  kubeconfig: string;
  proxyKubeconfig: string;
  /** An existing cgroup, so that several nodes on one machine do not share `/kubepods`. */
  cgroup: string;
  /** The registry that replaces all others (see startRegistry). */
  registry: string;
  /** The image for the process that holds a pod's namespaces. */
  sandboxImage: string;
  /** Further flags of kube-proxy. */
  proxyFlags: readonly string[];
}

/** Starts the three programs of a node. The API server shows when it is ready. */
export async function startNode(options: RealNodeOptions): Promise<void> {
  const { name, binaries, stateDir } = options;
  for (const directory of ["cni", "manifests", "registries/_default"])
    mkdirSync(join(stateDir, directory), { recursive: true });
  const write = (file: string, content: string): string => {
    writeFileSync(join(stateDir, file), content);
    return join(stateDir, file);
  };
  write("cni/10-lab.conflist", JSON.stringify(podNetwork(options)));
  write("resolv.conf", "nameserver 127.0.0.1\n");
  const { registry } = options;
  const settings = [
    `server = "${registry}"`,
    `[host."${registry}"]`,
    '  capabilities = ["pull", "resolve"]',
  ];
  write("registries/_default/hosts.toml", `${settings.join("\n")}\n`);
  // `ip netns exec` is not used, because it mounts a /sys without cgroups.
  const inNode = [`--net=/run/netns/${name}`, "--"];
  const start = (program: string, flags: string[]): Daemon =>
    startDaemon("nsenter", [...inNode, join(binaries, program), ...flags], {
      logFile: join(stateDir, `${program}.log`),
      environment: { ...process.env, PATH: `${binaries}:${process.env["PATH"]}` },
    });
  const containerd = start("containerd", [
    "--config",
    write("containerd.toml", containerdSettings(options)),
  ]);
  await answering(options, containerd);
  start("kubelet", [
    `--config=${write("kubelet.json", JSON.stringify(kubeletSettings(options)))}`,
    `--kubeconfig=${options.kubeconfig}`,
    `--hostname-override=${name}`,
    `--node-ip=${options.addresses.join(",")}`,
    `--root-dir=${join(stateDir, "kubelet")}`,
    `--cert-dir=${join(stateDir, "pki")}`,
  ]);
  start("kube-proxy", [
    `--kubeconfig=${options.proxyKubeconfig}`,
    `--hostname-override=${name}`,
    "--proxy-mode=nftables",
    `--cluster-cidr=${options.clusterRanges.join(",")}`,
    // These sysctls belong to the machine, and not to the node's namespace.
    "--conntrack-max-per-core=0",
    "--conntrack-min=0",
    ...options.proxyFlags,
  ]);
}

function socketOf(options: RealNodeOptions): string {
  return join(options.stateDir, "containerd.sock");
}

async function answering(options: RealNodeOptions, containerd: Daemon): Promise<void> {
  const deadline = Date.now() + 60_000;
  let end: string | undefined;
  void containerd.ended.then((how) => (end = how));
  for (;;) {
    try {
      await run(join(options.binaries, "ctr"), ["--address", socketOf(options), "version"]);
      return;
    } catch (cause) {
      if (end === undefined && Date.now() < deadline) {
        await new Promise((resolve) => setTimeout(resolve, 50));
        continue;
      }
      const tail = logTail(join(options.stateDir, "containerd.log"));
      const what = end === undefined ? "does not answer in 60 s" : `ended (${end})`;
      throw new Error(`containerd of ${options.name} ${what}:\n${tail}`, { cause });
    }
  }
}

function containerdSettings(options: RealNodeOptions): string {
  const { name, stateDir, sandboxImage } = options;
  return `version = 3
root = "${join(stateDir, "containerd")}"
state = "/run/containerd-${name}"
disabled_plugins = ["io.containerd.nri.v1.nri", "io.containerd.internal.v1.opt"]
[grpc]
  address = "${socketOf(options)}"
[ttrpc]
  address = "${socketOf(options)}.ttrpc"
[plugins."io.containerd.cri.v1.images".pinned_images]
  sandbox = "${sandboxImage}"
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
function podNetwork({ name, podRanges }: RealNodeOptions): object {
  const ipam = {
    type: "host-local",
    dataDir: `/run/cni-${name}`,
    ranges: podRanges.map((subnet) => [{ subnet }]),
    routes: [{ dst: "0.0.0.0/0" }, { dst: "::/0" }],
  };
  const bridge = { type: "bridge", bridge: "cni0", isGateway: true, hairpinMode: true, ipam };
  return { cniVersion: "1.0.0", name: "lab", plugins: [bridge] };
}

function kubeletSettings(options: RealNodeOptions): object {
  const { stateDir } = options;
  return {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    // Only the lab can reach it.
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: "AlwaysAllow" },
    cgroupDriver: "cgroupfs",
    cgroupRoot: `/${options.cgroup}`,
    enforceNodeAllocatable: [],
    failCgroupV1: false,
    failSwapOn: false,
    containerRuntimeEndpoint: `unix://${socketOf(options)}`,
    // No DNS server answers there, as the tests need no names. Pods get this setting like in any other cluster.
    clusterDNS: ["10.96.0.10"],
    clusterDomain: "cluster.local",
    resolvConf: join(stateDir, "resolv.conf"),
    staticPodPath: join(stateDir, "manifests"),
    podLogsDir: join(stateDir, "logs"),
    makeIPTablesUtilChains: false,
    localStorageCapacityIsolation: false,
    // The tests do not depend on free disk space.
    evictionHard: {
      "memory.available": "10Mi",
      "nodefs.available": "0%",
      "nodefs.inodesFree": "0%",
      "imagefs.available": "0%",
    },
    imageGCHighThresholdPercent: 100,
    nodeStatusUpdateFrequency: "5s",
    shutdownGracePeriod: "0s",
  };
}
