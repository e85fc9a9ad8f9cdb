/**
 * The ARP responder: returns the reply to a received frame, or the reason why there is none. It works on the bytes of
 * the frame, because requests are too rare for V8 to optimise it, and garbage delays later answers.
 */
import { readUint16 } from "../../base/index.ts";
import { formatMac, type IpAddress } from "../ip/index.ts";
import type { AnnouncedAddresses } from "./announced-addresses.ts";
import {
  arpFields,
  arpReplyOperation,
  arpRequestOperation,
  encodeArpPacket,
  ipv4At,
  isArpPacket,
} from "./arp-packet.ts";
import {
  broadcastMac,
  decodeEthernetHeader,
  encodeEthernetFrame,
  ethernetFields,
  ethernetHeaderBytes,
  ethertypeArp,
  hasMac,
  writeMac,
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
  const { bytes } = received;
  const header = decodeEthernetHeader(bytes);
  if (header === undefined) return drop("error");
  if (header.etherType !== ethertypeArp) return drop("not-arp");
  if (isOwn(received, on.mac)) return drop("own-frame");
  const at = header.payloadOffset;
  if (!isArpPacket(bytes, at)) return drop("error");
  const operation = readUint16(bytes, at + arpFields.operation);
  if (operation !== arpRequestOperation) return drop("not-a-request");
  const { destination } = ethernetFields;
  if (!hasMac(bytes, destination, broadcastMac) && !hasMac(bytes, destination, on.mac)) {
    return drop("ethernet-destination");
  }
  if (isOfAnotherVlan(received, header)) return drop("other-vlan");
  const target = ipv4At(bytes, at + arpFields.targetIp);
  const address = addresses.lookup(target, on.name);
  if (!address.found) return { kind: "drop", reason: address.reason, target };
  const { counters } = address;
  counters.requestsReceived++;
  const request = () => ({
    target,
    senderIp: ipv4At(bytes, at + arpFields.senderIp),
    senderMac: formatMac(bytes, at + arpFields.senderMac),
  });
  return { kind: "reply", frame: arpReply(bytes, at, on, target), request, counters };
}

const noMac = "00:00:00:00:00:00";
const noIp: IpAddress = { family: 4, value: 0n };
/** A reply whose addresses are yet to be filled in. */
const blankReply = encodeEthernetFrame({
  destination: noMac,
  source: noMac,
  etherType: ethertypeArp,
  payload: encodeArpPacket({
    operation: arpReplyOperation,
    senderMac: noMac,
    senderIp: noIp,
    targetMac: noMac,
    targetIp: noIp,
  }),
});

/** The reply goes to the sender that the request names, even if the frame came from another address (L2-98). */
function arpReply(
  request: Uint8Array,
  at: number,
  { mac, macFor }: ReceivingInterface,
  target: IpAddress,
): Uint8Array {
  const { senderMac, senderIp, targetMac, targetIp } = arpFields;
  const reply = blankReply.slice();
  const to = ethernetHeaderBytes;
  writeMac(reply, ethernetFields.source, mac);
  writeMac(reply, to + senderMac, macFor?.(target) ?? mac);
  for (let index = 0; index < 6; index++) {
    reply[ethernetFields.destination + index] = request[at + senderMac + index]!;
    reply[to + targetMac + index] = request[at + senderMac + index]!;
  }
  for (let index = 0; index < 4; index++) {
    reply[to + senderIp + index] = request[at + targetIp + index]!;
    reply[to + targetIp + index] = request[at + senderIp + index]!;
  }
  return reply;
}

function drop(reason: ArpDropReason): ArpOutcome {
  return { kind: "drop", reason };
}
