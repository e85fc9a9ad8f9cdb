/** Neighbour solicitations and advertisements (RFC 4861 sections 4.3 and 4.4) as IPv6 packets. */
import { formatMac, type IpAddress, type MacAddress } from "../ip/index.ts";
import { writeMac } from "./ethernet-frame.ts";
import {
  completeIcmpv6Packet,
  decodeIpv6Packet,
  hopLimitOnLink,
  icmpv6,
  icmpv6HeaderBytes,
  icmpv6Checksum,
  ipv6HeaderBytes,
  type Ipv6Packet,
  isMulticast,
  readIpv6Address,
  writeIpv6Address,
} from "./ipv6-packet.ts";

/** Router solicitation. It is the first of the four message types that a socket for NDP receives (L2-113). */
const firstType = 133;
const neighborSolicitation = 135;
const neighborAdvertisement = 136;
const targetOffset = 8;
/** The size of both messages without options. */
const messageBytes = 24;
const sourceLinkLayerAddress = 1;
const targetLinkLayerAddress = 2;
/** The length of options is counted in units of eight bytes. One with a MAC address has one unit. */
const optionUnitBytes = 8;
const solicited = 0x4000_0000;
const override = 0x2000_0000;

export interface NeighborSolicitation {
  /** `::` during duplicate address detection. */
  readonly source: IpAddress;
  readonly destination: IpAddress;
  readonly target: IpAddress;
  /** From the first option of type 1; absent if there is none. */
  readonly sourceMac?: MacAddress;
}

export interface NeighborAdvertisement {
  readonly source: IpAddress;
  readonly destination: IpAddress;
  readonly target: IpAddress;
  readonly targetMac: MacAddress;
  readonly isSolicited: boolean;
  readonly isOverriding: boolean;
}

/**
 * Why a packet is no valid solicitation. `error`: it is malformed (L2-113, RFC 4861 section 7.1.1). MetalLB does not
 * have `not-ndp`, `checksum` and `hop-limit`: there the kernel makes these checks, or they do not exist (L2-119).
 */
export type NotASolicitation = "error" | "not-ndp" | "message-type" | "checksum" | "hop-limit";

/** Never throws. Bytes after the packet are padding, and ignored. */
export function decodeNeighborSolicitation(
  bytes: Uint8Array,
): NeighborSolicitation | NotASolicitation {
  const packet = decodeMessage(bytes, neighborSolicitation);
  return typeof packet === "string" ? packet : (readSolicitation(packet) ?? "error");
}

/** A neighbour advertisement of another machine. */
export interface ReceivedAdvertisement extends Pick<
  NeighborAdvertisement,
  "destination" | "target"
> {
  /** From the first option of type 2. If it is absent, the MAC address is the source of the frame. */
  readonly targetMac?: MacAddress;
}

/** Undefined if this is no advertisement, or an invalid one (RFC 4861 section 7.1.2). Never throws. */
export function decodeNeighborAdvertisement(bytes: Uint8Array): ReceivedAdvertisement | undefined {
  const packet = decodeMessage(bytes, neighborAdvertisement);
  if (typeof packet === "string") return undefined;
  const { destination, payload } = packet;
  if (payload[1] !== 0 || payload.length < messageBytes) return undefined;
  const options = readOption(payload.subarray(messageBytes), targetLinkLayerAddress);
  const view = new DataView(payload.buffer, payload.byteOffset, messageBytes);
  const target = readIpv6Address(view, targetOffset);
  const isSolicited = (view.getUint32(4) & solicited) !== 0;
  if (options === undefined || isMulticast(target)) return undefined;
  // A multicast advertisement cannot be the answer to a solicitation.
  if (isMulticast(destination) && isSolicited) return undefined;
  return { destination, target, ...(options.mac !== undefined && { targetMac: options.mac }) };
}

/** The IPv6 packet of a message with the wanted type, or the reason why it is refused. */
function decodeMessage(bytes: Uint8Array, wanted: number): Ipv6Packet | NotASolicitation {
  const packet = decodeIpv6Packet(bytes);
  if (packet === undefined) return "error";
  // Packets with extension headers are refused too. NDP does not use them, and fragments must be ignored (RFC 6980).
  if (packet.nextHeader !== icmpv6) return "not-ndp";
  if (packet.payload.length < icmpv6HeaderBytes) return "error";
  if (icmpv6Checksum(bytes) !== 0) return "checksum";
  const type = packet.payload[0] ?? 0;
  if (type < firstType || type > neighborAdvertisement) return "not-ndp";
  if (type !== wanted) return "message-type";
  return packet.hopLimit === hopLimitOnLink ? packet : "hop-limit";
}

/** Undefined if the message is invalid by RFC 4861 section 7.1.1. */
function readSolicitation(packet: Ipv6Packet): NeighborSolicitation | undefined {
  const { source, destination, payload } = packet;
  const isWhole = payload[1] === 0 && payload.length >= messageBytes;
  if (!isWhole || isMulticast(source)) return undefined;
  const option = readOption(payload.subarray(messageBytes), sourceLinkLayerAddress);
  // A client without an IP address must not send a link-layer address.
  if (option === undefined || (option.mac && source.value === 0n)) return undefined;
  const view = new DataView(payload.buffer, payload.byteOffset, messageBytes);
  const target = readIpv6Address(view, targetOffset);
  return { source, destination, target, ...(option.mac && { sourceMac: option.mac }) };
}

/** The MAC address in the first option of this type, if there is one. Undefined if the options are malformed. */
function readOption(options: Uint8Array, wanted: number): { mac?: MacAddress } | undefined {
  const found: { mac?: MacAddress } = {};
  for (let offset = 0, bytes = 0; offset < options.length; offset += bytes) {
    const type = options[offset];
    bytes = (options[offset + 1] ?? 0) * optionUnitBytes;
    if (bytes === 0 || offset + bytes > options.length) return undefined;
    if (type !== sourceLinkLayerAddress && type !== targetLinkLayerAddress) continue;
    if (bytes !== optionUnitBytes) return undefined;
    if (type !== wanted) continue;
    found.mac ??= formatMac(options.subarray(offset + 2, offset + optionUnitBytes));
  }
  return found;
}

/** A packet of 72 bytes with the option, or 64 without it. */
export function encodeNeighborSolicitation(solicitation: NeighborSolicitation): Uint8Array {
  const { source, destination, target, sourceMac } = solicitation;
  const option =
    sourceMac === undefined ? undefined : { type: sourceLinkLayerAddress, mac: sourceMac };
  return encodeMessage(neighborSolicitation, 0, { source, destination, target, option });
}

/** A packet of 72 bytes. The flag R is 0, and one option has the MAC address (L2-121, L2-136). */
export function encodeNeighborAdvertisement(advertisement: NeighborAdvertisement): Uint8Array {
  const { source, destination, target, targetMac, isSolicited, isOverriding } = advertisement;
  const flags = (isSolicited ? solicited : 0) | (isOverriding ? override : 0);
  const option = { type: targetLinkLayerAddress, mac: targetMac };
  return encodeMessage(neighborAdvertisement, flags, { source, destination, target, option });
}

interface MessageParts {
  readonly source: IpAddress;
  readonly destination: IpAddress;
  readonly target: IpAddress;
  readonly option: { readonly type: number; readonly mac: MacAddress } | undefined;
}

/**
 * Both messages have the same parts: a type, the code 0, a word of flags, the target, and options. They are written
 * directly into the packet. A DataView on the 32 bytes of a single message would move them out of V8's heap, which
 * takes longer than all the rest.
 */
function encodeMessage(type: number, flags: number, parts: MessageParts): Uint8Array {
  const { source, destination, target, option } = parts;
  const optionAt = ipv6HeaderBytes + messageBytes;
  const bytes = new Uint8Array(optionAt + (option ? optionUnitBytes : 0));
  const view = new DataView(bytes.buffer);
  bytes[ipv6HeaderBytes] = type;
  view.setUint32(ipv6HeaderBytes + 4, flags);
  writeIpv6Address(view, ipv6HeaderBytes + targetOffset, target);
  if (option) {
    bytes[optionAt] = option.type;
    bytes[optionAt + 1] = 1;
    writeMac(bytes, optionAt + 2, option.mac);
  }
  completeIcmpv6Packet(view, source, destination);
  return bytes;
}
