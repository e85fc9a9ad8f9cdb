/** A cluster that real kubeadm makes. Its control plane and kube-proxy run as pods, from images of the lab's registry. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  kubeletCommand,
  labKubeletSettings,
  type NodeOptions,
  runtimeEndpoint,
  startRuntime,
} from "./node.ts";
import { kubernetesVersion } from "./versions.ts";

const apiVersion = "kubeadm.k8s.io/v1beta4";
const token = "labtok.0123456789abcdef";
const certificateKey = "01".repeat(32);

type KubeadmNode = Pick<NodeOptions, "machine" | "binaries" | "addresses" | "clusterRanges">;

/** What kubeadm's unit for systemd does: the kubelet starts once kubeadm has written its files. */
const kubeletUnit = `cd /etc/kubernetes
  until [ -s /var/lib/kubelet/config.yaml ] && ls *kubelet.conf; do sleep 0.2; done 2>/dev/null
  exec "$@" --config=/var/lib/kubelet/config.yaml --kubeconfig=$PWD/kubelet.conf --bootstrap-kubeconfig=$PWD/bootstrap-kubelet.conf`;

/** Starts containerd and the kubelet, at the first boot and at later ones. */
export async function startKubeadmNode(node: NodeOptions): Promise<void> {
  await startRuntime(node);
  await node.machine.start("kubelet", ["sh", "-c", kubeletUnit, "sh", ...kubeletCommand(node)]);
}

/** Returns the text of the administrator's kubeconfig. With an endpoint, further control plane nodes can join. */
export async function kubeadmInit(
  node: KubeadmNode,
  serviceRanges: readonly string[],
  controlPlaneEndpoint?: string,
): Promise<string> {
  // Beside other clusters on two cores, a leader would lose its Lease and exit.
  const alone = { name: "leader-elect", value: String(controlPlaneEndpoint !== undefined) };
  await kubeadm(
    node,
    ["init", "--upload-certs"],
    [
      {
        ...registration(node, "InitConfiguration"),
        certificateKey,
        bootstrapTokens: [{ token }],
        localAPIEndpoint: { advertiseAddress: node.addresses[0] },
        skipPhases: ["preflight", "addon/coredns"],
      },
      {
        apiVersion,
        kind: "ClusterConfiguration",
        kubernetesVersion,
        controlPlaneEndpoint,
        imageRepository: "registry.test",
        networking: { podSubnet: node.clusterRanges.join(), serviceSubnet: serviceRanges.join() },
        etcd: {
          local: {
            imageTag: kubernetesVersion,
            extraArgs: [{ name: "unsafe-no-fsync", value: "true" }],
          },
        },
        controllerManager: {
          extraArgs: [
            alone,
            ...(node.clusterRanges.length > 1
              ? [{ name: "node-cidr-mask-size-ipv6", value: "48" }]
              : []),
          ],
        },
        scheduler: { extraArgs: [alone] },
      },
      labKubeletSettings,
      {
        apiVersion: "kubeproxy.config.k8s.io/v1alpha1",
        kind: "KubeProxyConfiguration",
        // These sysctls belong to the machine, and not to the node's namespace.
        conntrack: { maxPerCore: 0, min: 0 },
      },
    ],
  );
  return node.machine.run(["cat", "/etc/kubernetes/admin.conf"]);
}

export async function kubeadmJoin(
  node: KubeadmNode,
  host: string,
  isControlPlane = false,
): Promise<void> {
  const apiServerEndpoint = `${host}:6443`;
  const bootstrapToken = { token, apiServerEndpoint, unsafeSkipCAVerification: true };
  await kubeadm(
    node,
    ["join"],
    [
      {
        ...registration(node, "JoinConfiguration"),
        ...(isControlPlane && {
          controlPlane: {
            certificateKey,
            localAPIEndpoint: { advertiseAddress: node.addresses[0] },
          },
        }),
        discovery: { bootstrapToken },
        skipPhases: ["preflight"],
      },
    ],
  );
}

function registration(node: KubeadmNode, kind: string): object {
  return { apiVersion, kind, nodeRegistration: { criSocket: runtimeEndpoint(node) } };
}

async function kubeadm(
  { machine, binaries }: KubeadmNode,
  words: readonly string[],
  documents: readonly object[],
): Promise<void> {
  const file = join(machine.stateDir, "kubeadm.yaml");
  writeFileSync(file, documents.map((document) => JSON.stringify(document)).join("\n---\n"));
  // With this PATH it finds no systemctl, and leaves the kubelet to us.
  await machine.run(["env", "-i", `PATH=${binaries}`, "kubeadm", ...words, `--config=${file}`]);
}
