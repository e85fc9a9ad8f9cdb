/** Fixtures for tests and benchmarks. Releases do not contain them. */
export { type LinkPlan, type NetworkPlan, ownHost } from "../../sandbox/lab/network-plan.ts";
export { type ApiGate, type GateAnswer, openApiGate } from "./api-gate.ts";
export { CabledHosts } from "./cabled-hosts.ts";
export { Lan, managementAddress } from "./lan.ts";
export { LanProbe, monotonicNow } from "./lan-probe.ts";
export { LineProgram } from "./line-program.ts";
export { spawnMetallb, startMetallb } from "./metallb-process.ts";
export { responderNeeds, whyNoNamespaces, whyNot } from "./needs.ts";
export { enterPrivateNetwork } from "./private-network.ts";
export { TestNetwork } from "./test-network.ts";
export { whoHas } from "./who-has.ts";
export {
  startMetallbCluster,
  type ClusterAnswer,
  type MetallbCluster,
  type MetallbClusterOptions,
} from "./metallb-cluster.ts";
