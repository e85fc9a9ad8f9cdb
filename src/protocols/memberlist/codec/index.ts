/** The wire protocol of hashicorp/memberlist as pure functions that encode and decode messages (ML-1..ML-62). */
export type {
  SuspectOrDead,
  Alive,
  IndirectPing,
  Message,
  PacketMessage,
  Ping,
  PushPull,
  PushPullNode,
  StreamMessage,
} from "./messages.ts";
export { encodeMessage } from "./encode-message.ts";
export { decodeMessage } from "./decode-message.ts";
export { encodePacket } from "./encode-packet.ts";
export { decodePacket } from "./decode-packet.ts";
export { encodeStream } from "./encode-stream.ts";
export { StreamReader } from "./stream-reader.ts";
export type { ProblemReason } from "./problem.ts";
export { gossipKeys } from "./key.ts";
export { Keyring, type SecretKeys } from "./keyring.ts";
export { gossipRoom, piggybackRoom, type RoomSettings } from "./message-room.ts";
