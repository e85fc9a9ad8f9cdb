/** Which Service gets which address: the rules for one Service, and the state machine for all of them. */
export {
  Leadership,
  type Lease,
  type LeaseAnswer,
  type LeaseRequest,
  type ControllerRole,
} from "./leadership.ts";
export { tryPools, type PoolTrial } from "./pool-trials.ts";
export type { ProbeAnswer } from "./probe-answer.ts";
export { Reconciler, type ReconcilerOptions } from "./reconciler.ts";
export type {
  EvaluationOptions,
  EvaluateService,
  PoolUsageChange,
  ReconcilerCommand,
  ReconcilerEvent,
} from "./reconciler-messages.ts";
export { readAnnotation } from "./service-annotations.ts";
export { addressRequestOf } from "./address-request.ts";
