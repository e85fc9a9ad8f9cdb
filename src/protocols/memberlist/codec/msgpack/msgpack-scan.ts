/** Finds the end of msgpack values without reading them, for streams and unknown fields. */

/** The kinds of values by their first byte. */
const scalarKind = 0;
export const dataKind = 1;
export const arrayKind = 2;
export const mapKind = 3;
const extensionKind = 4;
const unknownKind = 5;

/**
 * For each first byte: the kind, the bytes before the contents, and how many of them are the length, or a mask of the
 * length.
 */
const kinds = new Uint8Array(256).fill(scalarKind);
const headBytes = new Uint8Array(256).fill(1);
const lengthBytes = new Uint8Array(256);
const lengthMask = new Uint8Array(256);

for (let byte = 0x80; byte < 0xc0; byte += 1) {
  kinds[byte] = byte < 0x90 ? mapKind : byte < 0xa0 ? arrayKind : dataKind;
  lengthMask[byte] = byte < 0xa0 ? 0x0f : 0x1f;
}
kinds[0xc1] = unknownKind;
const withLength: [first: number, kind: number, lengths: number[], extra: number][] = [
  [0xc4, dataKind, [1, 2, 4], 0],
  [0xc7, extensionKind, [1, 2, 4], 1],
  [0xd9, dataKind, [1, 2, 4], 0],
  [0xdc, arrayKind, [2, 4], 0],
  [0xde, mapKind, [2, 4], 0],
];
for (const [first, kind, lengths, extra] of withLength) {
  for (const [step, bytes] of lengths.entries()) {
    kinds[first + step] = kind;
    lengthBytes[first + step] = bytes;
    headBytes[first + step] = 1 + bytes + extra;
  }
}
// Numbers from 0xca and extensions of fixed size from 0xd4 have no contents after the head.
headBytes.set([5, 9, 2, 3, 5, 9, 2, 3, 5, 9], 0xca);
headBytes.set([3, 4, 6, 10, 18], 0xd4);
kinds.fill(extensionKind, 0xd4, 0xd9);

export function kindOf(first: number): number {
  return kinds[first]!;
}

/** The bytes before the contents of a string, array or map, or all bytes of another value. */
export function headLength(first: number): number {
  return headBytes[first]!;
}

/** The length in the head at `at`: bytes of a string, items of an array, or pairs of a map. */
export function contentLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  const count = lengthBytes[first]!;
  if (count === 0) return first & lengthMask[first]!;
  let length = 0;
  for (let index = 1; index <= count; index += 1) length = length * 256 + bytes[at + index]!;
  return length;
}

/** A scan that can continue when more bytes arrive: where the next value begins, and how many values are missing. */
export interface Scan {
  at: number;
  pending: number;
}

/**
 * Scans until no value is missing. It reads each byte once and does not recurse, so neither many small chunks nor deep
 * nesting are expensive. Values that would need more than `limit` bytes are refused before they arrive.
 */
export function scanValues(
  scan: Scan,
  bytes: Uint8Array,
  end: number,
  limit: number,
): "done" | "more" | "bad" | "too-large" {
  while (scan.pending > 0) {
    if (scan.at + scan.pending > limit) return "too-large";
    if (scan.at >= end) return "more";
    const first = bytes[scan.at]!;
    const kind = kinds[first]!;
    if (kind === unknownKind) return "bad";
    let next = scan.at + headBytes[first]!;
    let children = 0;
    if (next > end) return "more";
    if (kind === arrayKind) children = contentLength(bytes, scan.at);
    else if (kind === mapKind) children = contentLength(bytes, scan.at) * 2;
    else next += contentLength(bytes, scan.at);
    if (next > limit) return "too-large";
    if (next > end) return "more";
    scan.at = next;
    scan.pending += children - 1;
  }
  return "done";
}
