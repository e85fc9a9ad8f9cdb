/** Finds faults in the setup of a cluster and its nodes that keep clients from Services. */
export { k3sLabel } from "./announcement-findings.ts";
export { setupNotes } from "./bgp-path-findings.ts";
export { clusterFacts, type ClusterReading } from "./cluster-facts.ts";
export { examineSetup } from "./examine-setup.ts";
export { answersForAll } from "./kernel-findings.ts";
export {
  type KubeProxySetting,
  missingSettings,
  readKubeProxyConfig,
  settingText,
  withSetting,
} from "./kube-proxy-config.ts";
export {
  asNodePage,
  type GossipSetup,
  type NodePage,
  type ReportedConfig,
  type ReportedPool,
  type UnavailableFeature,
} from "./node-page.ts";
export type { NodeFacts, SetupFacts, SetupFinding } from "./setup-finding.ts";
export { textDifference } from "./text-difference.ts";
export {
  type SetupSource,
  skippedChecks,
  type SkippedChecks,
  stillSkipped,
} from "./skipped-checks.ts";
