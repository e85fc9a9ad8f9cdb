/** Checks on the network: which machine answers for an address, and address conflicts. */
export { outsideSubnetFix } from "./address-networks.ts";
export type { OwnedService } from "./assignments.ts";
export { type ForeignUse, type Conflict, Conflicts, type ConflictChange } from "./conflicts.ts";
export { type CheckResult, isAnsweredByOthers, isFailure } from "./check-result.ts";
export { identityFreshMs, IdentityRequests, identityWindowMs } from "./identity-requests.ts";
export { wireConditions } from "./condition-reasons.ts";
export {
  announcedBy,
  resultText,
  namedMac,
  oneInterface,
  seenWithoutOthers,
  seenOfService,
  type WireCondition,
} from "./seen-condition.ts";
export { periodMs, WireCheck, type WireCommand, type WireEvent } from "./wire-check.ts";
