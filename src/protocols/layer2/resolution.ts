/** What the responders for ARP and NDP have in common: the received frame, its interface, and the result. */
import type { IpAddress, MacAddress } from "../ip/index.ts";
import type { AddressCounters } from "./announced-addresses.ts";
import { ethernetFields, hasMac } from "./ethernet-frame.ts";

/** A frame as a packet socket delivers it. */
export interface ReceivedFrame {
  readonly bytes: Uint8Array;
  /** `sll_pkttype` of packet(7). */
  readonly packetType: number;
}

/** The interface that received the frame. The answer contains its MAC address (L2-100). */
export interface ReceivingInterface {
  readonly name: string;
  readonly mac: MacAddress;
  /**
   * Answers for another node contain its MAC address instead (L2-231). The frame still comes from this interface, so
   * switches go on sending that node's frames to its port.
   */
  readonly macFor?: (target: IpAddress) => MacAddress;
}

/** A valid ARP request or neighbour solicitation. */
export interface Request {
  readonly target: IpAddress;
  readonly senderIp: IpAddress;
  /** The MAC address that the answer is sent to. */
  readonly senderMac: MacAddress;
}

/** Reasons of both protocols. MetalLB does not have the last two, and answers such frames by mistake. */
export type CommonDropReason =
  | "error"
  | "ethernet-destination"
  | "not-announced"
  | "interface-not-matched"
  | "own-frame"
  | "other-vlan";

export interface Reply {
  readonly kind: "reply";
  readonly frame: Uint8Array;
  /** For the log. It may read the received frame, so it must be called while that is valid. */
  readonly request: () => Request;
  readonly counters: AddressCounters;
}

export interface Drop<Reason extends string> {
  readonly kind: "drop";
  readonly reason: Reason;
  /** The address in the request, if it is announced but not on this interface. */
  readonly target?: IpAddress;
}

/**
 * `sll_pkttype`: for another host. The kernel also reports this for a frame with the tag of a VLAN that has no device.
 */
const PACKET_OTHERHOST = 3;
/** `sll_pkttype`: sent by this host itself. */
const PACKET_OUTGOING = 4;

/** Whether this node sent the frame, even if it came back through a loop or a bridge with hairpin mode (L2-201). */
export function isOwn({ bytes, packetType }: ReceivedFrame, mac: MacAddress): boolean {
  return packetType === PACKET_OUTGOING || hasMac(bytes, ethernetFields.source, mac);
}

/**
 * The kernel removes the tag of a VLAN, but marks the frame as one for another host, even if it was a broadcast
 * (L2-202). Priority tags with ID 0 belong to no VLAN, and such frames are answered.
 */
export function isOfAnotherVlan(
  received: ReceivedFrame,
  frame: { readonly vlanId?: number | undefined },
): boolean {
  return received.packetType === PACKET_OTHERHOST || (frame.vlanId ?? 0) !== 0;
}
