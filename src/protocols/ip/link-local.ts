/** Link-local addresses of IPv6. Every interface has one, and they are valid only on its link. */
import type { IpAddress } from "./address.ts";

/** fe80::/10 (RFC 4291 section 2.5.6) */
export function isLinkLocal({ family, value }: IpAddress): boolean {
  return family === 6 && value >> 118n === 0xfe80n >> 6n;
}
