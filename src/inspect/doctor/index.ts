/** Finds faults in the setup of a cluster and its nodes that keep clients from Services. */
export { serversWithAddress } from "./features/api-server-findings.ts";
export { controlPlaneFaults } from "./features/control-plane-reports.ts";
export {
  type ControlPlaneAnswer,
  controlPlaneLine,
  type ControlPlaneSight,
  memberState,
  nodeNamer,
  opinionsOf,
  ownerText,
  seeControlPlane,
} from "./features/control-plane-sight.ts";
export type { SkippedChecks } from "./check.ts";
export { clusterFacts } from "./cluster-facts.ts";
export {
  distributionOf,
  kubeProxyFix,
  rancherPrograms,
  serviceLbLabel,
  withoutServiceLb,
} from "./distribution.ts";
export { examineSetup, setupNotes, doctorChecks } from "./examine-setup.ts";
export { examinedStates, haveAllAnswered } from "./nodes/examined-nodes.ts";
export { answersForAll } from "./kernel-findings.ts";
export {
  type KubeProxySetting,
  missingSettings,
  readKubeProxyConfig,
  settingText,
  withSetting,
} from "./kube-proxy-config.ts";
export { namesAfterKind } from "./setup-finding.ts";
export type {
  ClusterFacts,
  FindingSubject,
  NodeFacts,
  SetupFacts,
  SetupFinding,
} from "./setup-finding.ts";
export { hasMetallb, nodesInRollOut } from "./program-findings.ts";
export { endpointEvidence, lostNodesOf } from "./service-findings.ts";
export { poolChecks } from "./pool-findings.ts";
export {
  missingBgpSessions,
  missingFrrK8sSessions,
  statusFindings,
  statusNotes,
  undecidedChecks,
  unseenSessions,
} from "./status-findings.ts";
export { textDifference } from "./text-difference.ts";
export { type SetupSource, skippedChecks, stillSkipped, withNodeStates } from "./skipped-checks.ts";
