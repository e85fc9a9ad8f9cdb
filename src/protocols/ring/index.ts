/**
 * The ring of speakers: which members are alive, by memberlist's gossip and by heartbeats among metallb-ts speakers.
 */
export { minSilenceLimitMs } from "./detector/heartbeat-record.ts";
export type { ClaimChanges } from "./claim-gossip.ts";
export type { ClaimedAddressUse } from "./claims.ts";
export { type DetectorNews, heartbeatTimer } from "./detector/detector.ts";
export type { AbsenceNews, AbsenceTimes } from "./absences.ts";
export type { AskedMember } from "./node-requests.ts";
export {
  decodeSpeakerMeta,
  encodeSpeakerMeta,
  maxGossipedMacs,
  waitField,
} from "./speaker-meta.ts";
export { defaultHeartbeatMs, heartbeatMsFor, minFailoverMs } from "./detector/failover-times.ts";
export {
  shortField,
  type ShortHeartbeat,
  shortMagic,
  shortSecretBytes,
  shortWords,
} from "./detector/short-heartbeats.ts";
export type { RingCommand, RingEvent } from "./ring-messages.ts";
export { Ring } from "./ring.ts";
export { hashOf, isAmongFew, watchersOf, watchesBefore } from "./watchers.ts";
export type { NodeAnswer } from "./detector/detector-tools.ts";
