/** Compiles a ConfigMap or custom resources to one validated configuration. */
export {
  isAvoided,
  isBuggyAddress,
  isInternalPeer,
  poolContaining,
  spreadsAddresses,
  type BfdProfile,
  type BgpAdvertisement,
  type Config,
  type Generation,
  type Layer2Advertisement,
  type NamespaceLimits,
  type NodeNames,
  type Peer,
  type PeerSource,
  type Pool,
  type Reservation,
  type ServiceAllocation,
} from "./config.ts";
export { costText, type PartialRefusal } from "./around-faults.ts";
export { findingCodes } from "./finding-codes.ts";
export { findingText, isError, type Finding } from "./finding.ts";
export { AliasTargets, findControlCharacter, yamlProblem } from "./yaml-aliases.ts";
export { findDeepNesting } from "./yaml-nesting.ts";
export { explainYamlFault, type YamlFault } from "./yaml-fix.ts";
export { nearestName } from "./nearest-name.ts";
export { findOddCharacter, withPlainCharacters } from "./odd-character.ts";
export { hasPlaceholder, placeholderFix } from "./placeholder.ts";
export type { ConfigError, ConfigErrorCode } from "./config-error.ts";
export {
  compileConfigMap,
  type CompileResult,
  type ConfigMapGeneration,
} from "./from-configmap.ts";
export { readLegacyDocument, type LegacyDocument } from "./legacy-document.ts";
export { preempt, preemptAnnotation, spreadAnnotation } from "./ownership-annotations.ts";
export { limitAnnotation, limitOf } from "./namespace-limits.ts";
export { reservedAnnotation } from "./reservations.ts";
export { formatCommunity } from "./communities.ts";
export { goDuration } from "./go-duration.ts";
export { durationFix, parseDuration, parseDurationSeconds } from "./duration.ts";
export { matchesAnySelector } from "./selector.ts";
export { findStrandedAddress, type HeldAddress, type TransitionRefusal } from "./transitions.ts";
export {
  ConfigSource,
  type ConfigInput,
  type ConfigOutcome,
  type ConfigSourceOptions,
  type HeldAddresses,
} from "./config-source.ts";
export {
  compileResources,
  type CompiledResources,
  type CompileOptions,
  type CompileScope,
} from "./from-resources.ts";
export type { ConfigObject } from "./resource-store.ts";
export {
  emptyResourceSet,
  withoutTransient,
  type ConfigKind,
  type ResourceSet,
} from "./resource-set.ts";
export { tcpAoKeys } from "./resource-passwords.ts";
export {
  lastAddressesAnnotation,
  misplacedAnnotation,
  ownAnnotations,
  portCheckSetting,
  settingProblem,
} from "./own-annotations.ts";
export { prependSetting } from "./path-annotations.ts";
export { missingSessions } from "./peer-groups.ts";
export { peersByRouter } from "./same-router.ts";
export { beyondMetallbNative } from "./native-limits.ts";
