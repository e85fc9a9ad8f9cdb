/** Real Kubernetes for tests: finds or builds the binaries, and starts an API server or a cluster with nodes. */

export { realkubeBinaries, type BinarySearch, type FoundBinaries } from "./binaries.ts";
export { makeAuthority, makeServerCertificate, type Authority } from "./certificates.ts";
export { startRealApiServer, type RealApiServer, type RealApiServerOptions } from "./api-server.ts";
export { compactEtcd } from "./etcd.ts";
export { freePort, logTail, startDaemon, type Daemon } from "./daemon.ts";
export {
  clusterApiServerFlags,
  clusterUsers,
  componentKubeconfig,
  startControllers,
} from "./controllers.ts";
export { makeCgroup, removeCgroups } from "./cgroups.ts";
export { kubeadmInit, kubeadmJoin, startKubeadmNode } from "./kubeadm.ts";
export { Machine } from "./machine.ts";
export { type NodeOptions, startNode } from "./node.ts";
export { startRegistry } from "./registry.ts";
export { clusterComponents, kubernetesVersion, testSuiteComponents } from "./versions.ts";
export { ControlPlane, type ControlPlaneProgram } from "./control-plane.ts";
