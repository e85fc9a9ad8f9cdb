/** MAC addresses: six bytes, written as lower-case text with colons. */

/** Lower-case text with colons, such as `02:42:ac:11:00:02`. */
export type MacAddress = string;

const macPattern = /^[0-9a-f]{2}(?::[0-9a-f]{2}){5}$/i;
/** A table, because the NDP responder converts several addresses for every packet. */
const hexOfByte = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/** The six bytes of a text with colons, or undefined. */
export function parseMac(text: string): Uint8Array | undefined {
  if (!macPattern.test(text)) return undefined;
  const bytes = new Uint8Array(6);
  for (let index = 0; index < 6; index++) {
    bytes[index] = Number.parseInt(text.slice(index * 3, index * 3 + 2), 16);
  }
  return bytes;
}

/** The text of the six bytes at the offset, with colons. */
export function formatMac(bytes: Uint8Array, offset = 0): MacAddress {
  let text = hexOfByte[bytes[offset] ?? 0] ?? "";
  for (let index = 1; index < 6; index++) text += `:${hexOfByte[bytes[offset + index] ?? 0]}`;
  return text;
}
