/** The maps that the program shares with the speaker: their shapes, keys and values on a little-endian machine. */
import assert from "node:assert";
import { addressBytes, type IpAddress, type MacAddress, parseMac } from "../ip/index.ts";
import { kernelDropReasons, type KernelDropReason } from "./drop-reasons.ts";

/** The properties that the kernel needs to create a map. */
export interface MapShape {
  /** Shown by tools such as bpftool. At most 15 bytes. */
  readonly name: string;
  /**
   * An array has one element, with the key 0. An LRU hash that is full forgets the entry that was not used for the
   * longest time.
   */
  readonly type: "hash" | "lru" | "array";
  readonly keyBytes: number;
  readonly valueBytes: number;
}

/** Each interface has one bit in the value of an address. */
export const interfaceSlots = 64;

/** Offsets in the value of an interface. */
export const interfaceValueLayout = { mac: 0, linkLocal: 8, bit: 24 } as const;
/** Offsets in the value of an address. */
export const addressValueLayout = { interfaces: 0, answers: 8 } as const;

/** The maps by their use in the program. */
export const mapShapes = {
  /** Interface index -> MAC address, link-local address (zeros if it has none), and its bit. */
  interfaces: { name: "l2_interfaces", type: "hash", keyBytes: 4, valueBytes: 32 },
  /** IPv4 address -> the bits of its interfaces, and the number of answered requests. */
  ipv4: { name: "l2_ipv4", type: "hash", keyBytes: 4, valueBytes: 16 },
  /** The same for IPv6. A separate map keeps `::ffff:192.0.2.1` apart from `192.0.2.1`. */
  ipv6: { name: "l2_ipv6", type: "hash", keyBytes: 16, valueBytes: 16 },
  /**
   * Interface index and IPv4 address of a client -> its MAC address in the last answered request, and two zeros. Only
   * the program writes this map.
   */
  senders: { name: "l2_senders", type: "lru", keyBytes: 8, valueBytes: 8 },
  /** A counter for each of `kernelDropReasons`. */
  drops: {
    name: "l2_drops",
    type: "array",
    keyBytes: 4,
    valueBytes: kernelDropReasons.length * 8,
  },
  /** The time of the speaker's last heartbeat, in nanoseconds of CLOCK_MONOTONIC. */
  heartbeat: { name: "l2_heartbeat", type: "array", keyBytes: 4, valueBytes: 8 },
} as const satisfies Record<string, MapShape>;

export type MapUse = keyof typeof mapShapes;

/** An interface for the program. Without a link-local address it answers no solicitations (L2-110). */
export interface KernelInterface {
  readonly index: number;
  readonly mac: MacAddress;
  readonly linkLocal?: IpAddress | undefined;
}

export function interfaceKey(index: number): Uint8Array {
  const key = new Uint8Array(mapShapes.interfaces.keyBytes);
  new DataView(key.buffer).setUint32(0, index, true);
  return key;
}

/** `slot` is from 0 to 63, and belongs to this interface alone. */
export function interfaceValue(of: KernelInterface, slot: number): Uint8Array {
  const value = new Uint8Array(mapShapes.interfaces.valueBytes);
  const mac = parseMac(of.mac);
  assert(mac !== undefined, `interface ${of.index} has no MAC address: "${of.mac}"`);
  value.set(mac, interfaceValueLayout.mac);
  if (of.linkLocal?.family === 6)
    value.set(addressBytes(of.linkLocal), interfaceValueLayout.linkLocal);
  new DataView(value.buffer).setBigUint64(interfaceValueLayout.bit, 1n << BigInt(slot), true);
  return value;
}

export function addressKey(ip: IpAddress): Uint8Array {
  return addressBytes(ip);
}

/** `interfaces` has the bits of the interfaces on which the address is answered. The counter begins at 0. */
export function addressValue(interfaces: bigint): Uint8Array {
  const value = new Uint8Array(mapShapes.ipv4.valueBytes);
  new DataView(value.buffer).setBigUint64(addressValueLayout.interfaces, interfaces, true);
  return value;
}

/** The number of answered requests for the address. */
export function answersOf(value: Uint8Array): number {
  return uint64At(value, addressValueLayout.answers);
}

/** The counters by reason. */
export function dropsOf(value: Uint8Array): Record<KernelDropReason, number> {
  const counts = kernelDropReasons.map((reason, index) => [reason, uint64At(value, index * 8)]);
  return Object.fromEntries(counts) as Record<KernelDropReason, number>;
}

/** A time of CLOCK_MONOTONIC in nanoseconds. */
export function heartbeatValue(nowNs: bigint): Uint8Array {
  const value = new Uint8Array(mapShapes.heartbeat.valueBytes);
  new DataView(value.buffer).setBigUint64(0, nowNs, true);
  return value;
}

function uint64At(bytes: Uint8Array, offset: number): number {
  return Number(new DataView(bytes.buffer, bytes.byteOffset + offset).getBigUint64(0, true));
}
