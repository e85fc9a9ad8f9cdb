/** The checksum of IPv4 headers, ICMP and TCP (RFC 1071). */

/**
 * If the checksum field in the bytes is 0, the result is the value for it. If the field is right, the result is 0.
 * `more`: the sum of the fields of a pseudo header that are not among the bytes.
 */
export function internetChecksum(bytes: Uint8Array, more = 0): number {
  let sum = more;
  for (let at = 0; at < bytes.length; at += 2) sum += (bytes[at]! << 8) | (bytes[at + 1] ?? 0);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}
