/** Decodes a received datagram, layer by layer from the outside in. */
import { verifyChecksum } from "./checksum.ts";
import { decodeCompound } from "./compound.ts";
import { decompress } from "./compression.ts";
import { decodeMessage } from "./decode-message.ts";
import { decrypt, type Opening } from "./encryption.ts";
import { labelLength, noLabel } from "./label.ts";
import { maxPacketBytes, maxPacketNesting, maxPacketParts } from "./limits.ts";
import { type PacketMessage, messageType } from "./messages.ts";
import type { DecodeProblem } from "./problem.ts";

export interface PacketDecoding extends Opening {
  readonly label?: Uint8Array;
  /** False accepts a packet that no key decrypts as plain text (ML-43). */
  readonly verifiesIncoming: boolean;
}

export interface DecodedPacket {
  /** In the order of the packet. */
  readonly messages: readonly PacketMessage[];
  readonly problems: readonly DecodeProblem[];
}

/** All messages that can be read, and the reasons why others cannot (ML-25). Never throws, whatever a peer sends. */
export function decodePacket(bytes: Uint8Array, options: PacketDecoding): DecodedPacket {
  const unpacking: Unpacking = {
    messages: [],
    problems: [],
    room: maxPacketBytes,
    isFull: false,
  };
  const content = removeLayers(bytes, options);
  if (content instanceof Uint8Array) unpack(unpacking, content, 0);
  else unpacking.problems.push(content);
  return { messages: unpacking.messages, problems: unpacking.problems };
}

/** Label, encryption and checksum, each at most once and in this order. */
function removeLayers(bytes: Uint8Array, options: PacketDecoding): Uint8Array | DecodeProblem {
  const { label = noLabel, keys } = options;
  const header = labelLength(bytes, label);
  if (header === undefined && bytes.length > 0) {
    return { reason: "bad-label", detail: "the label header is cut short" };
  }
  if (typeof header === "object") return header;
  const labelled = header === undefined ? bytes : bytes.subarray(header);
  if (keys.length === 0) return verifyChecksum(labelled);
  const opened = decrypt(labelled, options, label);
  if (opened !== undefined) return verifyChecksum(opened);
  if (!options.verifiesIncoming) return verifyChecksum(labelled);
  return { reason: "decrypt-failed", detail: "no key opens the packet" };
}

interface Unpacking {
  readonly messages: PacketMessage[];
  readonly problems: DecodeProblem[];
  /** The bytes that compressed contents may still have. */
  room: number;
  /** maxPacketParts is reached, and the rest is ignored. */
  isFull: boolean;
}

/** A message, a compound or compressed contents, which may contain each other (ML-29). */
function unpack(unpacking: Unpacking, bytes: Uint8Array, nesting: number): void {
  if (nesting > maxPacketNesting) {
    const detail = `more than ${maxPacketNesting} compounds and compressions in each other`;
    unpacking.problems.push({ reason: "nested-too-deep", detail });
  } else if (bytes[0] === messageType.compound) {
    unpackParts(unpacking, bytes, nesting);
  } else if (bytes[0] === messageType.compress) {
    const content = decompress(bytes.subarray(1), unpacking.room);
    if (!(content instanceof Uint8Array)) return void unpacking.problems.push(content);
    unpacking.room -= content.length;
    unpack(unpacking, content, nesting + 1);
  } else {
    const decoded = decodeMessage(bytes);
    if (decoded.ok) unpacking.messages.push(decoded.message);
    else unpacking.problems.push(decoded.problem);
  }
}

function unpackParts(unpacking: Unpacking, bytes: Uint8Array, nesting: number): void {
  const { parts, problem } = decodeCompound(bytes);
  for (const part of parts) {
    if (unpacking.isFull) return;
    if (unpacking.messages.length + unpacking.problems.length >= maxPacketParts) {
      unpacking.isFull = true;
      const detail = `more than ${maxPacketParts} messages in one packet`;
      unpacking.problems.push({ reason: "too-large", detail });
      return;
    }
    unpack(unpacking, part, nesting + 1);
  }
  if (problem !== undefined) unpacking.problems.push(problem);
}
