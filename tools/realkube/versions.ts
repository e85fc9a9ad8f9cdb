/** The version of Kubernetes for the tests, and the cache of its binaries. */
import { homedir } from "node:os";
import { join } from "node:path";

export const kubernetesVersion = "v1.36.3";

/** The official release builds leave gRPC's tracing pages out by this tag, and so do these. */
export const buildTags = "grpcnotrace";

/** The first release with the runtime interface of this Kubernetes. Debian's is older. */
export const containerdVersion = "v2.3.7";

/** `containerd` stands for three programs, see programsOf. */
export type Component =
  | "agnhost"
  | "containerd"
  | "e2e.test"
  | "etcd"
  | "ginkgo"
  | "kube-apiserver"
  | "kube-controller-manager"
  | "kube-proxy"
  | "kube-scheduler"
  | "kubeadm"
  | "kubectl"
  | "kubelet";

/** The directory for builds, which all checkouts of a user share. */
export function cacheDirectory(environment: NodeJS.ProcessEnv = process.env): string {
  const base = environment["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  return join(base, "realkube", kubernetesVersion);
}

/** The components of a cluster with nodes, and its client. */
export const clusterComponents: readonly Component[] = [
  "etcd",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kube-proxy",
  "kubelet",
  "kubectl",
  "containerd",
];

/** Kubernetes' own end-to-end tests, the program that runs several at a time, and the program in their pods. */
export const testSuiteComponents: readonly Component[] = ["agnhost", "ginkgo", "e2e.test"];

/** The programs of a component. The last one exists only if all do. */
export function programsOf(component: Component): string[] {
  return component === "containerd" ? ["ctr", "containerd-shim-runc-v2", component] : [component];
}

/** The stamp of a component before the Go version: its own version and the build tags. */
export function stampPrefix(component: Component): string {
  const others: Partial<Record<Component, string>> = {
    containerd: containerdVersion,
    etcd: `of-${kubernetesVersion}`,
  };
  const version = others[component] ?? kubernetesVersion;
  return `${component} ${version} ${buildTags} `;
}
