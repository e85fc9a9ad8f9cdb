/** Compiles a ConfigMap or custom resources to one validated configuration. */
export { formatCommunity } from "./configmap/communities.ts";
export { compileConfigMap } from "./configmap/from-configmap.ts";
export { type LegacyDocument, readLegacyDocument } from "./configmap/legacy-document.ts";
export { findOddCharacter, withPlainCharacters } from "./odd-character.ts";
export { hasPlaceholder, placeholderFix } from "./placeholder.ts";
export {
  type CompiledResources,
  type CompileOptions,
  compileResources,
  type CompileScope,
} from "./resources/from-resources.ts";
export { beyondMetallbNative } from "./resources/native-limits.ts";
export { tcpAoKeys } from "./resources/passwords.ts";
export { peersByRouter } from "./resources/same-router.ts";
export { costText, type PartialRefusal } from "./source/around-faults.ts";
export {
  type ConfigInput,
  type ConfigOutcome,
  ConfigSource,
  type ConfigSourceOptions,
} from "./source/config-source.ts";
export type { ConfigObject } from "./source/resource-store.ts";
export { findStrandedAddress, type HeldAddress } from "./source/transitions.ts";
export { AliasTargets, findControlCharacter, yamlProblem } from "./yaml/yaml-aliases.ts";
export { explainYamlFault, type YamlFault } from "./yaml/yaml-fix.ts";
