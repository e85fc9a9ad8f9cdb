/** The compression layer: a message that contains another one, compressed by LZW (ML-30..32). */
import { compressLzw, decompressLzw } from "./lzw.ts";
import { compressFields } from "./message-fields.ts";
import { messageType } from "./messages.ts";
import { newCursor, readFields } from "./msgpack/msgpack-reader.ts";
import { newWriter, writeByte, writeMap, written } from "./msgpack/msgpack-writer.ts";
import type { DecodeProblem } from "./problem.ts";

const lzw = 0;

export function compress(bytes: Uint8Array): Uint8Array {
  const writer = newWriter();
  writeByte(writer, messageType.compress);
  writeMap(writer, compressFields, [lzw, compressLzw(bytes)]);
  return written(writer);
}

/** The decompressed contents, up to `limit` bytes. */
export function decompress(bytes: Uint8Array, limit: number): Uint8Array | DecodeProblem {
  const cursor = newCursor(bytes, 0, bytes.length);
  const [algorithm, compressed] = readFields(cursor, compressFields);
  if (cursor.fault !== "") return bad(`compressed message: ${cursor.fault}`);
  if (algorithm !== lzw) return bad(`compression algorithm ${algorithm}`);
  const content = decompressLzw(compressed ?? new Uint8Array(0), limit);
  if (content === "corrupt") return bad("compressed data is not LZW");
  if (content === "too-large") {
    return { reason: "too-large", detail: `more than ${limit} bytes decompressed (ML-121)` };
  }
  return content.length === 0 ? bad("compressed data is empty") : content;
}

function bad(detail: string): DecodeProblem {
  return { reason: "bad-compression", detail };
}
