/** Ethernet II frames: a header of 14 bytes, and up to two VLAN tags, which are skipped. */
import { readUint16 } from "../../base/index.ts";
import { formatMac, type MacAddress } from "../ip/index.ts";

export const ethertypeArp = 0x0806;
export const ethertypeIpv6 = 0x86dd;
export const broadcastMac: MacAddress = "ff:ff:ff:ff:ff:ff";
/** The smallest frame on the wire, without the checksum. */
const minimumFrameBytes = 60;
export const ethernetHeaderBytes = 14;
const tagBytes = 4;
const tagEthertypes: ReadonlySet<number> = new Set([0x8100, 0x88a8]);

/** The offsets of the MAC addresses. */
export const ethernetFields = { destination: 0, source: 6 } as const;

export interface EthernetHeader {
  readonly etherType: number;
  /** The first VLAN ID other than 0 in the tags. 0: the frame has only priority tags. Undefined: it has no tag. */
  readonly vlanId: number | undefined;
  readonly payloadOffset: number;
}

export interface EthernetFrame {
  readonly destination: MacAddress;
  readonly source: MacAddress;
  readonly etherType: number;
  /** As in the header. Absent: the frame has no tag. */
  readonly vlanId?: number;
  readonly payload: Uint8Array;
}

/** Undefined if the frame is shorter than its header (L2-90, L2-91). */
export function decodeEthernetHeader(bytes: Uint8Array): EthernetHeader | undefined {
  if (bytes.length < ethernetHeaderBytes) return undefined;
  let offset = ethernetHeaderBytes;
  let etherType = readUint16(bytes, offset - 2);
  let vlanId: number | undefined;
  for (let tags = 0; tags < 2 && tagEthertypes.has(etherType); tags++) {
    if (bytes.length < offset + tagBytes) return undefined;
    vlanId ||= readUint16(bytes, offset) & 0xfff;
    etherType = readUint16(bytes, offset + 2);
    offset += tagBytes;
  }
  return { etherType, vlanId, payloadOffset: offset };
}

export function decodeEthernetFrame(bytes: Uint8Array): EthernetFrame | undefined {
  const header = decodeEthernetHeader(bytes);
  if (header === undefined) return undefined;
  const { etherType, vlanId, payloadOffset } = header;
  return {
    destination: formatMac(bytes, ethernetFields.destination),
    source: formatMac(bytes, ethernetFields.source),
    etherType,
    ...(vlanId !== undefined && { vlanId }),
    payload: bytes.subarray(payloadOffset),
  };
}

/** The frame has no VLAN tag, and is padded with zeros to 60 bytes (L2-99). */
export function encodeEthernetFrame(frame: Omit<EthernetFrame, "vlanId">): Uint8Array {
  const bytes = new Uint8Array(
    Math.max(minimumFrameBytes, ethernetHeaderBytes + frame.payload.length),
  );
  writeMac(bytes, ethernetFields.destination, frame.destination);
  writeMac(bytes, ethernetFields.source, frame.source);
  bytes[12] = frame.etherType >> 8;
  bytes[13] = frame.etherType & 0xff;
  bytes.set(frame.payload, ethernetHeaderBytes);
  return bytes;
}

/** Writes a valid MAC address. It avoids the general parser, because every answer needs it. */
export function writeMac(bytes: Uint8Array, offset: number, mac: MacAddress): void {
  for (let index = 0; index < 6; index++) bytes[offset + index] = byteOf(mac, index);
}

/** Whether this valid MAC address is at the offset. Addresses of one network mostly differ in their last bytes. */
export function hasMac(bytes: Uint8Array, offset: number, mac: MacAddress): boolean {
  for (let index = 5; index >= 0; index--) {
    if (bytes[offset + index] !== byteOf(mac, index)) return false;
  }
  return true;
}

/** The low bits of a digit's code are its value, and those of a letter's, in both cases, its value minus 9. */
function byteOf(mac: MacAddress, index: number): number {
  const high = mac.charCodeAt(index * 3);
  const low = mac.charCodeAt(index * 3 + 1);
  return ((high & 0xf) + (high >> 6) * 9) * 16 + (low & 0xf) + (low >> 6) * 9;
}
