/**
 * IPv6 packets that carry ICMPv6 (RFC 8200, RFC 4443): header, addresses and checksum. Extension headers are not read.
 */
import type { IpAddress } from "../ip/index.ts";

export const icmpv6 = 58;
/**
 * A neighbour sends with this hop limit. A packet from another network has less, as each router subtracts one (RFC 4861
 * section 3.1).
 */
export const hopLimitOnLink = 255;
/** Type, code and checksum. */
export const icmpv6HeaderBytes = 4;
export const ipv6HeaderBytes = 40;
const version = 6;
const low64Bits = 0xffff_ffff_ffff_ffffn;

export interface Ipv6Header {
  readonly nextHeader: number;
  readonly hopLimit: number;
  readonly source: IpAddress;
  readonly destination: IpAddress;
}

export interface Ipv6Packet extends Ipv6Header {
  readonly payload: Uint8Array;
}

/** Undefined if the packet is cut short or not IPv6. Bytes after it are padding, and ignored. */
export function decodeIpv6Packet(bytes: Uint8Array): Ipv6Packet | undefined {
  if (bytes.length < ipv6HeaderBytes) return undefined;
  const view = viewOf(bytes);
  const end = ipv6HeaderBytes + view.getUint16(4);
  if (view.getUint8(0) >> 4 !== version || bytes.length < end) return undefined;
  return {
    nextHeader: view.getUint8(6),
    hopLimit: view.getUint8(7),
    source: readIpv6Address(view, 8),
    destination: readIpv6Address(view, 24),
    payload: bytes.subarray(ipv6HeaderBytes, end),
  };
}

/**
 * Puts an ICMPv6 message into a packet, and fills in its checksum in the bytes 2 and 3 (L2-123). The flow label is 0.
 */
export function encodeIcmpv6Packet(
  source: IpAddress,
  destination: IpAddress,
  message: Uint8Array,
  hopLimit = hopLimitOnLink,
): Uint8Array {
  const bytes = new Uint8Array(ipv6HeaderBytes + message.length);
  bytes.set(message, ipv6HeaderBytes);
  completeIcmpv6Packet(viewOf(bytes), source, destination, hopLimit);
  return bytes;
}

/** Adds header and checksum to a message that was written into the packet after the room for the header. */
export function completeIcmpv6Packet(
  packet: DataView,
  source: IpAddress,
  destination: IpAddress,
  hopLimit = hopLimitOnLink,
): void {
  packet.setUint8(0, version << 4);
  packet.setUint16(4, packet.byteLength - ipv6HeaderBytes);
  packet.setUint8(6, icmpv6);
  packet.setUint8(7, hopLimit);
  writeIpv6Address(packet, 8, source);
  writeIpv6Address(packet, 24, destination);
  packet.setUint16(ipv6HeaderBytes + 2, 0);
  packet.setUint16(ipv6HeaderBytes + 2, checksumOf(packet));
}

/**
 * The ones' complement of the sum over pseudo header and message (RFC 4443 section 2.3). If the checksum field is 0,
 * this is the value for it. If the field has the right value, this is 0.
 */
export function icmpv6Checksum(packet: Uint8Array): number {
  return checksumOf(viewOf(packet));
}

function checksumOf(view: DataView): number {
  const length = view.getUint16(4);
  const end = ipv6HeaderBytes + length;
  let sum = length + icmpv6;
  // The addresses are directly before the message, so one loop reads both.
  for (let at = 8; at + 1 < end; at += 2) sum += view.getUint16(at);
  if (length % 2 === 1) sum += view.getUint8(end - 1) << 8;
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}

/** Whether the first byte is 255 (RFC 4291 section 2.7). */
export function isMulticast(ip: IpAddress): boolean {
  return ip.value >> 120n === 0xffn;
}

export function readIpv6Address(view: DataView, offset: number): IpAddress {
  const value = (view.getBigUint64(offset) << 64n) | view.getBigUint64(offset + 8);
  return { family: 6, value };
}

export function writeIpv6Address(view: DataView, offset: number, { value }: IpAddress): void {
  view.setBigUint64(offset, value >> 64n);
  view.setBigUint64(offset + 8, value & low64Bits);
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
