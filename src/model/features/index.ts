/** One description of each feature that MetalLB lacks, and the list of them that the tools read. */
export { dhcpAnnotation, readDhcp } from "./addresses/dhcp-annotations.ts";
export { requestedHostNameOf } from "./addresses/dhcp-hostname.ts";
export { leaseRecordsName } from "./addresses/dhcp.ts";
export {
  conditionTime,
  type DhcpLease,
  leaseConditionOf,
  leaseConditionType,
  leaseOf,
  leaseText,
  withLeaseCondition,
} from "./addresses/lease-condition.ts";
export {
  migratedAnnotation,
  migratedFromOf,
  servesClass,
  sharingKeyAnnotation,
} from "./addresses/migrated-from.ts";
export { limitAnnotation, limitOf } from "./addresses/namespace-limits.ts";
export { probeSetting, usedByAnnotation } from "./addresses/probes.ts";
export { reservedAnnotation } from "./addresses/reservations.ts";
export {
  compilePathAnnotations,
  type PathSettings,
  prependSetting,
  standbyPrependsOf,
} from "./bgp/bgp-paths.ts";
export { compilePeerAnnotations } from "./bgp/peer-connection-annotations.ts";
export { compileGroup, compileSessionAnnotations } from "./bgp/peer-session-annotations.ts";
export {
  descriptions,
  type FeatureOption,
  featureOptions,
  features,
  findingCodes,
  ownEvents,
  type PreviewChangeKind,
  previewed,
  type PreviewFields,
  previews,
  previewsIn,
  problemTypes,
  programAnnotations,
  switchOf,
  type UserAnnotation,
  userAnnotations,
} from "./catalog.ts";
export type { FeatureDescription } from "./description.ts";
export {
  preempt,
  preemptAnnotation,
  spread,
  spreadAnnotation,
  subnetAware,
} from "./layer2/ownership.ts";
export { portCheckSetting } from "./layer2/port-checks.ts";
export {
  apiServerFeature,
  apiServerProblem,
  apiServerSetting,
  asksForApiServers,
} from "./operation/api-server.ts";
export {
  leftOutAnnotation,
  leftOutCause,
  type ServerCause,
  serverCauses,
} from "./operation/api-server-causes.ts";
export type { ClusterTraits, NetworkPort } from "./option.ts";
export {
  lastAddressesAnnotation,
  ownAnnotations,
  readSetting,
  settingProblem,
} from "./own-annotations.ts";
export {
  balanceProblem,
  balanceSetting,
  type BalanceSetting,
  balanceSettingOf,
  isBalanced,
} from "./packet-rules/balancing.ts";
export { egressAnnotations, egressRequest } from "./packet-rules/egress-annotations.ts";
export { egressPortsLabel, uncoveredPods } from "./packet-rules/egress.ts";
export {
  checkGateways,
  gatewaySetting,
  gatewaysOf,
  type NamedGateway,
  readGateways,
} from "./packet-rules/gateway-annotation.ts";
export type { AnnouncedService, AnyPreview, AssignedService } from "./preview.ts";
export { type FeatureProblem, listed, type ProblemType } from "./problem.ts";
export { countLines, indented, type TextBlock } from "./text-block.ts";
export {
  annotationsOn,
  meantName,
  misplacedAnnotation,
  releaseFieldsAnnotation,
  warnOfUnknown,
} from "./unknown-annotations.ts";
