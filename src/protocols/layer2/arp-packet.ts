/** ARP packets for IPv4 over Ethernet (RFC 826), 28 bytes. */
import { readUint16 } from "../../base/index.ts";
import { formatMac, type IpAddress, type MacAddress } from "../ip/index.ts";
import { writeMac } from "./ethernet-frame.ts";

export const arpRequestOperation = 1;
export const arpReplyOperation = 2;
const packetBytes = 28;
const hardwareAddressBytes = 6;
const protocolAddressBytes = 4;

export interface ArpPacket {
  readonly operation: number;
  readonly senderMac: MacAddress;
  readonly senderIp: IpAddress;
  readonly targetMac: MacAddress;
  readonly targetIp: IpAddress;
}

/** The offsets of the fields. */
export const arpFields = {
  operation: 6,
  senderMac: 8,
  senderIp: 14,
  targetMac: 18,
  targetIp: 24,
} as const;

/**
 * False if the packet at the offset is cut short, or its length fields are not those of Ethernet and IPv4 (L2-91).
 * Trailing padding is ignored (L2-207), and so are hardware and protocol type (L2-97).
 */
export function isArpPacket(bytes: Uint8Array, offset: number): boolean {
  return (
    bytes.length >= offset + packetBytes &&
    bytes[offset + 4] === hardwareAddressBytes &&
    bytes[offset + 5] === protocolAddressBytes
  );
}

export function decodeArpPacket(bytes: Uint8Array): ArpPacket | undefined {
  if (!isArpPacket(bytes, 0)) return undefined;
  return {
    operation: readUint16(bytes, arpFields.operation),
    senderMac: formatMac(bytes, arpFields.senderMac),
    senderIp: ipv4At(bytes, arpFields.senderIp),
    targetMac: formatMac(bytes, arpFields.targetMac),
    targetIp: ipv4At(bytes, arpFields.targetIp),
  };
}

/** The packet has always hardware type 1, protocol 0x0800 and the lengths 6 and 4 (L2-99). */
export function encodeArpPacket(packet: ArpPacket): Uint8Array {
  // Without a DataView. It would move the bytes of such a small array out of V8's heap, which takes longer than all the
  // rest.
  const bytes = new Uint8Array(packetBytes);
  bytes[1] = 1;
  bytes[2] = 0x08;
  bytes[4] = hardwareAddressBytes;
  bytes[5] = protocolAddressBytes;
  bytes[arpFields.operation] = packet.operation >> 8;
  bytes[arpFields.operation + 1] = packet.operation;
  writeMac(bytes, arpFields.senderMac, packet.senderMac);
  writeIpv4(bytes, arpFields.senderIp, packet.senderIp);
  writeMac(bytes, arpFields.targetMac, packet.targetMac);
  writeIpv4(bytes, arpFields.targetIp, packet.targetIp);
  return bytes;
}

export function ipv4At(bytes: Uint8Array, offset: number): IpAddress {
  const value = readUint16(bytes, offset) * 0x1_0000 + readUint16(bytes, offset + 2);
  return { family: 4, value: BigInt(value) };
}

function writeIpv4(bytes: Uint8Array, offset: number, { value }: IpAddress): void {
  const number = Number(value);
  bytes[offset] = number >>> 24;
  bytes[offset + 1] = number >>> 16;
  bytes[offset + 2] = number >>> 8;
  bytes[offset + 3] = number;
}
