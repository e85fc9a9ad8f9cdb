/** Builds the attributes of netlink messages, as netfilter reads them (netlink(7)). */

const nestedFlag = 0x8000;
const encoder = new TextEncoder();

/** Joins the parts, and fills each up to a multiple of four bytes. Messages and keys with several fields both need that. */
export function joinAligned(...parts: readonly Uint8Array[]): Uint8Array {
  const aligned = ({ length }: Uint8Array): number => (length + 3) & ~3;
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + aligned(part), 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += aligned(part);
  }
  return bytes;
}

export function attribute(type: number, value: Uint8Array): Uint8Array {
  return joinAligned(machineNumber(type * 0x1_0000 + 4 + value.length), value);
}

export function nested(type: number, ...inner: readonly Uint8Array[]): Uint8Array {
  return attribute(type | nestedFlag, joinAligned(...inner));
}

export function longAttribute(type: number, value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
  return attribute(type, bytes);
}

export function textAttribute(type: number, text: string): Uint8Array {
  return attribute(type, encoder.encode(`${text}\0`));
}

/** Unlike the rest of netlink, netfilter has the numbers of its attributes in network byte order. */
export function numberAttribute(type: number, value: number): Uint8Array {
  return attribute(type, machineNumber(value).reverse());
}

/** Bytes for a register or a set, which nftables wraps in NFTA_DATA_VALUE. */
export function valueAttribute(type: number, value: Uint8Array): Uint8Array {
  return nested(type, attribute(1, value));
}

/** 32 bits in the byte order of the machine, which is little-endian. */
export function machineNumber(value: number): Uint8Array {
  return Uint8Array.of(value, value >>> 8, value >>> 16, value >>> 24);
}
