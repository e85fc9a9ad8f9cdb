/** UPDATE messages: routes that are announced and withdrawn (RFC 4271, section 4.3; RFC 4760; RFC 8950). */
import { concatBytes, isSameList, readUint16 } from "../../base/index.ts";
import {
  addressBits,
  addressBytes,
  type Family,
  type IpAddress,
  prefixAround,
  type Prefix,
} from "../ip/index.ts";
import { ByteWriter, readUint32 } from "./byte-writer.ts";
import { familyOf } from "./capabilities.ts";
import { encodeBgpMessage, headerBytes, maxMessageBytes } from "./message.ts";
import { asTrans } from "./open-message.ts";

/** A prefix with its path attributes. */
export interface Route {
  readonly prefix: Prefix;
  readonly localPref: number;
  /** Each `A:B` as one number of 32 bits (RFC 1997). */
  readonly communities: readonly number[];
  /** Each `A:B:C` (RFC 8092). */
  readonly largeCommunities: readonly string[];
  /** How many more times the own AS number is in the path. Inside one AS the path stays empty. */
  readonly prepends?: number;
  /** MULTI_EXIT_DISC */
  readonly med?: number;
  /** It is sent as a link bandwidth of so many Mbit/s. */
  readonly weight?: number;
  /** ORIGIN is INCOMPLETE instead of IGP. */
  readonly isLastResort?: true;
}

/** A global address may come with the link-local one, which the routers of the link then use (RFC 2545). */
export interface NextHop extends IpAddress {
  readonly linkLocal?: IpAddress;
}

/** What an UPDATE depends on besides its routes. */
export interface SessionFacts {
  readonly localAsn: number;
  /** Both sides have one AS number (iBGP). */
  readonly isInternal: boolean;
  /** The route may go on to the peer's customers only (RFC 9234). */
  readonly isForCustomers?: boolean;
  /** The peer reads AS numbers of four octets. */
  readonly hasLongAsn: boolean;
  /** By family of the routes. IPv4 routes may have an IPv6 next hop (RFC 8950). */
  readonly nextHops: Readonly<Partial<Record<Family, NextHop>>>;
}

const attributes = {
  origin: 0x4001,
  asPath: 0x4002,
  nextHop: 0x4003,
  med: 0x8004,
  localPref: 0x4005,
  communities: 0xc008,
  reach: 0x800e,
  unreach: 0x800f,
  extendedCommunities: 0xc010,
  as4Path: 0xc011,
  onlyToCustomer: 0xc023,
  largeCommunities: 0xc020,
} as const;
const extendedLength = 0x1000;
const asSequence = 2;
const origins = { igp: 0, incomplete: 2 } as const;
/** Type and subtype of the transitive form, which FRR sends too. */
const linkBandwidth = 0x0004;
const bytesPerMegabit = 125_000;
const unicast = 1;
const roomInMessage = maxMessageBytes - headerBytes - 4;

/** Routes with equal attributes share messages (BGP-61). Routes without a next hop are left out. */
export function encodeRoutes(routes: readonly Route[], facts: SessionFacts): Uint8Array[] {
  const groups = new Map<string, Map<Family, Packer | undefined>>();
  let last: Route | undefined;
  let packer: Packer | undefined;
  routes.forEach((route) => {
    const { family } = route.prefix;
    // Most routes have the attributes of the one before, and comparing them is cheaper than making the key.
    if (last?.prefix.family !== family || !hasSameAttributes(last, route)) {
      const key = attributesKey(route);
      const group = groups.get(key) ?? new Map<Family, Packer | undefined>();
      packer = group.get(family) ?? packerFor(route, facts);
      groups.set(key, group.set(family, packer));
      last = route;
    }
    packer?.add(route.prefix);
  });
  const packers = [...groups.values()].flatMap((group) => [...group.values()]);
  return packers.flatMap((ofFamily) => ofFamily?.end() ?? []);
}

/** The longest header, other attributes and prefix of any session: IPv6 with two next hops, AS4_PATH and Only to Customer. */
const maxOtherBytes = 116;

/**
 * Whether the communities leave room for the prefix. The configuration sees to that (CFG-64), but an aggregate may unite those
 * of several pools. Such a route is not sent, as a part of its communities could mean something else.
 */
export function fitsMessage(route: Route): boolean {
  const { communities, largeCommunities, prepends = 0, med, weight } = route;
  // A prepend may be in AS_PATH and in AS4_PATH.
  const others = 6 * prepends + (med === undefined ? 0 : 7) + (weight === undefined ? 0 : 11);
  const bytes = 4 * communities.length + 12 * largeCommunities.length + others;
  return bytes <= maxMessageBytes - maxOtherBytes;
}

export function hasSameAttributes(a: Route, b: Route): boolean {
  return (
    a.localPref === b.localPref &&
    a.prepends === b.prepends &&
    a.med === b.med &&
    a.weight === b.weight &&
    a.isLastResort === b.isLastResort &&
    isSameList(a.communities, b.communities) &&
    isSameList(a.largeCommunities, b.largeCommunities)
  );
}

/** Routes with the same text have the same attributes. */
function attributesKey(route: Route): string {
  const { localPref, communities, largeCommunities, prepends, med, weight, isLastResort } = route;
  const lists = `${communities.join()} ${largeCommunities.join()}`;
  return `${localPref} ${lists} ${prepends} ${med} ${weight} ${isLastResort}`;
}

/** For the routes that have the family and the attributes of this one. */
function packerFor(route: Route, facts: SessionFacts): Packer | undefined {
  const { family } = route.prefix;
  const nextHop = facts.nextHops[family];
  if (nextHop === undefined) return undefined;
  const common = commonAttributes(
    route,
    facts,
    family === 4 && nextHop.family === 4 ? nextHop : undefined,
  );
  if (nextHop.family === 4) {
    return new Packer(roomInMessage - common.length, (part) => update(noBytes, common, part));
  }
  const { linkLocal } = nextHop;
  const head = new ByteWriter()
    .uint16(family === 4 ? 1 : 2)
    .uint8(unicast)
    .uint8(linkLocal === undefined ? 16 : 32)
    .bytes(addressBytes(nextHop))
    .bytes(linkLocal === undefined ? noBytes : addressBytes(linkLocal))
    .uint8(0)
    .toBytes();
  const room = roomInMessage - common.length - head.length - 4;
  return new Packer(room, (part) => {
    const reach = attribute(attributes.reach, concatBytes([head, part]));
    // It comes first, so that a router finds the prefixes even if it cannot read another attribute (RFC 7606, 5.1).
    return update(noBytes, concatBytes([reach, common]), noBytes);
  });
}

/** Encodes the attributes that all routes of one UPDATE share (BGP-60). `nextHop` is given for IPv4 sessions. */
function commonAttributes(
  route: Route,
  facts: SessionFacts,
  nextHop: IpAddress | undefined,
): Uint8Array {
  const { localPref, prepends = 0, med, isLastResort } = route;
  const { localAsn, isInternal, hasLongAsn } = facts;
  const origin = Uint8Array.of(isLastResort ? origins.incomplete : origins.igp);
  const out = new ByteWriter().bytes(attribute(attributes.origin, origin));
  const path = isInternal ? noBytes : asPath(localAsn, 1 + prepends, hasLongAsn);
  out.bytes(attribute(attributes.asPath, path));
  if (nextHop !== undefined) out.bytes(attribute(attributes.nextHop, addressBytes(nextHop)));
  if (med !== undefined) out.bytes(attribute(attributes.med, numbers([med])));
  if (isInternal) out.bytes(attribute(attributes.localPref, numbers([localPref])));
  writeOptionalTransitive(out, route, facts);
  return out.toBytes();
}

function writeOptionalTransitive(
  out: ByteWriter,
  { communities, largeCommunities, prepends = 0, weight }: Route,
  { localAsn, isInternal, hasLongAsn, isForCustomers = false }: SessionFacts,
): void {
  if (communities.length > 0) {
    out.bytes(attribute(attributes.communities, numbers(communities)));
  }
  if (weight !== undefined) {
    out.bytes(attribute(attributes.extendedCommunities, bandwidthCommunity(localAsn, weight)));
  }
  // A peer with two-octet AS numbers passes the real number on in AS4_PATH (BGP-63).
  if (!isInternal && !hasLongAsn && localAsn > 0xffff) {
    out.bytes(attribute(attributes.as4Path, asPath(localAsn, 1 + prepends, true)));
  }
  if (largeCommunities.length > 0) {
    const parts = largeCommunities.flatMap((community) => community.split(":").map(Number));
    out.bytes(attribute(attributes.largeCommunities, numbers(parts)));
  }
  if (isForCustomers) out.bytes(attribute(attributes.onlyToCustomer, numbers([localAsn])));
}

function numbers(values: readonly number[]): Uint8Array {
  const out = new ByteWriter(4 * values.length);
  for (const value of values) out.uint32(value);
  return out.toBytes();
}

function asPath(asn: number, count: number, isLong: boolean): Uint8Array {
  const out = new ByteWriter().uint8(asSequence).uint8(count);
  for (let at = 0; at < count; at++) {
    if (isLong) out.uint32(asn);
    else out.uint16(shortAsn(asn));
  }
  return out.toBytes();
}

const shortAsn = (asn: number): number => (asn > 0xffff ? asTrans : asn);

/** The bandwidth is in bytes per second, as a floating-point number of 32 bits (BGP-143). */
function bandwidthCommunity(asn: number, megabits: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(8));
  view.setUint16(0, linkBandwidth);
  view.setUint16(2, shortAsn(asn));
  view.setFloat32(4, megabits * bytesPerMegabit);
  return new Uint8Array(view.buffer);
}

function attribute(flagsAndType: number, value: Uint8Array): Uint8Array {
  const out = new ByteWriter(value.length + 4);
  if (value.length > 0xff) out.uint16(flagsAndType | extendedLength).uint16(value.length);
  else out.uint16(flagsAndType).uint8(value.length);
  return out.bytes(value).toBytes();
}

/** Packs the withdrawn prefixes into as few messages as possible (BGP-62). */
export function encodeWithdrawals(prefixes: Iterable<Prefix>): Uint8Array[] {
  const head = new Uint8Array([0, 2, unicast]);
  const ipv4 = new Packer(roomInMessage, (part) => update(part, noBytes, noBytes));
  const ipv6 = new Packer(roomInMessage - 7, (part) =>
    update(noBytes, attribute(attributes.unreach, concatBytes([head, part])), noBytes),
  );
  for (const prefix of prefixes) (prefix.family === 4 ? ipv4 : ipv6).add(prefix);
  return [...ipv4.end(), ...ipv6.end()];
}

/** The End-of-RIB marker means that all routes of the family were sent (RFC 4724). */
export function encodeEndOfRib(family: Family): Uint8Array {
  if (family === 4) return update(noBytes, noBytes, noBytes);
  return update(noBytes, attribute(attributes.unreach, new Uint8Array([0, 2, unicast])), noBytes);
}

function update(withdrawn: Uint8Array, path: Uint8Array, nlri: Uint8Array): Uint8Array {
  const out = new ByteWriter(4 + withdrawn.length + path.length + nlri.length);
  out.uint16(withdrawn.length).bytes(withdrawn).uint16(path.length).bytes(path).bytes(nlri);
  return encodeBgpMessage("update", out.toBytes());
}

const noBytes = new Uint8Array();

/** Packs as many prefixes into each message as fit. It allocates nothing for an IPv4 prefix, as there may be ten thousand. */
class Packer {
  readonly #room: number;
  readonly #toMessage: (prefixes: Uint8Array) => Uint8Array;
  readonly #messages: Uint8Array[] = [];
  /** Longer than the room, as an address is written whole, and then cut. */
  readonly #view = new DataView(new ArrayBuffer(maxMessageBytes));
  #length = 0;

  constructor(room: number, toMessage: (prefixes: Uint8Array) => Uint8Array) {
    this.#room = room;
    this.#toMessage = toMessage;
  }

  add({ family, bits, first }: Prefix): void {
    const size = 1 + ((bits + 7) >> 3);
    if (this.#length + size > this.#room) this.end();
    const view = this.#view;
    const at = this.#length;
    view.setUint8(at, bits);
    if (family === 4) view.setUint32(at + 1, Number(first));
    else {
      view.setBigUint64(at + 1, first >> 64n);
      view.setBigUint64(at + 9, first);
    }
    this.#length += size;
  }

  /** Ends the current message, and returns all. */
  end(): readonly Uint8Array[] {
    const prefixes = new Uint8Array(this.#view.buffer, 0, this.#length);
    if (prefixes.length > 0) this.#messages.push(this.#toMessage(prefixes));
    this.#length = 0;
    return this.#messages;
  }
}

/**
 * Returns the prefixes that the peer announces and withdraws. Attributes are ignored, as no route is installed. A
 * malformed UPDATE counts as empty, and never ends the session (BGP-86).
 */
export function decodeUpdate(body: Uint8Array): {
  readonly announced: readonly Prefix[];
  readonly withdrawn: readonly Prefix[];
} {
  const pathAt = 2 + readUint16(body, 0);
  const nlriAt = pathAt + 2 + readUint16(body, pathAt);
  if (nlriAt > body.length) return { announced: [], withdrawn: [] };
  const announced = readPrefixes(body.subarray(nlriAt), 4);
  const withdrawn = readPrefixes(body.subarray(2, pathAt), 4);
  const path = body.subarray(pathAt + 2, nlriAt);
  for (let offset = 0; offset + 3 <= path.length;) {
    const isLong = ((path[offset] ?? 0) & 0x10) !== 0;
    const valueAt = offset + (isLong ? 4 : 3);
    const length = isLong ? readUint16(path, offset + 2) : (path[offset + 2] ?? 0);
    const value = path.subarray(valueAt, valueAt + length);
    if (path[offset + 1] === 14) announced.push(...reachable(value));
    if (path[offset + 1] === 15) withdrawn.push(...ofFamily(value, 3));
    offset = valueAt + length;
  }
  return { announced, withdrawn };
}

function reachable(value: Uint8Array): readonly Prefix[] {
  return ofFamily(value, 5 + (value[3] ?? 0));
}

function ofFamily(value: Uint8Array, nlriAt: number): readonly Prefix[] {
  const family = familyOf(readUint16(value, 0));
  return family === undefined || value[2] !== unicast
    ? []
    : readPrefixes(value.subarray(nlriAt), family);
}

/** Returns no prefixes if one has an invalid length. */
function readPrefixes(bytes: Uint8Array, family: Family): Prefix[] {
  const maxBits = addressBits(family);
  const offsets: number[] = [];
  let end = 0;
  while (end < bytes.length) {
    offsets.push(end);
    end += 1 + ((bytes[end]! + 7) >> 3);
  }
  if (end > bytes.length || offsets.some((offset) => bytes[offset]! > maxBits)) return [];
  return offsets.map((offset) =>
    prefixAround({ family, value: addressAt(bytes, offset + 1, family) }, bytes[offset]!),
  );
}

/** Reads a whole address. What follows a shorter prefix lands in the host bits. */
function addressAt(bytes: Uint8Array, offset: number, family: Family): bigint {
  let value = BigInt(readUint32(bytes, offset));
  if (family === 4) return value;
  for (let at = 4; at < 16; at += 4)
    value = (value << 32n) | BigInt(readUint32(bytes, offset + at));
  return value;
}
