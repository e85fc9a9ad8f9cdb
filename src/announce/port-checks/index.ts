/** Port checks: whether a client reaches a pod at each TCP port of an announced address, and where it ends if not. */
export {
  CheckConnection,
  type ConnectionOutcome,
  type ConnectionStep,
} from "./check-connection.ts";
export { type KubeProxyEvent, KubeProxyWatch, pathsByNodes } from "./kube-proxy-watch.ts";
export { type NetworkPolicy, restrictingPolicy } from "./network-policies.ts";
export { type DueCheck, maxOpenChecks, PortCheck, type PortNews } from "./port-check.ts";
export {
  diagnosePort,
  mayBePolicy,
  type PortResult,
  reachedCondition,
  restrictedBy,
  severityOrder,
  statusOfPort,
  withUnreadPolicies,
} from "./port-result.ts";
export {
  addressWithPort,
  decodeTraceMessage,
  encodeTraceMessage,
  type FailedCheck,
  type PortTrace,
  type TraceMessage,
  traceMs,
  traceWith,
} from "./port-trace.ts";
export { type AnnouncedPort, announcedPorts, type ClientPath } from "./service-ports.ts";
