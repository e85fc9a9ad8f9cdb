/** Fixtures for tests and benchmarks. Releases do not contain them. */
export { type ApiGate, type GateAnswer, openApiGate } from "./api-gate.ts";
export { LanProbe, monotonicNow } from "./lan-probe.ts";
export { LineProgram } from "./line-program.ts";
export { spawnMetallb, startMetallb } from "./metallb-process.ts";
export { CabledNamespaces, whyNoNamespaces } from "./network-namespaces.ts";
export { enterPrivateNetwork, whyNoPrivateNetwork } from "./private-network.ts";
export { whoHas } from "./who-has.ts";
export {
  startMetallbCluster,
  type ClusterAnswer,
  type MetallbCluster,
  type MetallbClusterOptions,
} from "./metallb-cluster.ts";
