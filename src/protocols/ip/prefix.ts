/** CIDR prefixes: a block of 2^n addresses that starts at a multiple of its own size. */
import {
  addressBits,
  formatAddress,
  parseAddress,
  type Family,
  type IpAddress,
} from "./address.ts";

export interface Prefix {
  readonly family: Family;
  /** The lowest address; all host bits are zero. */
  readonly first: bigint;
  /** Prefix length: 0..32 or 0..128. */
  readonly bits: number;
}

/** Reads `address/length`, and sets the host bits to zero (IPAM-1). An address alone is not a prefix. */
export function parsePrefix(text: string): Prefix | undefined {
  const slash = text.indexOf("/");
  if (slash < 0) return undefined;
  const addressText = text.slice(0, slash);
  const bitsText = text.slice(slash + 1);
  const address = parseAddress(addressText);
  if (address === undefined || !/^0*\d{1,3}$/.test(bitsText)) return undefined;
  // The length of an IPv4-mapped address is counted in the 128 bits of its spelling.
  const isMapped = address.family === 4 && addressText.includes(":");
  const bits = Number(bitsText) - (isMapped ? 96 : 0);
  if (bits < 0 || bits > addressBits(address.family)) return undefined;
  return prefixAround(address, bits);
}

/** The prefix of the given length that contains the address. */
export function prefixAround(address: IpAddress, bits: number): Prefix {
  const { family, value } = address;
  if (bits === addressBits(family)) return { family, first: value, bits };
  const hostBits = BigInt(addressBits(family) - bits);
  return { family, first: (value >> hostBits) << hostBits, bits };
}

export function formatPrefix(prefix: Prefix): string {
  return `${formatAddress({ family: prefix.family, value: prefix.first })}/${prefix.bits}`;
}

/** The number of addresses in the prefix. */
export function prefixSize(prefix: Prefix): bigint {
  return 1n << BigInt(addressBits(prefix.family) - prefix.bits);
}

/** The highest address of the prefix. */
export function prefixLast(prefix: Prefix): bigint {
  return prefix.first + prefixSize(prefix) - 1n;
}

export function prefixContains(prefix: Prefix, address: IpAddress): boolean {
  return (
    prefix.family === address.family &&
    prefix.first <= address.value &&
    address.value <= prefixLast(prefix)
  );
}

export function prefixesOverlap(a: Prefix, b: Prefix): boolean {
  return a.family === b.family && a.first <= prefixLast(b) && b.first <= prefixLast(a);
}

/** Orders by family, then by first address, then the wider prefix first. Can be passed to `sort`. */
export function comparePrefixes(a: Prefix, b: Prefix): number {
  if (a.family !== b.family) return a.family - b.family;
  if (a.first !== b.first) return a.first < b.first ? -1 : 1;
  return a.bits - b.bits;
}
