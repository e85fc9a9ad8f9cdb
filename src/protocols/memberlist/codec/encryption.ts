/** AES-GCM of packets and stream frames (ML-40..45): version, nonce, ciphertext, tag. */
import { type CipherGCMTypes, createCipheriv, createDecipheriv } from "node:crypto";

/** The version without padding. Version 0 pads to whole blocks (ML-41). */
const version = 1;
const nonceBytes = 12;
const tagBytes = 16;
const blockBytes = 16;
const ciphertextAt = 1 + nonceBytes;
/** The bytes that encryption adds to a packet (ML-41). */
export const encryptionOverhead = ciphertextAt + tagBytes;

export interface Sealing {
  readonly key: Uint8Array;
  readonly nonce: (length: number) => Uint8Array;
  /** Data that is authenticated together with the contents (ML-40, ML-44). */
  readonly additionalData: Uint8Array;
}

export interface Opening {
  /** All keys that may have been used. Empty: plain text only. */
  readonly keys: readonly Uint8Array[];
  /** Receives the key that decrypted the message. */
  readonly onOpened?: (key: Uint8Array) => void;
}

export function encrypt(bytes: Uint8Array, sealing: Sealing): Uint8Array {
  const { key, additionalData } = sealing;
  const nonce = sealing.nonce(nonceBytes);
  const cipher = createCipheriv(cipherOf(key), key, nonce);
  cipher.setAAD(additionalData);
  const sealed = new Uint8Array(bytes.length + encryptionOverhead);
  sealed[0] = version;
  sealed.set(nonce, 1);
  sealed.set(cipher.update(bytes), ciphertextAt);
  cipher.final();
  sealed.set(cipher.getAuthTag(), ciphertextAt + bytes.length);
  return sealed;
}

/** The contents, if one of the keys decrypts them. The first key is tried first (ML-42). */
export function decrypt(
  bytes: Uint8Array,
  { keys, onOpened }: Opening,
  additionalData: Uint8Array,
): Uint8Array | undefined {
  const isPadded = bytes[0] === 0;
  const min = encryptionOverhead + (isPadded ? blockBytes : 0);
  if (bytes.length < min || bytes[0]! > version) return undefined;
  for (const key of keys) {
    const opened = open(bytes, key, additionalData);
    if (opened === undefined) continue;
    onOpened?.(key);
    return isPadded ? withoutPadding(opened) : opened;
  }
  return undefined;
}

function open(bytes: Uint8Array, key: Uint8Array, additionalData: Uint8Array): Buffer | undefined {
  const nonce = bytes.subarray(1, ciphertextAt);
  const tagAt = bytes.length - tagBytes;
  const decipher = createDecipheriv(cipherOf(key), key, nonce, { authTagLength: tagBytes });
  decipher.setAAD(additionalData);
  decipher.setAuthTag(bytes.subarray(tagAt));
  const opened = decipher.update(bytes.subarray(ciphertextAt, tagAt));
  try {
    decipher.final();
    return opened;
  } catch {
    return undefined; // encrypted with another key
  }
}

/** PKCS#7. The length of the padding comes from the peer, and may be larger than the data (ML-42). */
function withoutPadding(bytes: Uint8Array): Uint8Array | undefined {
  const padding = bytes.at(-1) ?? 0;
  if (padding < 1 || padding > blockBytes || padding > bytes.length) return undefined;
  return bytes.subarray(0, bytes.length - padding);
}

function cipherOf(key: Uint8Array): CipherGCMTypes {
  return `aes-${(key.length * 8) as 128 | 192 | 256}-gcm`;
}
