/** Port checks: whether a client reaches a pod at each TCP port of an announced address, and where it ends if not. */
export {
  CheckConnection,
  type ConnectionOutcome,
  type ConnectionStep,
} from "./check-connection.ts";
export { type DueCheck, maxOpenChecks, PortCheck, type PortNews } from "./port-check.ts";
export {
  diagnosePort,
  type PortResult,
  reachedCondition,
  severityOrder,
  statusOfPort,
} from "./port-result.ts";
export {
  decodeTraceMessage,
  encodeTraceMessage,
  type PortTrace,
  type TraceMessage,
  traceMs,
  traceWith,
} from "./port-trace.ts";
export { type AnnouncedPort, announcedPorts, type ClientPath } from "./service-ports.ts";
