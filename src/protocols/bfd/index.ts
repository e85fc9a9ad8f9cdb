/** BFD detects the loss of a neighbour in less than a second. */
export { type BfdState, decodeControlPacket, diagnostics } from "./control-packet.ts";
export { decodeEchoFrame, echoPort, encodeEchoFrame } from "./echo-packet.ts";
export {
  type BfdCommand,
  type BfdEvent,
  BfdSession,
  type BfdSettings,
  type BfdTimer,
} from "./session.ts";
