/** The client's side of DHCP for IPv4: messages as frames. */
export {
  type ClientMessage,
  type DhcpRequest,
  decodeServerFrame,
  encodeClientFrame,
  type MalformedReply,
  type ServerReply,
} from "./messages.ts";
