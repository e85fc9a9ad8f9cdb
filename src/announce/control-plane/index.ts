/** The address of the control plane: which node owns it without an API server, and what is wrong with a node. */
export type { ElectionCommand, ElectionEvent } from "./election-messages.ts";
export { type PodTimes, podTimes } from "./failover-times.ts";
export type { MoveOutcome } from "./handover.ts";
export { KeyChange } from "./key-change.ts";
export { type AddressCommand, type AddressWrite, NodeAddress, termAt } from "./node-address.ts";
export { OwnerElection } from "./owner-election.ts";
export { foreignAddress, macsOf, type Placement, placeAddresses } from "./placement.ts";
export { electionProblems, shownMembers } from "./pod-problems.ts";
export { formatReport, canServe, type PodMember, reportField } from "./pod-report.ts";
export { type PodBeacon, PodSearch, searchMs } from "./pod-search.ts";
export {
  isRefusal,
  type ServerAnswer,
  type ShownCertificate,
  type ServerCheck,
} from "./server-health.ts";
export {
  boundElsewhere,
  connectionsTo,
  parseTcpSockets,
  EtcdConnections,
  type TcpSocket,
} from "./tcp-sockets.ts";
