/** Puts messages into datagrams, and adds the layers from the inside out. */
import { addChecksum } from "./checksum.ts";
import { encodeCompound, maxCompoundParts, maxPartBytes } from "./compound.ts";
import { compress } from "./compression.ts";
import { encrypt } from "./encryption.ts";
import { addLabel, noLabel } from "./label.ts";

export interface PacketEncoding {
  readonly label?: Uint8Array;
  /** The first key encrypts. Empty: plain text. */
  readonly keys: readonly Uint8Array[];
  readonly compresses: boolean;
  /** Whether the packet gets a checksum: only newer members understand it (ML-33). */
  readonly withChecksum: boolean;
  /** Returns fresh random bytes. They must never repeat for one key. */
  readonly nonce: (length: number) => Uint8Array;
}

/** A shorter message would not become smaller, and trying takes as long as all other steps. */
const minCompressedBytes = 48;

/**
 * One datagram for one message, and a compound for several. More than 255 messages go into several datagrams (ML-28,
 * ML-94). The caller makes sure that they fit (message-room.ts).
 */
export function encodePacket(
  messages: readonly Uint8Array[],
  options: PacketEncoding,
): Uint8Array[] {
  return groupsOf(messages).map((group) => {
    const content = group.length === 1 ? group[0]! : encodeCompound(group);
    return addLayers(content, options);
  });
}

function groupsOf(messages: readonly Uint8Array[]): Uint8Array[][] {
  const alone = messages.filter((message) => message.length > maxPartBytes);
  const together = messages.filter((message) => message.length <= maxPartBytes);
  const groups = alone.map((message) => [message]);
  for (let at = 0; at < together.length; at += maxCompoundParts) {
    groups.push(together.slice(at, at + maxCompoundParts));
  }
  return groups;
}

function addLayers(content: Uint8Array, options: PacketEncoding): Uint8Array {
  const { label = noLabel, nonce } = options;
  let bytes = content;
  if (options.compresses && bytes.length >= minCompressedBytes) {
    const compressed = compress(bytes);
    if (compressed.length < bytes.length) bytes = compressed;
  }
  if (options.withChecksum) bytes = addChecksum(bytes);
  const key = options.keys[0];
  if (key !== undefined) bytes = encrypt(bytes, { key, nonce, additionalData: label });
  return addLabel(bytes, label);
}
