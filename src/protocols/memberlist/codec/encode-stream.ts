/** Encodes one message for a stream: compression, encrypted frame and label, from the inside out. */
import { concatBytes } from "../../../base/index.ts";
import { compress } from "./compression.ts";
import { encodeStreamMessage } from "./encode-message.ts";
import type { PacketEncoding } from "./encode-packet.ts";
import { encrypt, encryptionOverhead } from "./encryption.ts";
import { addLabel, noLabel } from "./label.ts";
import type { Message } from "./messages.ts";
import { frameHeader } from "./stream-frame.ts";

export interface StreamEncoding extends Omit<PacketEncoding, "withChecksum"> {
  /** This is the answer on a stream that the other side opened, so it has no label header (ML-62). */
  readonly isAnswer?: boolean;
}

/** All bytes that one side writes. The message is compressed even if that makes it larger (ML-11). */
export function encodeStream(message: Message, options: StreamEncoding): Uint8Array {
  const { label = noLabel, nonce } = options;
  let bytes = encodeStreamMessage(message);
  if (options.compresses) bytes = compress(bytes);
  const key = options.keys[0];
  if (key !== undefined) {
    const header = frameHeader(bytes.length + encryptionOverhead);
    const additionalData = concatBytes([header, label]);
    bytes = concatBytes([header, encrypt(bytes, { key, nonce, additionalData })]);
  }
  return options.isAnswer === true ? bytes : addLabel(bytes, label);
}
