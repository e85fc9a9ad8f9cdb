/** Checks on the network: which machine answers for an address, address conflicts, and free addresses. */
export { Assignments, type OwnedService } from "./assignments.ts";
export { type ForeignUse, type Conflict, Conflicts, type ConflictChange } from "./conflicts.ts";
export { type CheckResult, isAnsweredByOthers, isFailure } from "./check-result.ts";
export { identityFreshMs, IdentityRequests, identityWindowMs } from "./identity-requests.ts";
export { wireConditions } from "./condition-reasons.ts";
export { maxGossipedMacs } from "./gossiped-macs.ts";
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
export { type ProbeStep, type WireProbeResult, WireProbes } from "./wire-probes.ts";
