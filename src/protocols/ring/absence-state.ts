/**
 * Absent speakers in the state that is sent with the table of members. A speaker that starts learns of them in this way,
 * and leaves their addresses alone. They come before the claims: magic bytes, four bytes of length, and JSON.
 */

import { tryParseJson } from "../../base/index.ts";
import type { AskedMember } from "./node-requests.ts";

export interface SharedAbsence {
  readonly member: AskedMember;
  /** How much longer its node keeps its addresses. */
  readonly leftMs: number;
}

const magic = [0x6d, 0x74, 0x61, 0x01]; // "mta" and the version
const headBytes = magic.length + 4;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Without absent speakers the state is `rest` alone, which every release can read. */
export function withAbsences(absences: readonly SharedAbsence[], rest: Uint8Array): Uint8Array {
  if (absences.length === 0) return rest;
  const rows = absences.map(({ member: { name, address, port, meta }, leftMs }) => {
    return [name, address, port, decoder.decode(meta), Math.round(leftMs)];
  });
  const text = encoder.encode(JSON.stringify(rows));
  const bytes = new Uint8Array(headBytes + text.length + rest.length);
  bytes.set(magic);
  new DataView(bytes.buffer).setUint32(magic.length, text.length);
  bytes.set(text, headBytes);
  bytes.set(rest, headBytes + text.length);
  return bytes;
}

/** Never throws. Rows that cannot be read are left out. */
export function splitAbsences(bytes: Uint8Array): {
  readonly absences: readonly SharedAbsence[];
  readonly rest: Uint8Array;
} {
  if (bytes.length < headBytes || magic.some((byte, at) => bytes[at] !== byte)) {
    return { absences: [], rest: bytes };
  }
  const end = headBytes + new DataView(bytes.buffer, bytes.byteOffset).getUint32(magic.length);
  const absences = rowsOf(bytes.subarray(headBytes, end)).flatMap(absenceOf);
  return { absences, rest: bytes.subarray(end) };
}

function rowsOf(bytes: Uint8Array): readonly unknown[] {
  const rows = tryParseJson(decoder.decode(bytes));
  return Array.isArray(rows) ? rows : [];
}

function absenceOf(row: unknown): SharedAbsence[] {
  const [name, address, port, meta, leftMs] = Array.isArray(row) ? (row as unknown[]) : [];
  if (typeof name !== "string" || typeof address !== "string" || typeof meta !== "string")
    return [];
  if (typeof port !== "number" || typeof leftMs !== "number") return [];
  if (!Number.isInteger(port) || port < 1 || port > 65_535) return [];
  return [{ member: { name, address, port, meta: encoder.encode(meta) }, leftMs }];
}
