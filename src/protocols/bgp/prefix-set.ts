/** Prefixes as keys, and in sets, at less cost than their texts. */
import type { Prefix } from "../ip/index.ts";

export type PrefixKey = number | string;

/** That of an IPv4 address is a small integer, which takes no memory. V8 hashes only 64 bits of a bigint, so IPv6 has a text. */
export function prefixKey({ family, first, bits }: Prefix): PrefixKey {
  if (family === 6) return ((first << 8n) | BigInt(bits)).toString(32);
  const address = Number(first) | 0;
  return bits === 32 ? address : (32 - bits) * 2 ** 32 + address;
}

/** Has one number for 32 neighbouring prefixes, as Services get their addresses from few ranges. */
export class PrefixSet {
  readonly #words = new Map<PrefixKey, number>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  has(prefix: Prefix): boolean {
    const { word, bit } = placeOf(prefix);
    return ((this.#words.get(word) ?? 0) & bit) !== 0;
  }

  set(prefix: Prefix, isMember: boolean): void {
    const { word, bit } = placeOf(prefix);
    const before = this.#words.get(word) ?? 0;
    const now = isMember ? before | bit : before & ~bit;
    if (now === before) return;
    this.#size += isMember ? 1 : -1;
    if (now === 0) this.#words.delete(word);
    else this.#words.set(word, now);
  }
}

function placeOf({ family, first, bits }: Prefix): { word: PrefixKey; bit: number } {
  if (family === 4) {
    const number = bits === 0 ? 0 : Number(first) >>> (32 - bits);
    return { word: (32 - bits) * 2 ** 27 + (number >>> 5), bit: 1 << (number & 31) };
  }
  const number = first >> BigInt(128 - bits);
  return { word: prefixKey({ family, first: number >> 5n, bits }), bit: 1 << Number(number & 31n) };
}
