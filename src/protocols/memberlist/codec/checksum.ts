/** The checksum layer of packets: a CRC-32 in front of the rest (ML-33, ML-34). */
import * as zlib from "node:zlib";
import { messageType } from "./messages.ts";
import type { DecodeProblem } from "./problem.ts";

const headerBytes = 5;

export function addChecksum(bytes: Uint8Array): Uint8Array {
  const summed = new Uint8Array(headerBytes + bytes.length);
  summed[0] = messageType.checksum;
  new DataView(summed.buffer).setUint32(1, zlib.crc32(bytes));
  summed.set(bytes, headerBytes);
  return summed;
}

/** The bytes after a valid checksum, or all bytes if there is no checksum. */
export function verifyChecksum(bytes: Uint8Array): Uint8Array | DecodeProblem {
  if (bytes[0] !== messageType.checksum || bytes.length < headerBytes) return bytes;
  const rest = bytes.subarray(headerBytes);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  if (view.getUint32(1) === zlib.crc32(rest)) return rest;
  return { reason: "bad-checksum", detail: "the packet's checksum is not that of its contents" };
}
