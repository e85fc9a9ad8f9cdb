/** One address for the API servers: which there are, which of them are ready, and the EndpointSlice that says so. */
export { afterRound, type RoundResults, type ServerHealth } from "./readiness.ts";
export {
  type ApiServer,
  apiServerService,
  apiServersIn,
  isSameSlice,
  sliceNameOf,
  sliceOf,
  writerAmong,
  writePermissionFix,
} from "./server-slice.ts";
export { opinionField, opinionOf, type ServerVerdict, serverVerdictOf } from "./verdict.ts";
