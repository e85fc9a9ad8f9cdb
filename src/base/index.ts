/** Small things that every layer may use. */
export { backOffMs } from "./back-off.ts";
export { concatBytes, readUint16 } from "./bytes.ts";
export { durationFix, goDuration, parseDuration, parseDurationSeconds } from "./duration.ts";
export type { FlagSpec, FlagSpecs } from "./flag-spec.ts";
export { groupByKeys } from "./group-by-keys.ts";
export { defaultHolds, type Holds } from "./holds.ts";
export {
  clone,
  fieldAt,
  formatJson,
  listAt,
  textsAt,
  isRecord,
  parseJson,
  textOf,
  type Json,
  type JsonObject,
  definedOnly,
  isPrimitive,
  tryParseJson,
} from "./json.ts";
export { Limiter } from "./limiter.ts";
export type { ProblemWithFix } from "./problem-with-fix.ts";
export { isSameJson, isSameList, isSameValue } from "./same-value.ts";
export { type Misfit, misfitsOf, type Shape } from "./shape.ts";
export {
  andMore,
  compareText,
  counted,
  firstFew,
  listWithMore,
  sizeText,
  sortedByName,
  withoutEnd,
} from "./text.ts";
export { FifoMap } from "./fifo-map.ts";
export { TokenBucket } from "./token-bucket.ts";
export { findDeepNesting } from "./yaml-nesting.ts";
