/**
 * The steps of an nftables rule, with the numbers of linux/netfilter/nf_tables.h. A step loads into registers of 32 bits,
 * compares them, or acts. A comparison or lookup that fails ends the rule. Most steps here use the first register.
 */
import type { Family } from "../ip/index.ts";
import {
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
const [verdictRegister, first] = [0, register(0)];

function step(name: string, ...attributes: readonly Uint8Array[]): NftStep {
  return nested(1, textAttribute(1, name), nested(2, ...attributes));
}

/** NFPROTO_IPV4 and NFPROTO_IPV6 */
export const netfilterFamilies = { 4: 2, 6: 10 } as const;
export const addressLengths = { 4: 4, 6: 16 } as const;

/** A field of the network header (1) or of the transport header (2). */
export type PacketField = readonly [header: 1 | 2, offset: number, length: number];

export const packetFields = {
  source: (family: Family): PacketField => (family === 4 ? [1, 12, 4] : [1, 8, 16]),
  destination: (family: Family): PacketField => (family === 4 ? [1, 16, 4] : [1, 24, 16]),
  ttl: (family: Family): PacketField => [1, family === 4 ? 8 : 7, 1],
  destinationPort: [2, 2, 2],
  tcpSequence: [2, 4, 4],
  tcpFlags: [2, 13, 1],
} as const;

function placeOf([header, offset, length]: PacketField): Uint8Array[] {
  return [numberAttribute(2, header), numberAttribute(3, offset), numberAttribute(4, length)];
}

const metaKeys = { mark: 3, protocol: 16 } as const;
const conntrackKeys = { state: 0, status: 2 } as const;
const operators = { "==": 0, "!=": 1, "<=": 3, ">=": 5 } as const;

function verdict(code: number, ...more: readonly Uint8Array[]): NftStep {
  const data = nested(2, nested(2, numberAttribute(1, code), ...more));
  return step("immediate", numberAttribute(1, verdictRegister), data);
}

/** `at` is the position of a register. */
export const nft = {
  value: (bytes: Uint8Array): NftStep =>
    step("immediate", numberAttribute(1, first), valueAttribute(2, bytes)),
  field: (field: PacketField, at = 0): NftStep =>
    step("payload", numberAttribute(1, register(at)), ...placeOf(field)),
  /** It updates no checksum. */
  setField: (field: PacketField): NftStep =>
    step("payload", numberAttribute(5, first), ...placeOf(field)),
  meta: (key: keyof typeof metaKeys, at = 0): NftStep =>
    step("meta", numberAttribute(1, register(at)), numberAttribute(2, metaKeys[key])),
  setMark: (at = 0): NftStep =>
    step("meta", numberAttribute(2, metaKeys.mark), numberAttribute(3, register(at))),
  conntrack: (key: keyof typeof conntrackKeys): NftStep =>
    step("ct", numberAttribute(1, first), numberAttribute(2, conntrackKeys[key])),
  /** One of `count` numbers from `lowest` on. */
  random: (lowest: number, count: number, at: number): NftStep =>
    step(
      "numgen",
      ...[register(at), count, 1, lowest].map((value, index) => numberAttribute(index + 1, value)),
    ),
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
  isIn: (set: string): NftStep => step("lookup", textAttribute(1, set), numberAttribute(2, first)),
  /** Replaces a key by its value in the map. */
  lookUp: (map: string): NftStep =>
    step("lookup", textAttribute(1, map), numberAttribute(2, first), numberAttribute(3, first)),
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
  /** With random ports, as kube-proxy does it, so that new connections do not race for the same one. */
  masquerade: (): NftStep => step("masq", numberAttribute(1, 0x10)),
  count: (): NftStep => step("counter"),
  drop: (): NftStep => verdict(0),
  accept: (): NftStep => verdict(1),
  goTo: (chain: string): NftStep => verdict(-4, textAttribute(2, chain)),
} as const;

/** The steps that go on only if the loaded number has one of these bits. */
export function hasAnyBit(mask: number): NftRule {
  return [nft.bits(machineNumber(mask)), nft.is("!=", machineNumber(0))];
}
