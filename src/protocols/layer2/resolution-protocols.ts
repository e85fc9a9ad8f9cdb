/** The differences between a responder for ARP and one for NDP. */
import type { Family, IpAddress } from "../ip/index.ts";
import type { AnnouncedAddresses } from "./announced-addresses.ts";
import { arpReplyOperation, arpRequestOperation, encodeArpPacket } from "./arp-packet.ts";
import { answerArp, type ArpDropReason } from "./arp-responder.ts";
import {
  broadcastMac,
  encodeEthernetFrame,
  ethertypeArp,
  ethertypeIpv6,
} from "./ethernet-frame.ts";
import type { ArpInterface, NdpInterface } from "./interface-plan.ts";
import { allNodes, multicastMac } from "./multicast-address.ts";
import { encodeNeighborAdvertisement } from "./ndp-packet.ts";
import { answerNdp, type NdpDropReason } from "./ndp-responder.ts";
import type { Drop, ReceivedFrame, Reply, ReceivingInterface } from "./resolution.ts";

export interface ResolutionProtocol<On extends ArpInterface, Reason extends string = string> {
  readonly name: "ARP" | "NDP";
  /** The family of the addresses that it answers for. */
  readonly family: Family;
  readonly etherType: number;
  /** In the order of the status page. */
  readonly dropReasons: readonly Reason[];
  readonly answer: (
    received: ReceivedFrame,
    on: On,
    addresses: AnnouncedAddresses,
  ) => Reply | Drop<Reason>;
  /** The frames of gratuitous ARP, or the unsolicited advertisement, for one interface. */
  readonly gratuitousFrames: (on: On, ip: IpAddress) => Uint8Array[];
  /** Whether such a frame is counted even if the kernel refused it (L2-142). */
  readonly countsFailedTries: boolean;
}

const common = [
  "error",
  "ethernet-destination",
  "not-announced",
  "interface-not-matched",
  "own-frame",
  "other-vlan",
] as const;

export const arp: ResolutionProtocol<ArpInterface, ArpDropReason> = {
  name: "ARP",
  family: 4,
  etherType: ethertypeArp,
  dropReasons: [...common, "not-arp", "not-a-request"],
  answer: answerArp,
  gratuitousFrames: gratuitousArpFrames,
  countsFailedTries: false,
};

export const ndp: ResolutionProtocol<NdpInterface, NdpDropReason> = {
  name: "NDP",
  family: 6,
  etherType: ethertypeIpv6,
  dropReasons: [...common, "not-ndp", "message-type", "checksum", "hop-limit", "no-source-lla"],
  answer: answerNdp,
  gratuitousFrames: (on, ip) => [unsolicitedAdvertisement(on, ip)],
  countsFailedTries: true,
};

type Proxying = Pick<ReceivingInterface, "macFor">;

/** Two broadcast frames: first a request, then a reply (L2-135). */
function gratuitousArpFrames(
  { mac, macFor }: ArpInterface & Proxying,
  ip: IpAddress,
): Uint8Array[] {
  return [arpRequestOperation, arpReplyOperation].map((operation) =>
    encodeEthernetFrame({
      destination: broadcastMac,
      source: mac,
      etherType: ethertypeArp,
      payload: encodeArpPacket({
        operation,
        senderMac: macFor?.(ip) ?? mac,
        senderIp: ip,
        targetMac: broadcastMac,
        targetIp: ip,
      }),
    }),
  );
}

/**
 * Sent to all nodes. The flag S is clear. O is set, so that it replaces what they know (L2-136, RFC 4861 section
 * 7.2.6).
 */
function unsolicitedAdvertisement(
  { mac, macFor, linkLocal }: NdpInterface & Proxying,
  ip: IpAddress,
): Uint8Array {
  return encodeEthernetFrame({
    destination: multicastMac(allNodes),
    source: mac,
    etherType: ethertypeIpv6,
    payload: encodeNeighborAdvertisement({
      source: linkLocal,
      destination: allNodes,
      target: ip,
      targetMac: macFor?.(ip) ?? mac,
      isSolicited: false,
      isOverriding: true,
    }),
  });
}
