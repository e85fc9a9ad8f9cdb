/** What a BGP speaker can do, as it says in its OPEN message (RFC 5492). */
import { readUint16 } from "../../base/index.ts";
import type { Family } from "../ip/index.ts";
import { ByteWriter, readUint32 } from "./byte-writer.ts";

export const capabilityCodes = {
  multiprotocol: 1,
  routeRefresh: 2,
  extendedNextHop: 5,
  role: 9,
  gracefulRestart: 64,
  fourOctetAsn: 65,
  enhancedRefresh: 70,
} as const;

/** The roles that a side can have towards its peer (RFC 9234). */
export const roles = ["provider", "rs", "rs-client", "customer", "peer"] as const;
export type Role = (typeof roles)[number];

export interface GracefulRestart {
  /** This speaker has just started, and the peer kept its routes. */
  readonly isRestarted: boolean;
  /** RFC 8538: routes are kept after a NOTIFICATION too. */
  readonly isKeptAfterNotification: boolean;
  readonly seconds: number;
  /** The families whose packets are still forwarded during a restart. */
  readonly families: readonly Family[];
}

export interface Capabilities {
  /** IPv4 and IPv6 unicast. The list is empty if the peer sends no multiprotocol capability. */
  readonly families: readonly Family[];
  /** The peer lists other families too, such as EVPN. */
  readonly hasOtherFamilies?: true;
  /** Undefined: AS numbers of two octets. */
  readonly asn: number | undefined;
  readonly routeRefresh?: boolean;
  /** Enhanced route refresh (RFC 7313): markers enclose the repeated routes, so that the peer can drop stale ones. */
  readonly enhancedRefresh?: boolean;
  /** RFC 8950: IPv4 routes may have an IPv6 next hop. */
  readonly extendedNextHop?: boolean;
  readonly gracefulRestart?: GracefulRestart;
  readonly role?: Role;
}

const unicast = 1;
export const afiOf = (family: Family): number => (family === 4 ? 1 : 2);
export const familyOf = (afi: number): Family | undefined =>
  afi === 1 ? 4 : afi === 2 ? 6 : undefined;

/** The capabilities one after another (BGP-51, BGP-52), without those that the peer refused. */
export function encodeCapabilities(
  capabilities: Capabilities,
  refused: ReadonlySet<number> = new Set(),
): Uint8Array {
  const { families, asn, routeRefresh, extendedNextHop, gracefulRestart, role } = capabilities;
  const { enhancedRefresh } = capabilities;
  const out = new ByteWriter();
  const add = (code: number, value: Uint8Array): void => {
    if (!refused.has(code)) out.uint8(code).uint8(value.length).bytes(value);
  };
  const { multiprotocol } = capabilityCodes;
  for (const family of families) {
    const isRefused = refused.has(refusedFamily(family));
    const value = new ByteWriter().uint16(afiOf(family)).uint16(unicast).toBytes();
    if (!isRefused) add(multiprotocol, value);
  }
  if (asn !== undefined) add(capabilityCodes.fourOctetAsn, new ByteWriter().uint32(asn).toBytes());
  if (routeRefresh === true) add(capabilityCodes.routeRefresh, new Uint8Array());
  if (extendedNextHop === true) {
    const value = new ByteWriter().uint16(1).uint16(unicast).uint16(2).toBytes();
    add(capabilityCodes.extendedNextHop, value);
  }
  if (gracefulRestart !== undefined) {
    add(capabilityCodes.gracefulRestart, encodeRestart(gracefulRestart));
  }
  if (role !== undefined) add(capabilityCodes.role, new Uint8Array([roles.indexOf(role)]));
  if (enhancedRefresh === true) add(capabilityCodes.enhancedRefresh, new Uint8Array());
  return out.toBytes();
}

/** A router may refuse the multiprotocol capability for one family only, so each family has its own code here. */
export function refusedFamily(family: Family): number {
  return 0x100 + afiOf(family);
}

function encodeRestart(restart: GracefulRestart): Uint8Array {
  const flags = (restart.isRestarted ? 8 : 0) | (restart.isKeptAfterNotification ? 4 : 0);
  const out = new ByteWriter().uint16((flags << 12) | Math.min(restart.seconds, 0xfff));
  for (const family of restart.families) out.uint16(afiOf(family)).uint8(unicast).uint8(0x80);
  return out.toBytes();
}

/** Unknown capabilities are skipped. Undefined: a length does not fit, or the AS number has not four octets. */
export function decodeCapabilities(bytes: Uint8Array): Capabilities | undefined {
  const families = new Set<Family>();
  let found: Capabilities = { families: [], asn: undefined };
  for (let offset = 0; offset < bytes.length;) {
    const [code = 0, length] = bytes.subarray(offset, offset + 2);
    if (length === undefined || offset + 2 + length > bytes.length) return undefined;
    const value = bytes.slice(offset + 2, offset + 2 + length);
    offset += 2 + length;
    if (code === capabilityCodes.fourOctetAsn && length !== 4) return undefined;
    const family = code === capabilityCodes.multiprotocol ? unicastFamily(value) : undefined;
    if (family !== undefined) families.add(family);
    else found = { ...found, ...decodeOne(code, value) };
  }
  return { ...found, families: [...families].sort() };
}

/** The code of each capability; families have those of `refusedFamily`. */
export function codesOf(capabilities: Capabilities): number[] {
  return codesIn(encodeCapabilities(capabilities));
}

/** The same for encoded capabilities, such as the data of a NOTIFICATION 2/7. */
export function codesIn(data: Uint8Array): number[] {
  const codes: number[] = [];
  for (let offset = 0; offset + 2 <= data.length; offset += 2 + (data[offset + 1] ?? 0)) {
    const code = data[offset] ?? 0;
    const isFamily = code === capabilityCodes.multiprotocol;
    const family = isFamily ? unicastFamily(data.subarray(offset + 2, offset + 6)) : undefined;
    codes.push(family === undefined ? code : refusedFamily(family));
  }
  return codes;
}

function unicastFamily(value: Uint8Array): Family | undefined {
  return value.length === 4 && value[3] === unicast ? familyOf(readUint16(value, 0)) : undefined;
}

function decodeOne(code: number, value: Uint8Array): Partial<Capabilities> {
  switch (code) {
    case capabilityCodes.multiprotocol:
      return { hasOtherFamilies: true };
    case capabilityCodes.fourOctetAsn:
      return { asn: readUint32(value, 0) };
    case capabilityCodes.routeRefresh:
      return { routeRefresh: true };
    case capabilityCodes.enhancedRefresh:
      return { enhancedRefresh: true };
    case capabilityCodes.extendedNextHop:
      return hasIpv4OverIpv6(value) ? { extendedNextHop: true } : {};
    case capabilityCodes.gracefulRestart:
      return value.length >= 2 ? { gracefulRestart: decodeRestart(value) } : {};
    case capabilityCodes.role:
      return decodeRole(value);
    default:
      return {};
  }
}

function decodeRole(value: Uint8Array): Partial<Capabilities> {
  const role = roles[value[0] ?? roles.length];
  return role === undefined ? {} : { role };
}

function hasIpv4OverIpv6(value: Uint8Array): boolean {
  for (let offset = 0; offset + 6 <= value.length; offset += 6) {
    const parts = [0, 2, 4].map((at) => readUint16(value, offset + at));
    if (parts.join() === `1,${unicast},2`) return true;
  }
  return false;
}

function decodeRestart(value: Uint8Array): GracefulRestart {
  const head = readUint16(value, 0);
  const families: Family[] = [];
  for (let offset = 2; offset + 4 <= value.length; offset += 4) {
    const family = familyOf(readUint16(value, offset));
    if (family !== undefined && value[offset + 2] === unicast) families.push(family);
  }
  return {
    isRestarted: (head & 0x8000) !== 0,
    isKeptAfterNotification: (head & 0x4000) !== 0,
    seconds: head & 0xfff,
    families,
  };
}

/** Describes the capabilities that a peer offers or refuses. */
export function capabilityWords(capabilities: Capabilities): string[] {
  const { families, asn, routeRefresh, extendedNextHop, gracefulRestart, role } = capabilities;
  return [
    ...families.map((family) => `IPv${family}`),
    ...(asn === undefined ? ["AS numbers of 2 bytes only"] : []),
    ...(routeRefresh === true ? ["route refresh"] : []),
    ...(extendedNextHop === true ? ["IPv4 with an IPv6 next hop"] : []),
    ...(gracefulRestart === undefined ? [] : [`graceful restart (${gracefulRestart.seconds} s)`]),
    ...(role === undefined ? [] : [`role ${role}`]),
  ];
}

const names: Readonly<Record<number, string>> = {
  [capabilityCodes.multiprotocol]: "another address family",
  [capabilityCodes.routeRefresh]: "route refresh",
  [capabilityCodes.extendedNextHop]: "IPv4 with an IPv6 next hop",
  [capabilityCodes.role]: "roles",
  [capabilityCodes.gracefulRestart]: "graceful restart",
  [capabilityCodes.fourOctetAsn]: "AS numbers of 4 bytes",
  [capabilityCodes.enhancedRefresh]: "enhanced route refresh",
};

export function capabilityName(code: number): string {
  if (code === refusedFamily(4)) return "IPv4";
  if (code === refusedFamily(6)) return "IPv6";
  return names[code] ?? `capability ${code}`;
}
