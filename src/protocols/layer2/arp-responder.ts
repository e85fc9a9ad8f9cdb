/** The ARP responder: returns the reply to a received frame, or the reason why there is none. */
import type { AnnouncedAddresses } from "./announced-addresses.ts";
import {
  ARP_REPLY,
  type ArpPacket,
  ARP_REQUEST,
  decodeArpPacket,
  encodeArpPacket,
} from "./arp-packet.ts";
import {
  BROADCAST_MAC,
  decodeEthernetFrame,
  encodeEthernetFrame,
  ETHERTYPE_ARP,
} from "./ethernet-frame.ts";
import {
  type ReceivingInterface,
  type CommonDropReason,
  type Drop,
  isOfAnotherVlan,
  isOwn,
  type ReceivedFrame,
  type Reply,
} from "./resolution.ts";

/** MetalLB has no `not-arp`, because its socket never receives such frames. */
export type ArpDropReason = CommonDropReason | "not-arp" | "not-a-request";

export type ArpOutcome = Reply | Drop<ArpDropReason>;

/**
 * Answers one frame. The order of the checks is that of L2-90..L2-95 (L2-96). A valid request is counted here, and the
 * caller counts the response once it is sent (L2-101).
 */
export function answerArp(
  received: ReceivedFrame,
  on: ReceivingInterface,
  addresses: AnnouncedAddresses,
): ArpOutcome {
  const frame = decodeEthernetFrame(received.bytes);
  if (frame === undefined) return drop("error");
  if (frame.etherType !== ETHERTYPE_ARP) return drop("not-arp");
  if (isOwn(received, frame, on.mac)) return drop("own-frame");
  const request = decodeArpPacket(frame.payload);
  if (request === undefined) return drop("error");
  if (request.operation !== ARP_REQUEST) return drop("not-a-request");
  if (frame.destination !== BROADCAST_MAC && frame.destination !== on.mac) {
    return drop("ethernet-destination");
  }
  if (isOfAnotherVlan(received, frame)) return drop("other-vlan");
  const { targetIp: target, senderIp, senderMac } = request;
  const address = addresses.lookup(target, on.name);
  if (!address.found) return { kind: "drop", reason: address.reason, target };
  const { counters } = address;
  counters.requestsReceived++;
  const question = { target, senderIp, senderMac };
  return { kind: "reply", frame: arpReply(request, on), question, counters };
}

/** The reply goes to the sender that the request names, even if the frame came from another address (L2-98). */
function arpReply(request: ArpPacket, { mac, macFor }: ReceivingInterface): Uint8Array {
  return encodeEthernetFrame({
    destination: request.senderMac,
    source: mac,
    etherType: ETHERTYPE_ARP,
    payload: encodeArpPacket({
      operation: ARP_REPLY,
      senderMac: macFor?.(request.targetIp) ?? mac,
      senderIp: request.targetIp,
      targetMac: request.senderMac,
      targetIp: request.senderIp,
    }),
  });
}

function drop(reason: ArpDropReason): ArpOutcome {
  return { kind: "drop", reason };
}
