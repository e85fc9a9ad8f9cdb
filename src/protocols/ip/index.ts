/** Addresses, prefixes, ranges and MAC addresses as plain values. */
export {
  addressBits,
  addressBytes,
  addressFromBytes,
  compareAddresses,
  familyOfText,
  formatAddress,
  isLinkLocal,
  isLoopback,
  isSameAddress,
  parseAddress,
  type Family,
  type IpAddress,
} from "./address.ts";
export { internetChecksum } from "./checksum.ts";
export { formatMac, parseMac, type MacAddress } from "./mac-address.ts";
export {
  comparePrefixes,
  formatPrefix,
  parsePrefix,
  prefixAround,
  prefixContains,
  prefixesOverlap,
  prefixLast,
  prefixSize,
  type Prefix,
} from "./prefix.ts";
export { parseRange, rangeToPrefixes, type AddressRange } from "./range.ts";
export { PrefixMap } from "./prefix-map.ts";
