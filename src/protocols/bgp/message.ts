/** BGP messages as they travel in a TCP stream (RFC 4271, section 4.1). */
import { concatBytes, readUint16 } from "../../base/index.ts";
import { ByteWriter } from "./byte-writer.ts";

const messageTypes = {
  open: 1,
  update: 2,
  notification: 3,
  keepalive: 4,
  routeRefresh: 5,
} as const;

export type MessageType = keyof typeof messageTypes;

export interface BgpMessage {
  readonly type: MessageType;
  /** The bytes after the header. */
  readonly body: Uint8Array;
}

/** The content of a NOTIFICATION, which gives the reason why a connection ends (RFC 4271, section 4.5). */
export interface Notice {
  readonly code: number;
  readonly subcode: number;
  readonly data: Uint8Array;
}

export const headerBytes = 19;
export const maxMessageBytes = 4096;
const markerBytes = 16;
const noData = new Uint8Array();

export function notice(code: number, subcode: number, data: Uint8Array = noData): Notice {
  return { code, subcode, data };
}

export function encodeBgpMessage(type: MessageType, body: Uint8Array = noData): Uint8Array {
  const length = headerBytes + body.length;
  const bytes = new Uint8Array(length).fill(0xff, 0, markerBytes);
  bytes[16] = length >>> 8;
  bytes[17] = length;
  bytes[18] = messageTypes[type];
  bytes.set(body, headerBytes);
  return bytes;
}

export function encodeNotification({ code, subcode, data }: Notice): Uint8Array {
  const body = new ByteWriter().uint8(code).uint8(subcode).bytes(data).toBytes();
  return encodeBgpMessage("notification", body);
}

export function decodeNotification(body: Uint8Array): Notice {
  return { code: body[0] ?? 0, subcode: body[1] ?? 0, data: body.slice(2) };
}

const typeNames = new Map(
  Object.entries(messageTypes).map(([name, number]) => [number as number, name as MessageType]),
);
/** Fewer bytes cannot hold the fixed fields. */
const minBytes: Readonly<Record<MessageType, number>> = {
  open: 29,
  update: 23,
  notification: 21,
  keepalive: headerBytes,
  routeRefresh: 23,
};

/** Cuts the bytes of a connection into messages. Holds at most one unfinished message. */
export class MessageReader {
  #rest: Uint8Array = noData;

  /** Returns the complete messages, or the header error that ends the connection (RFC 4271, section 6.1). */
  read(bytes: Uint8Array): { readonly messages: readonly BgpMessage[]; readonly fault?: Notice } {
    const all = this.#rest.length === 0 ? bytes : concatBytes([this.#rest, bytes]);
    const messages: BgpMessage[] = [];
    let offset = 0;
    while (all.length - offset >= headerBytes) {
      const fault = headerFault(all, offset);
      if (fault !== undefined) return { messages, fault };
      const length = readUint16(all, offset + 16);
      if (all.length - offset < length) break;
      const type = typeNames.get(all[offset + 18] ?? 0) as MessageType;
      messages.push({ type, body: all.slice(offset + headerBytes, offset + length) });
      offset += length;
    }
    this.#rest = all.slice(offset);
    return { messages };
  }
}

function headerFault(bytes: Uint8Array, offset: number): Notice | undefined {
  const isMarked = bytes.subarray(offset, offset + markerBytes).every((byte) => byte === 0xff);
  if (!isMarked) return notice(1, 1);
  const type = typeNames.get(bytes[offset + 18] ?? 0);
  if (type === undefined) return notice(1, 3, bytes.slice(offset + 18, offset + 19));
  const length = readUint16(bytes, offset + 16);
  const isFit = type === "keepalive" ? length === headerBytes : length >= minBytes[type];
  if (isFit && length <= maxMessageBytes) return undefined;
  return notice(1, 2, bytes.slice(offset + 16, offset + 18));
}
