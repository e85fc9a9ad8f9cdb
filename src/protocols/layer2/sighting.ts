/** Finds out from received frames which machine uses an address, or wants to use it. */
import type { IpAddress, MacAddress } from "../ip/index.ts";
import { arpReplyOperation, arpRequestOperation, decodeArpPacket } from "./arp-packet.ts";
import {
  broadcastMac,
  decodeEthernetFrame,
  type EthernetFrame,
  ethertypeArp,
  ethertypeIpv6,
} from "./ethernet-frame.ts";
import { isMulticast } from "./ipv6-packet.ts";
import { decodeNeighborAdvertisement, decodeNeighborSolicitation } from "./ndp-packet.ts";
import {
  type ReceivingInterface,
  isOfAnotherVlan,
  isOwn,
  type ReceivedFrame,
} from "./resolution.ts";

export interface Sighting {
  readonly ip: IpAddress;
  /** The MAC address to which neighbours would send packets for the IP address. */
  readonly mac: MacAddress;
  /**
   * `answers`: a reply to one machine. `claims`: a gratuitous announcement to all (RFC 4861 section 7.2.6). `uses`: a
   * request for another address, sent from this one (RFC 5227 section 2.4). `probes`: a request whether the address
   * is free (RFC 5227 section 2.1.1, RFC 4862 section 5.4.2).
   */
  readonly kind: "answers" | "claims" | "uses" | "probes";
}

/** Undefined if the frame shows no use of an address, or was sent by this node. Never throws. */
export function sightArp(received: ReceivedFrame, on: ReceivingInterface): Sighting | undefined {
  const frame = foreignFrame(received, on, ethertypeArp);
  const packet = frame && decodeArpPacket(frame.payload);
  if (packet === undefined) return undefined;
  const { operation, senderIp, senderMac: mac, targetIp } = packet;
  const isAboutItself = senderIp.value === targetIp.value;
  if (operation === arpReplyOperation && senderIp.value !== 0n) {
    const isToAll = frame?.destination === broadcastMac || isAboutItself;
    return { ip: senderIp, mac, kind: isToAll ? "claims" : "answers" };
  }
  if (operation !== arpRequestOperation || targetIp.value === 0n) return undefined;
  if (senderIp.value === 0n) return { ip: targetIp, mac, kind: "probes" };
  return { ip: senderIp, mac, kind: isAboutItself ? "claims" : "uses" };
}

/** The same for NDP. */
export function sightNdp(received: ReceivedFrame, on: ReceivingInterface): Sighting | undefined {
  const frame = foreignFrame(received, on, ethertypeIpv6);
  if (frame === undefined) return undefined;
  const advertisement = decodeNeighborAdvertisement(frame.payload);
  if (advertisement !== undefined) {
    const { target: ip, targetMac: mac = frame.source, destination } = advertisement;
    return { ip, mac, kind: isMulticast(destination) ? "claims" : "answers" };
  }
  const solicitation = decodeNeighborSolicitation(frame.payload);
  if (typeof solicitation === "string" || solicitation.source.value !== 0n) return undefined;
  return { ip: solicitation.target, mac: frame.source, kind: "probes" };
}

function foreignFrame(
  received: ReceivedFrame,
  on: ReceivingInterface,
  etherType: number,
): EthernetFrame | undefined {
  const frame = decodeEthernetFrame(received.bytes);
  if (frame?.etherType !== etherType) return undefined;
  if (isOwn(received, on.mac) || isOfAnotherVlan(received, frame)) return undefined;
  return frame;
}
