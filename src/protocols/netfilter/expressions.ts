/**
 * The steps of an nftables rule, with the numbers of linux/netfilter/nf_tables.h. A step loads into registers of 32 bits,
 * compares them, or acts. A comparison or lookup that fails ends the rule. Most steps here use the first register.
 */
import { addressBytes, type Family, type IpAddress, type Prefix, prefixLast } from "../ip/index.ts";
import {
  attribute,
  longAttribute,
  machineNumber,
  nested,
  numberAttribute,
  textAttribute,
  valueAttribute,
} from "./attributes.ts";

export type NftStep = Uint8Array;
export type NftRule = readonly NftStep[];

/** The number of a register by its position. Values of more than 32 bits go on in the following ones. */
const register = (position: number): number =>
  position % 4 === 0 ? position / 4 + 1 : 8 + position;
const verdictRegister = 0;
const first = register(0);

function step(name: string, ...attributes: readonly Uint8Array[]): NftStep {
  return nested(1, textAttribute(1, name), nested(2, ...attributes));
}

/** NFPROTO_IPV4, NFPROTO_IPV6 and NFPROTO_ARP */
export const netfilterFamilies = { 4: 2, 6: 10, arp: 3 } as const;
export const addressLengths = { 4: 4, 6: 16 } as const;
/** Bits of a tracked connection's status. */
export const confirmedStatus = 8;
export const dnatStatus = 0x20;

/** A field of the link header (0), the network header (1) or the transport header (2). */
export type PacketField = readonly [header: 0 | 1 | 2, offset: number, length: number];

export const packetFields = {
  source: (family: Family): PacketField => (family === 4 ? [1, 12, 4] : [1, 8, 16]),
  destination: (family: Family): PacketField => (family === 4 ? [1, 16, 4] : [1, 24, 16]),
  ttl: (family: Family): PacketField => [1, family === 4 ? 8 : 7, 1],
  sourceMac: [0, 6, 6],
  sourcePort: [2, 0, 2],
  destinationPort: [2, 2, 2],
  tcpSequence: [2, 4, 4],
  tcpAcknowledgement: [2, 8, 4],
  tcpFlags: [2, 13, 1],
} as const;

function placeOf([header, offset, length]: PacketField): Uint8Array[] {
  return [numberAttribute(2, header), numberAttribute(3, offset), numberAttribute(4, length)];
}

const metaKeys = {
  mark: 3,
  interfaceName: 6,
  outputName: 7,
  interfaceType: 8,
  protocol: 16,
} as const;
const conntrackKeys = { state: 0, direction: 1, status: 2, mark: 3 } as const;
const operators = { "==": 0, "!=": 1, "<": 2 } as const;

const verdictCodes = { drop: 0, accept: 1, jump: -3, goTo: -4, return: -5 } as const;
const interfaceNameBytes = 16;

/** A verdict as the data of a step or of a map's element. */
export function verdictData(name: keyof typeof verdictCodes, chain?: string): Uint8Array {
  const target = chain === undefined ? [] : [textAttribute(2, chain)];
  return nested(2, nested(2, numberAttribute(1, verdictCodes[name]), ...target));
}

function verdict(name: keyof typeof verdictCodes, chain?: string): NftStep {
  return step("immediate", numberAttribute(1, verdictRegister), verdictData(name, chain));
}

/** A step whose attributes are numbers, with the types 1, 2 and so on. */
function numbersStep(name: string, ...values: readonly number[]): NftStep {
  return step(name, ...values.map((value, index) => numberAttribute(index + 1, value)));
}

function originalStep(key: number, at: number): NftStep {
  const direction = attribute(3, Uint8Array.of(0));
  return step("ct", numberAttribute(1, register(at)), numberAttribute(2, key), direction);
}

function lookupStep(set: string, ...more: readonly Uint8Array[]): NftStep {
  return step("lookup", textAttribute(1, set), numberAttribute(2, first), ...more);
}

function changeStep(set: string, operation: number): NftStep {
  const change = [numberAttribute(3, operation), numberAttribute(4, first)];
  return step("dynset", textAttribute(1, set), ...change);
}

function padded(interfaceName: string): Uint8Array {
  const bytes = new Uint8Array(interfaceNameBytes);
  new TextEncoder().encodeInto(interfaceName, bytes);
  return bytes;
}

export const portBytes = (number: number): Uint8Array => Uint8Array.of(number >> 8, number);

/** `at` is the position of a register. */
export const nft = {
  value: (bytes: Uint8Array, at = 0): NftStep =>
    step("immediate", numberAttribute(1, register(at)), valueAttribute(2, bytes)),
  field: (field: PacketField, at = 0): NftStep =>
    step("payload", numberAttribute(1, register(at)), ...placeOf(field)),
  /** It updates no checksum. */
  setField: (field: PacketField, at = 0): NftStep =>
    step("payload", numberAttribute(5, register(at)), ...placeOf(field)),
  /** Also updates the checksum that stands at this offset of the same header. */
  setSummedField: (field: PacketField, checksumAt: number): NftStep =>
    step(
      "payload",
      numberAttribute(5, first),
      ...placeOf(field),
      numberAttribute(6, 1),
      numberAttribute(7, checksumAt),
    ),
  meta: (key: keyof typeof metaKeys, at = 0): NftStep =>
    step("meta", numberAttribute(1, register(at)), numberAttribute(2, metaKeys[key])),
  setMark: (at = 0): NftStep =>
    step("meta", numberAttribute(2, metaKeys.mark), numberAttribute(3, register(at))),
  conntrack: (key: keyof typeof conntrackKeys): NftStep =>
    step("ct", numberAttribute(1, first), numberAttribute(2, conntrackKeys[key])),
  /** The address to which the replies of the connection go. */
  shownAddress: (family: Family): NftStep =>
    step(
      "ct",
      numberAttribute(1, first),
      numberAttribute(2, family === 4 ? 20 : 22),
      attribute(3, Uint8Array.of(1)),
    ),
  setConntrackMark: (): NftStep =>
    step("ct", numberAttribute(2, conntrackKeys.mark), numberAttribute(4, first)),
  /** The destination of the connection as its client sends it, before any NAT. */
  originalAddress: (family: Family, at = 0): NftStep => originalStep(family === 4 ? 20 : 22, at),
  originalPort: (at: number): NftStep => originalStep(12, at),
  /** As `random`, but the same for the same bytes. It replaces them. */
  hashedNumber: (
    lowest: number,
    count: number,
    { at, bytes }: Record<"at" | "bytes", number>,
  ): NftStep => numbersStep("hash", register(at), register(at), bytes, count, 1, lowest),
  /** One of `count` numbers from `lowest` on. */
  random: (lowest: number, count: number, at: number): NftStep =>
    numbersStep("numgen", register(at), count, 1, lowest),
  /** Replaces so many bytes by their jhash below `range`, with its highest byte first, as comparisons need it. */
  hash: (bytes: number, range: number, seed: number): NftRule => [
    numbersStep("hash", first, first, bytes, range, seed),
    numbersStep("byteorder", first, first, 1, 4, 4),
  ],
  /** Keeps the bits of `mask`, and then flips those of `flipped`. */
  bits: (mask: Uint8Array, flipped: Uint8Array = new Uint8Array(mask.length), at = 0): NftStep =>
    step(
      "bitwise",
      numberAttribute(1, register(at)),
      numberAttribute(2, register(at)),
      numberAttribute(3, mask.length),
      valueAttribute(4, mask),
      valueAttribute(5, flipped),
    ),
  is: (operator: keyof typeof operators, bytes: Uint8Array): NftStep =>
    step(
      "cmp",
      numberAttribute(1, first),
      numberAttribute(2, operators[operator]),
      valueAttribute(3, bytes),
    ),
  /** Both ends count. */
  isBetween: (operator: "==" | "!=", from: Uint8Array, to: Uint8Array): NftStep =>
    step(
      "range",
      numberAttribute(1, first),
      numberAttribute(2, operators[operator]),
      valueAttribute(3, from),
      valueAttribute(4, to),
    ),
  /** Goes on unless the packet came in by this interface. */
  isNotFrom: (name: string): NftRule => [nft.meta("interfaceName"), nft.is("!=", padded(name))],
  isNotTo: (name: string): NftRule => [nft.meta("outputName"), nft.is("!=", padded(name))],
  isFrom: (name: string): NftRule => [nft.meta("interfaceName"), nft.is("==", padded(name))],
  isTo: (name: string): NftRule => [nft.meta("outputName"), nft.is("==", padded(name))],
  /** By the start of the interface's name. */
  isFromAny: (start: string): NftRule => [
    nft.meta("interfaceName"),
    nft.is("==", new TextEncoder().encode(start)),
  ],
  /** The type of its route is RTN_LOCAL. */
  isToThisHost: (): NftRule => [numbersStep("fib", first, 3, 2), nft.is("==", machineNumber(2))],
  /** No connection has the packet, so it would go to a socket that listens on all addresses. Since Linux 5.10. */
  isToListener: (): NftRule => [numbersStep("socket", 2, first), nft.is("==", Uint8Array.of(1))],
  isToPrefix: (prefix: Prefix): NftRule => nft.hasPrefix("destination", prefix),
  hasPrefix: (end: "source" | "destination", prefix: Prefix): NftRule => [
    nft.field(packetFields[end](prefix.family)),
    nft.isBetween(
      "==",
      addressBytes({ family: prefix.family, value: prefix.first }),
      addressBytes({ family: prefix.family, value: prefixLast(prefix) }),
    ),
  ],
  isToPorts: (from: number, to: number): NftRule => hasPort("destinationPort", from, to),
  isFromPorts: (from: number, to: number): NftRule => hasPort("sourcePort", from, to),
  nextHop: (family: Family): NftStep => numbersStep("rt", first, family === 4 ? 1 : 2),
  isIn: (set: string): NftStep => lookupStep(set),
  isNotIn: (set: string): NftStep => lookupStep(set, numberAttribute(5, 1)),
  /** Adds a key to a set that rules fill. The rule ends if that is full. */
  addTo: (set: string): NftStep => changeStep(set, 0),
  /** Replaces a key by its value in the map. */
  lookUp: (map: string): NftStep => lookupStep(map, numberAttribute(3, first)),
  /** Jumps to the chain that the map has for the key. */
  follow: (map: string): NftStep => lookupStep(map, numberAttribute(3, verdictRegister)),
  /** Adds the key to a set, or starts its timeout anew. The rule ends if the set is full. */
  remember: (set: string): NftStep => changeStep(set, 1),
  forget: (set: string): NftStep => changeStep(set, 2),
  /** Compares the packets that reach this step with a token bucket that holds those of one second. */
  rateIs: (side: "within" | "over", perSecond: number): NftStep =>
    step(
      "limit",
      longAttribute(1, perSecond),
      longAttribute(2, 1),
      numberAttribute(3, perSecond),
      numberAttribute(5, side === "over" ? 1 : 0),
    ),
  /** Sends a copy of the packet to the neighbour with this address. Its destination stays as it is. */
  duplicate: (): NftStep => step("dup", numberAttribute(1, first)),
  /** Changes the destination of the connection to an address and the port behind it. */
  dnat: (family: Family): NftStep =>
    step(
      "nat",
      numberAttribute(1, 1),
      numberAttribute(2, netfilterFamilies[family]),
      numberAttribute(3, first),
      numberAttribute(5, register(addressLengths[family] / 4)),
    ),
  /** Changes the source of the connection, and its port to one of this range. */
  snat: (address: IpAddress, ports: readonly number[]): NftRule => [
    nft.value(addressBytes(address)),
    ...ports.map((port, end) => nft.value(portBytes(port), 4 + 4 * end)),
    step(
      "nat",
      numberAttribute(1, 0),
      numberAttribute(2, netfilterFamilies[address.family]),
      numberAttribute(3, first),
      ...ports.map((_, end) => numberAttribute(5 + end, register(4 + 4 * end))),
    ),
  ],
  reset: (): NftStep => numbersStep("reject", 1),
  portUnreachable: (family: Family): NftStep =>
    step("reject", numberAttribute(1, 0), attribute(2, Uint8Array.of(family === 4 ? 3 : 4))),
  /** With random ports, as kube-proxy does it, so that new connections do not race for the same one. */
  masquerade: (): NftStep => step("masq", numberAttribute(1, 0x10)),
  count: (): NftStep => step("counter"),
  drop: (): NftStep => verdict("drop"),
  accept: (): NftStep => verdict("accept"),
  goTo: (chain: string): NftStep => verdict("goTo", chain),
  jump: (chain: string): NftStep => verdict("jump", chain),
  return: (): NftStep => verdict("return"),
} as const;

function hasPort(field: "sourcePort" | "destinationPort", from: number, to: number): NftRule {
  return [nft.field(packetFields[field]), nft.isBetween("==", portBytes(from), portBytes(to))];
}

/** The steps that go on only if the loaded number has one of these bits. */
export function hasAnyBit(mask: number): NftRule {
  return [nft.bits(machineNumber(mask)), nft.is("!=", machineNumber(0))];
}
