/** The wire protocol of hashicorp/memberlist as pure functions that encode and decode messages (ML-1..ML-62). */
export type {
  SuspectOrDead,
  Ack,
  Alive,
  ErrorAnswer,
  IndirectPing,
  Message,
  Nack,
  PacketMessage,
  Ping,
  PushPull,
  PushPullNode,
  StreamMessage,
  UserMessage,
  UserStream,
} from "./messages.ts";
export { encodeMessage, encodeStreamMessage } from "./encode-message.ts";
export { decodeMessage, type DecodedMessage } from "./decode-message.ts";
export { encodePacket, type PacketEncoding } from "./encode-packet.ts";
export { decodePacket, type DecodedPacket, type PacketDecoding } from "./decode-packet.ts";
export { encodeStream, type StreamEncoding } from "./encode-stream.ts";
export { type StreamDecoding, type StreamRead, StreamReader } from "./stream-reader.ts";
export type { DecodeProblem, ProblemReason } from "./problem.ts";
export { gossipKey, gossipKeys } from "./key.ts";
export { Keyring, type SecretKeys } from "./keyring.ts";
export { gossipRoom, messageCost, piggybackRoom, type RoomSettings } from "./message-room.ts";
