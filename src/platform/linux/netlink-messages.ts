/**
 * Decodes the rtnetlink(7) messages about links, addresses and routes. Numbers have the byte order of the machine, which is
 * little-endian.
 */

import {
  addressBytes,
  addressFromBytes,
  type Family,
  type IpAddress,
  formatAddress,
  formatMac,
  formatPrefix,
  type MacAddress,
  prefixAround,
} from "../../protocols/ip/index.ts";
import type { AddressLifetime } from "../../protocols/layer2/index.ts";
import { AF_INET, AF_INET6 } from "./socket-address.ts";

export type NetlinkMessage =
  | { readonly kind: "link"; readonly link: Link }
  | { readonly kind: "link-gone"; readonly index: number }
  | {
      readonly kind: "address";
      readonly index: number;
      readonly address: string;
      /** The prefix that contains the address. */
      readonly subnet: string;
      /**
       * Duplicate address detection is still running, or has failed. The address must not be used (RFC 4862 section
       * 5.4).
       */
      readonly isTentative: boolean;
      /** Absent: the address is permanent. */
      readonly lifetime?: AddressLifetime;
    }
  | {
      readonly kind: "address-gone";
      readonly index: number;
      readonly address: string;
      readonly subnet: string;
    }
  | { readonly kind: "done" }
  /**
   * The tables changed during the dump, which any of its messages may report. The dump must be repeated after its end.
   */
  | { readonly kind: "interrupted" }
  | { readonly kind: "error"; readonly errno: number };

export interface Link {
  readonly index: number;
  readonly name: string;
  /** IFF_* of netdevice(7). */
  readonly flags: number;
  readonly mac?: MacAddress;
  readonly masterIndex?: number;
  readonly operState: string;
}

const NLMSG_ERROR = 2;
const NLMSG_DONE = 3;
const RTM_NEWLINK = 16;
const RTM_DELLINK = 17;
export const RTM_GETLINK = 18;
const RTM_NEWADDR = 20;
const RTM_DELADDR = 21;
export const RTM_GETADDR = 22;
const RTM_NEWROUTE = 24;
const RTM_GETROUTE = 26;
const routeBytes = 12;
const RTA_DST = 1;
const RTA_OIF = 4;
const RTA_GATEWAY = 5;
const NLM_F_REQUEST = 0x1;
const NLM_F_REQUEST_DUMP = 0x301;
const NLM_F_DUMP_INTR = 0x10;
const headerBytes = 16;
const linkBytes = 16;
const addressHeaderBytes = 8;
const AF_UNSPEC = 0;
const IFLA_ADDRESS = 1;
const IFLA_IFNAME = 3;
const IFLA_MASTER = 10;
const IFLA_WIRELESS = 11;
const IFLA_OPERSTATE = 16;
const IFA_ADDRESS = 1;
const IFA_LOCAL = 2;
const IFA_F_TENTATIVE = 0x40;
/** RFC 4429: the address may be used during duplicate address detection. */
const IFA_F_OPTIMISTIC = 0x04;
const IFA_F_DADFAILED = 0x08;
/** For IPv4 this bit marks a secondary address. */
const IFA_F_TEMPORARY = 0x01;
const IFA_F_DEPRECATED = 0x20;
const IFA_F_PERMANENT = 0x80;
const macBytes = 6;
/** IF_OPER_* of RFC 2863. */
const operStates = [
  "unknown",
  "notpresent",
  "down",
  "lowerlayerdown",
  "testing",
  "dormant",
  "up",
] as const;

/** The request to list all links (`RTM_GETLINK`) or all addresses (`RTM_GETADDR`). */
export function dumpRequest(type: number): Buffer {
  const request = Buffer.alloc(headerBytes + linkBytes);
  request.writeUInt32LE(request.length, 0);
  request.writeUInt16LE(type, 4);
  request.writeUInt16LE(NLM_F_REQUEST_DUMP, 6);
  return request;
}

/** The request for the route to an address, as of `ip route get`. */
export function routeRequest(to: IpAddress): Buffer {
  const address = addressBytes(to);
  const at = headerBytes + routeBytes;
  const request = Buffer.concat([Buffer.alloc(at + 4), address]);
  request.writeUInt32LE(request.length, 0);
  request.writeUInt16LE(RTM_GETROUTE, 4);
  request.writeUInt16LE(NLM_F_REQUEST, 6);
  request.set([to.family === 4 ? AF_INET : AF_INET6, address.length * 8], headerBytes);
  request.writeUInt16LE(4 + address.length, at);
  request.writeUInt16LE(RTA_DST, at + 2);
  return request;
}

export interface KernelRoute {
  readonly interfaceIndex: number;
  /** Undefined: the address is in the network of the interface. */
  readonly gateway: IpAddress | undefined;
}

/** Reads the answer to `routeRequest`; undefined: there is no route. */
export function parseRoute(answer: Buffer): KernelRoute | undefined {
  if (answer.length < headerBytes || answer.readUInt16LE(4) !== RTM_NEWROUTE) return undefined;
  const attributes = parseAttributes(answer.subarray(headerBytes + routeBytes));
  const index = attributes.get(RTA_OIF);
  const gateway = attributes.get(RTA_GATEWAY);
  return (
    index && { interfaceIndex: index.readUInt32LE(), gateway: gateway && addressFromBytes(gateway) }
  );
}

/** The messages of one datagram, each with its header. They end before one that is cut short. */
export function* netlinkMessagesIn(datagram: Buffer): Generator<Buffer> {
  let offset = 0;
  while (offset + headerBytes <= datagram.length) {
    const length = datagram.readUInt32LE(offset);
    if (length < headerBytes || offset + length > datagram.length) break;
    yield datagram.subarray(offset, offset + length);
    offset += aligned(length);
  }
}

/** The messages of one datagram that concern links and addresses, and errors. */
export function parseNetlink(datagram: Buffer): NetlinkMessage[] {
  const messages: NetlinkMessage[] = [];
  for (const bytes of netlinkMessagesIn(datagram)) {
    if ((bytes.readUInt16LE(6) & NLM_F_DUMP_INTR) !== 0) messages.push({ kind: "interrupted" });
    const message = parseMessage(bytes);
    if (message !== undefined) messages.push(message);
  }
  return messages;
}

function parseMessage(bytes: Buffer): NetlinkMessage | undefined {
  const body = bytes.subarray(headerBytes);
  switch (bytes.readUInt16LE(4)) {
    case NLMSG_DONE:
      return { kind: "done" };
    case NLMSG_ERROR:
      return body.length < 4 ? undefined : { kind: "error", errno: -body.readInt32LE(0) };
    case RTM_NEWLINK:
      return parseLink(body);
    case RTM_DELLINK:
      return isOfBridge(body) ? undefined : { kind: "link-gone", index: body.readInt32LE(4) };
    case RTM_NEWADDR:
      return parseNewAddress(body);
    case RTM_DELADDR: {
      const found = parseAddress(body);
      return found && { kind: "address-gone", ...found };
    }
    default:
      return undefined;
  }
}

/** Bridges report on their ports with messages of their own family, which contain nothing about the link itself. */
function isOfBridge(body: Buffer): boolean {
  return body.length < linkBytes || body.readUInt8(0) !== AF_UNSPEC;
}

function parseLink(body: Buffer): NetlinkMessage | undefined {
  if (isOfBridge(body)) return undefined;
  const attributes = parseAttributes(body.subarray(linkBytes));
  const name = attributes.get(IFLA_IFNAME);
  // Events of a wireless driver, such as the end of a scan, contain only the name. The link has not changed.
  if (name === undefined || attributes.has(IFLA_WIRELESS)) return undefined;
  const mac = attributes.get(IFLA_ADDRESS);
  const master = attributes.get(IFLA_MASTER);
  const operState = attributes.get(IFLA_OPERSTATE)?.at(0) ?? 0;
  const link: Link = {
    index: body.readInt32LE(4),
    name: name.toString("utf8").replace(/\0.*$/s, ""),
    flags: body.readUInt32LE(8),
    ...(mac?.length === macBytes && { mac: formatMac(mac) }),
    ...(master?.length === 4 && { masterIndex: master.readUInt32LE(0) }),
    operState: operStates[operState] ?? "unknown",
  };
  return { kind: "link", link };
}

function parseNewAddress(body: Buffer): NetlinkMessage | undefined {
  const found = parseAddress(body);
  if (found === undefined) return undefined;
  const flags = body.readUInt8(2);
  const lifetime = lifetimeOf(flags, body.readUInt8(0) === AF_INET ? 4 : 6);
  return {
    kind: "address",
    ...found,
    isTentative: isTentative(flags),
    ...(lifetime && { lifetime }),
  };
}

function parseAddress(
  body: Buffer,
): { index: number; address: string; subnet: string } | undefined {
  if (body.length < addressHeaderBytes) return undefined;
  const attributes = parseAttributes(body.subarray(addressHeaderBytes));
  // If an address has a peer, IFA_ADDRESS is the peer's address, which determines the subnet.
  const peerBytes = attributes.get(IFA_ADDRESS);
  const bytes = attributes.get(IFA_LOCAL) ?? peerBytes;
  const address = bytes && addressFromBytes(bytes);
  const peer = (peerBytes && addressFromBytes(peerBytes)) ?? address;
  const prefixBits = body.readUInt8(1);
  if (address === undefined || peer?.family !== address.family) return undefined;
  if (prefixBits > (address.family === 4 ? 32 : 128)) return undefined;
  const subnet = formatPrefix(prefixAround(peer, prefixBits));
  return { index: body.readUInt32LE(4), address: formatAddress(address), subnet };
}

/** `flags`: IFA_F_* of if_addr.h, the lower eight bits. */
export function isTentative(flags: number): boolean {
  const isChecked = (flags & IFA_F_TENTATIVE) === 0 || (flags & IFA_F_OPTIMISTIC) !== 0;
  return !isChecked || (flags & IFA_F_DADFAILED) !== 0;
}

/** `flags`: as for `isTentative`. Undefined: the address is permanent. */
export function lifetimeOf(flags: number, family: Family): AddressLifetime | undefined {
  const isPermanent = (flags & IFA_F_PERMANENT) !== 0;
  if ((flags & IFA_F_DEPRECATED) !== 0) return isPermanent ? "deprecated-permanent" : "deprecated";
  if (family === 6 && (flags & IFA_F_TEMPORARY) !== 0) return "temporary";
  return isPermanent ? undefined : "leased";
}

/** By type, in their order. */
export function parseAttributes(bytes: Buffer): Map<number, Buffer> {
  return new Map(attributesIn(bytes));
}

/** For lists, whose items have the same type. */
export function* attributesIn(bytes: Buffer): Generator<[type: number, value: Buffer]> {
  let offset = 0;
  while (offset + 4 <= bytes.length) {
    const length = bytes.readUInt16LE(offset);
    if (length < 4 || offset + length > bytes.length) break;
    // The two highest bits are flags.
    const type = bytes.readUInt16LE(offset + 2) & 0x3fff;
    yield [type, bytes.subarray(offset + 4, offset + length)];
    offset += aligned(length);
  }
}

function aligned(length: number): number {
  return (length + 3) & ~3;
}
