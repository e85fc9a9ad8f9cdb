/** Reads and changes addresses, neighbours, routing rules, routing tables and `rp_filter` by rtnetlink(7). All throw `SystemCallError`. */
import type { KernelRouting, RoutingRule, TableRoute } from "../../announce/gateways/index.ts";
import {
  addressBytes,
  addressFromBytes,
  type Family,
  formatMac,
  type IpAddress,
  type MacAddress,
  prefixAround,
} from "../../protocols/ip/index.ts";
import {
  attribute,
  joinAligned,
  machineNumber,
  nested,
  textAttribute,
} from "../../protocols/netfilter/index.ts";
import {
  askRtnetlink,
  parseAttributes,
  readIpv4Setting,
  readRpFilter,
} from "../../platform/linux/index.ts";

const AF_INET = 2;
const AF_INET6 = 10;
const RTM_SETLINK = 19;
const RTM_NEWADDR = 20;
const RTM_DELADDR = 21;
const RTM_NEWROUTE = 24;
const RTM_DELROUTE = 25;
const RTM_GETROUTE = 26;
const RTM_NEWNEIGH = 28;
const RTM_GETNEIGH = 30;
const RTM_NEWRULE = 32;
const RTM_DELRULE = 33;
const RTM_GETRULE = 34;
const NLM_F_REQUEST = 0x1;
const NLM_F_REPLACE = 0x100;
const NLM_F_DUMP = 0x300;
const NLM_F_CREATE = 0x400;
const FRA_IIFNAME = 3;
const FRA_PRIORITY = 6;
const FRA_FWMARK = 10;
const FRA_SUPPRESS_PREFIXLEN = 14;
const FRA_TABLE = 15;
const FRA_FWMASK = 16;
const FRA_PROTOCOL = 21;
const FR_ACT_TO_TBL = 1;
const FR_ACT_NOP = 3;
const RTA_DST = 1;
const RTA_OIF = 4;
const RTA_GATEWAY = 5;
const RTA_TABLE = 15;
const RTA_MARK = 16;
const RTN_UNICAST = 1;
const RTN_THROW = 9;
const IFLA_AF_SPEC = 26;
const IFLA_INET_CONF = 1;
const IPV4_DEVCONF_RP_FILTER = 8;
const IFA_LOCAL = 2;
const IFA_CACHEINFO = 6;
const IFA_FLAGS = 8;
const IFA_F_NODAD = 0x2;
const IFA_F_NOPREFIXROUTE = 0x200;
const NDA_DST = 1;
const NDA_LLADDR = 2;
const NTF_USE = 1;
const NUD_STALE = 0x04;
/** NUD_REACHABLE, NUD_STALE, NUD_DELAY, NUD_PROBE, NUD_NOARP and NUD_PERMANENT */
const knownNeighbor = 0xde;
/** systemd-networkd removes the rules and routes of other programs, unless they have this protocol. */
const RTPROT_KERNEL = 2;
/** The heads of rules, routes and neighbours all have this length. */
const headBytes = 12;

const familyNumbers = { 4: AF_INET, 6: AF_INET6 } as const;
const number = (type: number, value: number): Uint8Array => attribute(type, machineNumber(value));
const head = (...bytes: number[]): Uint8Array =>
  Uint8Array.from({ length: headBytes }, (_, at) => bytes[at] ?? 0);

function ask(type: number, flags: number, ...parts: Uint8Array[]): Generator<Buffer> {
  const body = joinAligned(...parts);
  const header = [16 + body.length, type + 0x1_0000 * (NLM_F_REQUEST | flags), 0, 0];
  return askRtnetlink(joinAligned(...header.map(machineNumber), body));
}

function tell(type: number, flags: number, ...parts: Uint8Array[]): void {
  Array.from(ask(type, flags, ...parts));
}

export function kernelRouting(family: Family): KernelRouting {
  return {
    family,
    rules: () => readRules(family),
    routes: (table, interfaceIndex) => readRoutes(family, table, interfaceIndex),
    setting: readIpv4Setting,
    rpFilter: readRpFilter,
  };
}

function readRules(family: Family): RoutingRule[] {
  return Array.from(ask(RTM_GETRULE, NLM_F_DUMP, head(familyNumbers[family])), (body) => {
    const attributes = parseAttributes(body.subarray(headBytes));
    const numberOf = (type: number): number | undefined => attributes.get(type)?.readUInt32LE();
    const value = numberOf(FRA_FWMARK);
    const from = attributes.get(FRA_IIFNAME);
    const lookup = numberOf(FRA_SUPPRESS_PREFIXLEN) === 0 ? "specific" : "lookup";
    return {
      priority: numberOf(FRA_PRIORITY) ?? 0,
      table: numberOf(FRA_TABLE) ?? 0,
      action: body[7] === FR_ACT_NOP ? "nop" : lookup,
      ...(value !== undefined && { mark: { value, mask: numberOf(FRA_FWMASK) ?? 0 } }),
      ...(from !== undefined && { from: from.toString("utf8", 0, from.length - 1) }),
    };
  });
}

export function changeRule(change: "add" | "delete", family: Family, rule: RoutingRule): void {
  const { priority, table, action, mark, from } = rule;
  tell(
    change === "add" ? RTM_NEWRULE : RTM_DELRULE,
    change === "add" ? NLM_F_CREATE : 0,
    head(familyNumbers[family], 0, 0, 0, 0, 0, 0, action === "nop" ? FR_ACT_NOP : FR_ACT_TO_TBL),
    number(FRA_PRIORITY, priority),
    number(FRA_TABLE, table),
    attribute(FRA_PROTOCOL, Uint8Array.of(RTPROT_KERNEL)),
    ...(action === "specific" ? [number(FRA_SUPPRESS_PREFIXLEN, 0)] : []),
    ...(mark ? [number(FRA_FWMARK, mark.value), number(FRA_FWMASK, mark.mask)] : []),
    ...(from === undefined ? [] : [textAttribute(FRA_IIFNAME, from)]),
  );
}

/** The routes of a table, or those of them that use one interface. They are read as they are taken. */
function* readRoutes(
  family: Family,
  table: number,
  interfaceIndex?: number,
): Generator<TableRoute> {
  const filter = [number(RTA_TABLE, table)];
  if (interfaceIndex !== undefined) filter.push(number(RTA_OIF, interfaceIndex));
  for (const body of ask(RTM_GETROUTE, NLM_F_DUMP, head(familyNumbers[family]), ...filter)) {
    const attributes = parseAttributes(body.subarray(headBytes));
    const [first, gateway] = [RTA_DST, RTA_GATEWAY].map((type) =>
      addressFromBytes(attributes.get(type) ?? new Uint8Array()),
    );
    const index = attributes.get(RTA_OIF)?.readUInt32LE() ?? 0;
    yield {
      table,
      to: prefixAround(first ?? { family, value: 0n }, body[1]!),
      ...(gateway && { via: { gateway, interfaceIndex: index } }),
    };
  }
}

/** The route that a packet with this mark takes. */
export function markedRouteTo(
  to: IpAddress,
  mark: number,
): { readonly interfaceIndex: number; readonly gateway: IpAddress | undefined } | undefined {
  const bytes = addressBytes(to);
  const about = [head(familyNumbers[to.family], 8 * bytes.length), attribute(RTA_DST, bytes)];
  const [route] = ask(RTM_GETROUTE, 0, ...about, number(RTA_MARK, mark));
  const attributes = route && parseAttributes(route.subarray(headBytes));
  return (
    attributes && {
      interfaceIndex: attributes.get(RTA_OIF)?.readUInt32LE() ?? 0,
      gateway: addressFromBytes(attributes.get(RTA_GATEWAY) ?? new Uint8Array()),
    }
  );
}

/** A new route replaces the one to its prefix. */
export function changeRoute(change: "add" | "delete", { table, to, via }: TableRoute): void {
  const { family, first, bits } = to;
  tell(
    change === "add" ? RTM_NEWROUTE : RTM_DELROUTE,
    change === "add" ? NLM_F_CREATE | NLM_F_REPLACE : 0,
    head(familyNumbers[family], bits, 0, 0, 0, RTPROT_KERNEL, 0, via ? RTN_UNICAST : RTN_THROW),
    number(RTA_TABLE, table),
    attribute(RTA_DST, addressBytes({ family, value: first })),
    ...(via
      ? [attribute(RTA_GATEWAY, addressBytes(via.gateway)), number(RTA_OIF, via.interfaceIndex)]
      : []),
  );
}

/** Undefined unless the kernel knows the neighbour. It asks for one that is missing or old, for the next call. */
export function resolveNeighbor(
  address: IpAddress,
  interfaceIndex: number,
): { readonly mac: MacAddress | undefined } | undefined {
  const about = (flags: number): Uint8Array[] => [
    head(familyNumbers[address.family], 0, 0, 0, ...machineNumber(interfaceIndex), 0, 0, flags),
    attribute(NDA_DST, addressBytes(address)),
  ];
  const [entry] = ask(RTM_GETNEIGH, 0, ...about(0));
  const state = entry?.readUInt16LE(8) ?? 0;
  const isKnown = (state & knownNeighbor) !== 0;
  if (!isKnown || state === NUD_STALE) tell(RTM_NEWNEIGH, NLM_F_CREATE, ...about(NTF_USE));
  const bytes = entry && parseAttributes(entry.subarray(headBytes)).get(NDA_LLADDR);
  return isKnown ? { mac: bytes?.length === 6 ? formatMac(bytes) : undefined } : undefined;
}

/** The kernel uses the MAC address at once, and then checks it as any old one. */
export function setNeighbor(interfaceIndex: number, ip: IpAddress, mac: MacAddress): void {
  tell(
    RTM_NEWNEIGH,
    NLM_F_CREATE | NLM_F_REPLACE,
    head(familyNumbers[ip.family], 0, 0, 0, ...machineNumber(interfaceIndex), NUD_STALE),
    attribute(NDA_DST, addressBytes(ip)),
    attribute(NDA_LLADDR, Buffer.from(mac.replaceAll(":", ""), "hex")),
  );
}

/** The kernel removes the address after so many seconds, and with 0 at once. It is deprecated, so IPv6 avoids it as a source. */
export function setAddress(interfaceIndex: number, ip: IpAddress, seconds: number): void {
  tell(
    seconds > 0 ? RTM_NEWADDR : RTM_DELADDR,
    seconds > 0 ? NLM_F_CREATE | NLM_F_REPLACE : 0,
    Uint8Array.of(
      familyNumbers[ip.family],
      8 * addressBytes(ip).length,
      0,
      0,
      ...machineNumber(interfaceIndex),
    ),
    attribute(IFA_LOCAL, addressBytes(ip)),
    attribute(IFA_CACHEINFO, joinAligned(...[0, seconds, 0, 0].map(machineNumber))),
    number(IFA_FLAGS, ip.family === 6 ? IFA_F_NODAD | IFA_F_NOPREFIXROUTE : 0),
  );
}

/** In a container /proc/sys is read-only, and netlink needs only NET_ADMIN. */
export function setRpFilter(interfaceIndex: number, value: number): void {
  const settings = nested(IFLA_INET_CONF, number(IPV4_DEVCONF_RP_FILTER, value));
  const link = [0, interfaceIndex, 0, 0].map(machineNumber);
  tell(RTM_SETLINK, 0, ...link, nested(IFLA_AF_SPEC, nested(AF_INET, settings)));
}
