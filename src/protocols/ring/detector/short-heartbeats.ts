/**
 * Short heartbeats, which a ring at rest sends instead of full ones (ML-200). Each has four little-endian words: magic
 * bytes, the sequence number, and a token of two. Tokens are computed ahead from a secret that the sender's full
 * heartbeats carry, so the usual interval needs no cipher.
 */
import { createCipheriv } from "node:crypto";
import type { Member, SocketAddress } from "../../memberlist/index.ts";
import { decodeSpeakerMeta } from "../speaker-meta.ts";

/** "mts" and 2. */
export const shortMagic = 0x0273746d;
export const shortWords = 4;
export const shortSecretBytes = 16;

/** A speaker with this field in its metadata reads short heartbeats. */
export const shortField = "short";

export function readsShortHeartbeats({ meta }: Member): boolean {
  return decodeSpeakerMeta(meta)?.fields.has(shortField) === true;
}

/** The sender uses the object again for its next one, while its watchers stay the same. */
export interface ShortHeartbeat {
  readonly words: Uint32Array;
  readonly to: readonly SocketAddress[];
}

const tokensAhead = 512;
const blockWords = 4;

/** The tokens of one process: the first half of the AES block of each sequence number. */
export class Tokens {
  readonly secret: Uint8Array;
  #firstSeq = 0;
  #blocks = new Uint32Array();

  constructor(secret: Uint8Array) {
    this.secret = secret;
  }

  write(words: Uint32Array, seq: number): void {
    const at = this.#indexOf(seq, seq);
    words[0] = shortMagic;
    words[1] = seq;
    words[2] = this.#blocks[at]!;
    words[3] = this.#blocks[at + 1]!;
  }

  /** Only numbers shortly after `lastSeq` are examined, so that forged ones cause no work. */
  verifies(words: Uint32Array, lastSeq: number): boolean {
    const seq = words[1]!;
    if ((seq - lastSeq) >>> 0 >= tokensAhead / 2) return false;
    const at = this.#indexOf(seq, lastSeq);
    return ((words[2]! ^ this.#blocks[at]!) | (words[3]! ^ this.#blocks[at + 1]!)) === 0;
  }

  #indexOf(seq: number, lowestSeq: number): number {
    if (((seq - this.#firstSeq) >>> 0) * blockWords >= this.#blocks.length)
      this.#compute(lowestSeq);
    return ((seq - this.#firstSeq) >>> 0) * blockWords;
  }

  #compute(firstSeq: number): void {
    const numbers = new Uint32Array(tokensAhead * blockWords);
    for (let at = 0; at < tokensAhead; at++) numbers[at * blockWords] = firstSeq + at;
    const blocks = createCipheriv("aes-128-ecb", this.secret, null).update(numbers);
    this.#firstSeq = firstSeq;
    this.#blocks = new Uint32Array(new Uint8Array(blocks).buffer);
  }
}
