/** The ARP responder: returns the reply to a received frame, or the reason why there is none. */
import type { AnnouncedAddresses } from "./announced-addresses.ts";
import {
  arpReplyOperation,
  type ArpPacket,
  arpRequestOperation,
  decodeArpPacket,
  encodeArpPacket,
} from "./arp-packet.ts";
import {
  broadcastMac,
  decodeEthernetFrame,
  encodeEthernetFrame,
  ethertypeArp,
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
  if (frame.etherType !== ethertypeArp) return drop("not-arp");
  if (isOwn(received, frame, on.mac)) return drop("own-frame");
  const packet = decodeArpPacket(frame.payload);
  if (packet === undefined) return drop("error");
  if (packet.operation !== arpRequestOperation) return drop("not-a-request");
  if (frame.destination !== broadcastMac && frame.destination !== on.mac) {
    return drop("ethernet-destination");
  }
  if (isOfAnotherVlan(received, frame)) return drop("other-vlan");
  const { targetIp: target, senderIp, senderMac } = packet;
  const address = addresses.lookup(target, on.name);
  if (!address.found) return { kind: "drop", reason: address.reason, target };
  const { counters } = address;
  counters.requestsReceived++;
  const request = { target, senderIp, senderMac };
  return { kind: "reply", frame: arpReply(packet, on), request, counters };
}

/** The reply goes to the sender that the request names, even if the frame came from another address (L2-98). */
function arpReply(packet: ArpPacket, { mac, macFor }: ReceivingInterface): Uint8Array {
  return encodeEthernetFrame({
    destination: packet.senderMac,
    source: mac,
    etherType: ethertypeArp,
    payload: encodeArpPacket({
      operation: arpReplyOperation,
      senderMac: macFor?.(packet.targetIp) ?? mac,
      senderIp: packet.targetIp,
      targetMac: packet.senderMac,
      targetIp: packet.senderIp,
    }),
  });
}

function drop(reason: ArpDropReason): ArpOutcome {
  return { kind: "drop", reason };
}
