/** Several messages in one packet: count, lengths, parts (ML-28, ML-29). */
import { messageType } from "./messages.ts";
import type { DecodeProblem } from "./problem.ts";

const headerBytes = 2;
const lengthBytes = 2;
export const maxCompoundParts = 255;
/** The length of a part has two bytes. */
export const maxPartBytes = 0xffff;

export function encodeCompound(parts: readonly Uint8Array[]): Uint8Array {
  const partsAt = headerBytes + lengthBytes * parts.length;
  const bytes = new Uint8Array(parts.reduce((size, part) => size + part.length, partsAt));
  const view = new DataView(bytes.buffer);
  bytes[0] = messageType.compound;
  bytes[1] = parts.length;
  let at = partsAt;
  for (const [index, part] of parts.entries()) {
    view.setUint16(headerBytes + lengthBytes * index, part.length);
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}

export interface Compound {
  readonly parts: readonly Uint8Array[];
  /** Set if parts are missing. */
  readonly problem?: DecodeProblem;
}

export function decodeCompound(bytes: Uint8Array): Compound {
  const count = bytes[1];
  if (count === undefined) return cut([], "a compound without its count");
  let at = headerBytes + lengthBytes * count;
  if (bytes.length < at) return cut([], `a compound without the lengths of its ${count} parts`);
  const parts: Uint8Array[] = [];
  for (let index = 0; index < count; index += 1) {
    const lengthAt = headerBytes + lengthBytes * index;
    const end = at + bytes[lengthAt]! * 256 + bytes[lengthAt + 1]!;
    if (end > bytes.length) return cut(parts, `a compound has ${index} of its ${count} parts`);
    parts.push(bytes.subarray(at, end));
    at = end;
  }
  return { parts };
}

function cut(parts: readonly Uint8Array[], detail: string): Compound {
  return { parts, problem: { reason: "truncated-compound", detail } };
}
