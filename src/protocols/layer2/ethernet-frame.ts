/** Ethernet II frames: a header of 14 bytes, and up to two VLAN tags, which are skipped. */
import { readUint16 } from "../../base/index.ts";
import { formatMac, type MacAddress } from "../ip/index.ts";

export const ethertypeArp = 0x0806;
export const ethertypeIpv6 = 0x86dd;
export const broadcastMac: MacAddress = "ff:ff:ff:ff:ff:ff";
/** The smallest frame on the wire, without the checksum. */
const minimumFrameBytes = 60;
const headerBytes = 14;
const tagBytes = 4;
const tagEthertypes: ReadonlySet<number> = new Set([0x8100, 0x88a8]);

export interface EthernetFrame {
  readonly destination: MacAddress;
  readonly source: MacAddress;
  readonly etherType: number;
  /** The first VLAN ID other than 0 in the tags. 0: the frame has only priority tags. Absent: it has no tag. */
  readonly vlanId?: number;
  readonly payload: Uint8Array;
}

/** Undefined if the frame is shorter than its header (L2-90, L2-91). */
export function decodeEthernetFrame(bytes: Uint8Array): EthernetFrame | undefined {
  if (bytes.length < headerBytes) return undefined;
  let offset = headerBytes;
  let etherType = readUint16(bytes, offset - 2);
  let vlanId: number | undefined;
  for (let tags = 0; tags < 2 && tagEthertypes.has(etherType); tags++) {
    if (bytes.length < offset + tagBytes) return undefined;
    vlanId ||= readUint16(bytes, offset) & 0xfff;
    etherType = readUint16(bytes, offset + 2);
    offset += tagBytes;
  }
  return {
    destination: formatMac(bytes.subarray(0, 6)),
    source: formatMac(bytes.subarray(6, 12)),
    etherType,
    ...(vlanId !== undefined && { vlanId }),
    payload: bytes.subarray(offset),
  };
}

/** The frame has no VLAN tag, and is padded with zeros to 60 bytes (L2-99). */
export function encodeEthernetFrame(frame: Omit<EthernetFrame, "vlanId">): Uint8Array {
  const bytes = new Uint8Array(Math.max(minimumFrameBytes, headerBytes + frame.payload.length));
  writeMac(bytes, 0, frame.destination);
  writeMac(bytes, 6, frame.source);
  bytes[12] = frame.etherType >> 8;
  bytes[13] = frame.etherType & 0xff;
  bytes.set(frame.payload, headerBytes);
  return bytes;
}

/** Writes a valid MAC address. It avoids the general parser, because every answer needs it four times. */
export function writeMac(bytes: Uint8Array, offset: number, mac: MacAddress): void {
  for (let index = 0; index < 6; index++) {
    const high = nibble(mac.charCodeAt(index * 3));
    bytes[offset + index] = (high << 4) | nibble(mac.charCodeAt(index * 3 + 1));
  }
}

/** The value of a hexadecimal digit. The low bits of a letter's code, in both cases, are its value minus 9. */
function nibble(code: number): number {
  return (code & 0xf) + (code >> 6) * 9;
}
