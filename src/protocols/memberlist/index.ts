/** Gossip between speakers: the protocol of hashicorp/memberlist as a state machine without side effects. */
export { Gossip, type GossipOptions } from "./gossip.ts";
export type {
  GossipCommand,
  GossipEvent,
  MemberChange,
  SuspicionExtension,
} from "./gossip-messages.ts";
export { isUsable, type Member, type MemberState, type SocketAddress } from "./member.ts";
export { socketAddressOf } from "./packet-sender.ts";
export { pick } from "./probe-order.ts";
export { lanTimings, broadcastMs, type Timings, wanTimings } from "./timings.ts";
export {
  type SuspectOrDead,
  type PacketMessage,
  type StreamMessage,
  decodePacket,
  encodeMessage,
  encodePacket,
  encodeStream,
  gossipKeys,
  Keyring,
  type SecretKeys,
  type ProblemReason,
  StreamReader,
} from "./codec/index.ts";
