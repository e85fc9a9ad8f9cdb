/**
 * The messages of the fast detector. They travel as memberlist's "user" messages, which MetalLB speakers ignore
 * (ML-27d). Each has magic bytes, a type, and then the fields of its type, big endian. Names are UTF-8 after one byte
 * of length.
 */

import { shortSecretBytes } from "./short-heartbeats.ts";

export type DetectorMessage =
  /** The sender is alive. A speaker sends this to its watchers at every interval. */
  | {
      readonly kind: "heartbeat";
      readonly name: string;
      readonly seq: number;
      /** A checksum of the members that the sender counts as alive. */
      readonly membersChecksum: number;
      /** A checksum of the claims that the sender knows, at the end of the message; absent: it knows none. */
      readonly claimsChecksum?: number;
      /** The receiver need not watch the sender any more. */
      readonly isLast: boolean;
      /** The sender counts the receiver as dead. After a network failure this is the first packet between the two. */
      readonly isReconnect: boolean;
      /** The sender has heard nobody for a while; absent: it has. */
      readonly isDeaf?: true;
      /** From which the sender computes its short heartbeats, after the name; absent: it sends none. */
      readonly secret?: Uint8Array;
    }
  /** The sender misses the receiver's heartbeats, so they are not to be short. */
  | { readonly kind: "missed"; readonly name: string }
  /** Can the receiver reach the member `about`? */
  | {
      readonly kind: "request";
      readonly name: string;
      readonly id: number;
      readonly about: string;
    }
  | {
      readonly kind: "answer";
      readonly name: string;
      readonly id: number;
      readonly about: string;
      readonly isReachable: boolean;
    }
  /** The sender counts the receiver as dead, with this incarnation. The receiver refutes that. */
  | { readonly kind: "counted-dead"; readonly name: string; readonly incarnation: number }
  /**
   * The node `about` is not to keep its addresses without its speaker: it is silent, or says so itself. To that speaker
   * when it is back: its addresses had moved.
   */
  | { readonly kind: "node-gone"; readonly name: string; readonly about: string }
  | NodeMessage;

/** Messages about the node of a dead speaker. */
export type NodeMessage =
  /** The node itself does not answer the sender either. */
  | { readonly kind: "node-silent"; readonly name: string; readonly about: string }
  /** The sender has marked the node's pods as not ready. */
  | { readonly kind: "node-marked"; readonly name: string; readonly about: string };

const magic = [0x6d, 0x74, 0x73, 0x01]; // "mts" and the version
/** The index is the type on the wire. */
const types = [
  "heartbeat",
  "request",
  "answer",
  "counted-dead",
  "node-silent",
  "node-marked",
  "node-gone",
  "missed",
] as const;
const lastFlag = 1;
const reconnectFlag = 2;
const claimsFlag = 4;
const deafFlag = 8;
const secretFlag = 16;
const encoder = new TextEncoder();
const decoder = new TextDecoder();
const headBytes = magic.length + 6;
const checksumBytes = 4;

export function encodeDetectorMessage(message: DetectorMessage): Uint8Array {
  const names = [message.name, ...("about" in message ? [message.about] : [])];
  const texts = names.map((name) => encoder.encode(name).subarray(0, 255));
  const head = headBytes + (message.kind === "heartbeat" ? checksumBytes : 0);
  const secret = (message.kind === "heartbeat" && message.secret) || [];
  const end = head + texts.reduce((sum, { length }) => sum + 1 + length, secret.length);
  const claims = message.kind === "heartbeat" ? message.claimsChecksum : undefined;
  const bytes = new Uint8Array(end + (claims === undefined ? 0 : checksumBytes));
  const view = new DataView(bytes.buffer);
  bytes.set(magic);
  bytes[4] = types.indexOf(message.kind);
  bytes[5] = flagsOf(message);
  view.setUint32(6, numberOf(message));
  if (message.kind === "heartbeat") view.setUint32(headBytes, message.membersChecksum);
  if (claims !== undefined) view.setUint32(end, claims);
  let at = head;
  for (const text of texts) {
    bytes[at] = text.length;
    bytes.set(text, at + 1);
    at += 1 + text.length;
  }
  bytes.set(secret, at);
  return bytes;
}

/** Undefined for user messages of other programs, for later versions, and for messages that are cut short. */
export function decodeDetectorMessage(bytes: Uint8Array): DetectorMessage | undefined {
  if (!hasHead(bytes)) return undefined;
  const kind = types[bytes[4]!];
  const flags = bytes[5]!;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const number = view.getUint32(6);
  const head = headBytes + (kind === "heartbeat" ? checksumBytes : 0);
  const [name, about] = namesOf(bytes.subarray(head));
  if (kind === undefined || !name) return undefined;
  if (kind === "heartbeat") return heartbeatOf(bytes, name);
  if (kind === "counted-dead") return { kind, name, incarnation: number };
  if (kind === "missed") return { kind, name };
  if (!about) return undefined;
  if (kind !== "request" && kind !== "answer") return { kind, name, about };
  const request = { name, id: number, about };
  return kind === "request" ? { kind, ...request } : { kind, ...request, isReachable: flags === 1 };
}

function hasHead(bytes: Uint8Array): boolean {
  return bytes.length >= headBytes && magic.every((byte, index) => bytes[index] === byte);
}

function heartbeatOf(bytes: Uint8Array, name: string): DetectorMessage {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const flags = bytes[5]!;
  const hasClaims = (flags & claimsFlag) !== 0 && bytes.length >= headBytes + 2 * checksumBytes;
  const secretAt = headBytes + checksumBytes + 1 + bytes[headBytes + checksumBytes]!;
  const secret = new Uint8Array(bytes.subarray(secretAt, secretAt + shortSecretBytes));
  return {
    kind: "heartbeat",
    name,
    seq: view.getUint32(6),
    membersChecksum: view.getUint32(headBytes),
    ...(hasClaims && { claimsChecksum: view.getUint32(bytes.length - checksumBytes) }),
    isLast: (flags & lastFlag) !== 0,
    isReconnect: (flags & reconnectFlag) !== 0,
    ...((flags & deafFlag) !== 0 && { isDeaf: true }),
    ...((flags & secretFlag) !== 0 && secret.length === shortSecretBytes && { secret }),
  };
}

function flagsOf(message: DetectorMessage): number {
  if (message.kind === "answer") return message.isReachable ? 1 : 0;
  if (message.kind !== "heartbeat") return 0;
  const claims = message.claimsChecksum === undefined ? 0 : claimsFlag;
  const role = (message.isLast ? lastFlag : 0) | (message.isReconnect ? reconnectFlag : 0);
  return role | claims | (message.isDeaf ? deafFlag : 0) | (message.secret ? secretFlag : 0);
}

function numberOf(message: DetectorMessage): number {
  switch (message.kind) {
    case "heartbeat":
      return message.seq;
    case "counted-dead":
      return message.incarnation;
    case "node-silent":
    case "node-marked":
    case "node-gone":
    case "missed":
      return 0;
    default:
      return message.id;
  }
}

function namesOf(bytes: Uint8Array): string[] {
  const names: string[] = [];
  for (let at = 0; at < bytes.length && names.length < 2;) {
    const end = at + 1 + bytes[at]!;
    if (end > bytes.length) return names;
    names.push(decoder.decode(bytes.subarray(at + 1, end)));
    at = end;
  }
  return names;
}
