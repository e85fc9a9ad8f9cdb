/** System calls that Node does not offer: raw sockets, netlink, nftables, socket options. */
export {
  BfdListener,
  type BfdSource,
  neighborMac,
  openBfdSender,
  openEchoSocket,
} from "./bfd-socket.ts";
export { CheckSocket, reserveTcpPort } from "./check-socket.ts";
export {
  type DeadConnection,
  forgetDeadConnections,
  forgetUdpFlows,
  forgetUnanswered,
  isConntrackLoose,
  readOpenConnections,
  readTranslatedConnections,
  sampleDeadConnections,
} from "./conntrack.ts";
export { type Dial, type DialEvents, dialTcp } from "./dial-tcp.ts";
export { findRouter } from "./find-router.ts";
export { type CapturedPacket, IpSocket } from "./ip-socket.ts";
export { KeptTable } from "./kept-table.ts";
export { libc } from "./libc.ts";
export { MulticastMemberships } from "./multicast-memberships.ts";
export { checkNetfilter, netfilterProblem } from "./netfilter-socket.ts";
export { parseAttributes } from "./netlink-messages.ts";
export { askRtnetlink, routeTo, defaultRouteOf } from "./netlink.ts";
export {
  readArpIgnore,
  readForwarding,
  readIpv4Setting,
  scanNetworkInterfaces,
  watchNetworkInterfaces,
} from "./network-interfaces.ts";
export { hasNftTable, hasOriginalNftTable } from "./nft-connection.ts";
export { readNodeNetwork, readRpFilter } from "./node-network.ts";
export { OwnedDescriptor } from "./owned-descriptor.ts";
export {
  arpRequestFilter,
  arpSightingFilter,
  attachFilter,
  type SenderRange,
  neighborSightingFilter,
  neighborSolicitationFilter,
  PacketSocket,
  type FilterInstruction,
  type PacketSocketOptions,
} from "./packet-socket.ts";
export { checked } from "./readable-descriptor.ts";
export { socketAddress } from "./socket-address.ts";
export { sendFrame } from "./send-frame.ts";
export { keepHeapSmall, keepReturningMemory } from "./small-heap.ts";
