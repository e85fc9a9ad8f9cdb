/** The NDP responder: returns the advertisement for a received frame, or the reason why there is none. */
import type { IpAddress, MacAddress } from "../ip/index.ts";
import type { AnnouncedAddresses } from "./announced-addresses.ts";
import { decodeEthernetFrame, encodeEthernetFrame, ethertypeIpv6 } from "./ethernet-frame.ts";
import { isMulticast } from "./ipv6-packet.ts";
import { isGroupMac } from "./multicast-address.ts";
import {
  decodeNeighborSolicitation,
  encodeNeighborAdvertisement,
  type NeighborSolicitation,
  type NotASolicitation,
} from "./ndp-packet.ts";
import {
  type ReceivingInterface,
  type CommonDropReason,
  type Drop,
  isOfAnotherVlan,
  isOwn,
  type Request,
  type ReceivedFrame,
  type Reply,
} from "./resolution.ts";

export type NdpDropReason = CommonDropReason | NotASolicitation | "no-source-lla";

export type NdpOutcome = Reply | Drop<NdpDropReason>;

/** An interface that can send advertisements, from its first link-local address (L2-110). */
export interface AdvertisingInterface extends ReceivingInterface {
  readonly linkLocal: IpAddress;
}

/**
 * Answers one frame (L2-112). First come the checks that MetalLB leaves to the kernel, and then those of L2-113..L2-117
 * in their order. A valid solicitation is counted here, and the caller counts the answer once it is sent.
 */
export function answerNdp(
  received: ReceivedFrame,
  on: AdvertisingInterface,
  addresses: AnnouncedAddresses,
): NdpOutcome {
  const frame = decodeEthernetFrame(received.bytes);
  if (frame === undefined) return drop("error");
  if (frame.etherType !== ethertypeIpv6) return drop("not-ndp");
  if (isOwn(received, on.mac)) return drop("own-frame");
  const solicitation = decodeNeighborSolicitation(frame.payload);
  if (typeof solicitation === "string") return drop(solicitation);
  if (solicitation.source.value === on.linkLocal.value) return drop("own-frame");
  if (frame.destination !== on.mac && !isGroupMac(frame.destination)) {
    return drop("ethernet-destination");
  }
  if (isOfAnotherVlan(received, frame)) return drop("other-vlan");
  const senderMac = whereToAnswer(solicitation, frame.source);
  if (senderMac === undefined) return drop("no-source-lla");
  const { target, source: senderIp } = solicitation;
  const address = addresses.lookup(target, on.name);
  if (!address.found) return { kind: "drop", reason: address.reason, target };
  const { counters } = address;
  counters.requestsReceived++;
  const request = { target, senderIp, senderMac };
  return {
    kind: "reply",
    frame: solicitedAdvertisement(request, on),
    request: () => request,
    counters,
  };
}

/**
 * The answer goes to the MAC address in the option, so the kernel does not have to look up the client first (L2-122).
 * Without the option a multicast solicitation is dropped (L2-115), including that of duplicate address detection
 * (L2-118). A unicast solicitation may lack the option (RFC 4861 section 7.2.2): the client knows this node, and only
 * checks that it is still there. MetalLB never receives these (L2-120). An answer to the source of the frame saves the
 * client a multicast solicitation.
 */
function whereToAnswer(
  { source, destination, sourceMac }: NeighborSolicitation,
  sentFrom: MacAddress,
): MacAddress | undefined {
  const isProbeForConflict = source.value === 0n;
  if (sourceMac !== undefined || isProbeForConflict || isMulticast(destination)) return sourceMac;
  return sentFrom;
}

/** The flag S is set, and O is clear (L2-121). */
function solicitedAdvertisement(
  { target, senderIp, senderMac }: Request,
  { mac, macFor, linkLocal }: AdvertisingInterface,
): Uint8Array {
  return encodeEthernetFrame({
    destination: senderMac,
    source: mac,
    etherType: ethertypeIpv6,
    payload: encodeNeighborAdvertisement({
      source: linkLocal,
      destination: senderIp,
      target,
      targetMac: macFor?.(target) ?? mac,
      isSolicited: true,
      isOverriding: false,
    }),
  });
}

function drop(reason: NdpDropReason): NdpOutcome {
  return { kind: "drop", reason };
}
