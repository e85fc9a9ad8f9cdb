/** Compiles a ConfigMap or custom resources to one validated configuration. */
export {
  isAvoided,
  buggyAddressCount,
  isBuggyAddress,
  isInternalPeer,
  poolContaining,
  spreadsAddresses,
  type BfdProfile,
  type BgpAdvertisement,
  type Config,
  type Generation,
  type Layer2Advertisement,
  type MigratedFrom,
  type NamespaceLimits,
  type Peer,
  type PeerSource,
  type Pool,
  type Reservation,
  type ServiceAllocation,
} from "./config.ts";
export { labelsOf } from "./resources/fields.ts";
export { costText, type PartialRefusal } from "./source/around-faults.ts";
export { findingCodes } from "./finding-codes.ts";
export { findingText, isError, type Finding } from "./finding.ts";
export { AliasTargets, findControlCharacter, yamlProblem } from "./yaml/yaml-aliases.ts";
export { findDeepNesting } from "./yaml/yaml-nesting.ts";
export { explainYamlFault, type YamlFault } from "./yaml/yaml-fix.ts";
export { nearestName } from "./nearest-name.ts";
export { findOddCharacter, withPlainCharacters } from "./odd-character.ts";
export { hasPlaceholder, placeholderFix } from "./placeholder.ts";
export { compileConfigMap } from "./configmap/from-configmap.ts";
export { readLegacyDocument, type LegacyDocument } from "./configmap/legacy-document.ts";
export {
  preempt,
  preemptAnnotation,
  spreadAnnotation,
} from "./annotations/ownership-annotations.ts";
export { limitAnnotation, limitOf } from "./annotations/namespace-limits.ts";
export { reservedAnnotation } from "./annotations/reservations.ts";
export { formatCommunity } from "./configmap/communities.ts";
export { matchesAnySelector } from "./selector.ts";
export { findStrandedAddress, type HeldAddress } from "./source/transitions.ts";
export {
  ConfigSource,
  type ConfigInput,
  type ConfigOutcome,
  type ConfigSourceOptions,
} from "./source/config-source.ts";
export {
  compileResources,
  type CompiledResources,
  type CompileOptions,
  type CompileScope,
} from "./resources/from-resources.ts";
export type { ConfigObject } from "./source/resource-store.ts";
export {
  emptyResourceSet,
  withoutTransient,
  type ConfigKind,
  type ResourceSet,
  listsByKind,
  resourceLists,
} from "./resource-set.ts";
export {
  apiServerProblem,
  apiServerSetting,
  asksForApiServers,
} from "./annotations/api-server-annotation.ts";
export { tcpAoKeys } from "./resources/passwords.ts";
export {
  lastAddressesAnnotation,
  misplacedAnnotation,
  ownAnnotations,
  portCheckSetting,
  settingProblem,
} from "./annotations/own-annotations.ts";
export {
  balanceProblem,
  balanceSetting,
  type BalanceSetting,
  balanceSettingOf,
  isBalanced,
} from "./annotations/balance-annotation.ts";
export { egressAnnotations, egressRequest } from "./annotations/egress-annotations.ts";
export {
  hostNameAnnotation,
  hostNameProblem,
  requestedHostNameOf,
} from "./annotations/dhcp-hostname.ts";
export { gatewaySetting, gatewaysOf, type NamedGateway } from "./annotations/gateway-annotation.ts";
export { prependSetting } from "./annotations/path-annotations.ts";
export { missingSessions } from "./peer-groups.ts";
export { peersByRouter } from "./resources/same-router.ts";
export { beyondMetallbNative } from "./resources/native-limits.ts";
export {
  migratedAnnotation,
  servesClass,
  sharingKeyAnnotation,
} from "./annotations/migrated-from.ts";
export {
  type OtherAnnotation,
  otherAnnotations,
  type OtherLoadBalancer,
  otherLoadBalancers,
  type OtherName,
} from "./other-load-balancers.ts";
