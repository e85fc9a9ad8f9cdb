/** The rules that give connections of pods the address of their Service as source (EGR-2). */
import {
  addressBytes,
  type Family,
  type IpAddress,
  type MacAddress,
  parseMac,
  type Prefix,
} from "../ip/index.ts";
import { machineNumber } from "./attributes.ts";
import { dnatStatus, protocolNumbers } from "./detour-rules.ts";
import { hasAnyBit, nft, type NftRule, packetFields } from "./expressions.ts";
import { addressElement, isProtocol } from "./forwarding-rules.ts";
import type { TableLayout } from "./table-messages.ts";
import { WantedTable } from "./wanted-table.ts";

export interface PortRange {
  readonly protocol: "TCP" | "UDP";
  readonly first: number;
  readonly last: number;
}

/** An empty list limits nothing. */
export interface EgressLimits {
  readonly ports: readonly PortRange[];
  readonly only: readonly Prefix[];
  readonly except: readonly Prefix[];
}

/** One address of a Service, with its pods on this node. */
export interface EgressSource {
  readonly address: IpAddress;
  readonly pods: readonly { readonly ip: IpAddress; readonly mac: MacAddress }[];
  readonly limits: EgressLimits;
  /** The interfaces by which packets may leave with this address. */
  readonly interfaces: readonly string[];
  /** Undefined: a connection keeps its source port if that is free. */
  readonly sourcePorts: readonly [first: number, last: number] | undefined;
}

export interface EgressRules {
  readonly sources: readonly EgressSource[];
  /** The destinations that are not outside. */
  readonly nodes: readonly IpAddress[];
  readonly podRanges: readonly Prefix[];
}

const protocols = [protocolNumbers.TCP, protocolNumbers.UDP];
/** ARPHRD_ETHER, in the machine's order. */
const ethernet = machineNumber(1).subarray(0, 2);

/** Undefined if the family has no source. */
export function egressTable(
  { family, name }: Pick<TableLayout, "family" | "name">,
  rules: EgressRules,
  leaseMs: number,
): WantedTable | undefined {
  const sources = rules.sources.filter(({ address }) => address.family === family);
  if (sources.length === 0) return undefined;
  const layout: TableLayout = {
    family,
    name,
    isLasting: true,
    replaces: true,
    sets: { nodes: { key: ["address"] }, lease: { key: ["protocol"], hasTimeouts: true } },
    // The first chain that translates an address decides. Those of kube-proxy and of network plugins have the priority 100.
    chains: { postrouting: { type: "nat", hook: "postrouting", priority: 90 } },
  };
  const keys = protocols.map((number) => Uint8Array.of(number));
  const table = new WantedTable(layout, {
    keys,
    durationMs: leaseMs,
    renewalMs: 20_000,
    checkMs: 1000,
  });
  for (const ip of rules.nodes)
    if (ip.family === family) table.setElement("nodes", addressElement(ip));
  for (const [at, source] of sources.entries()) table.setRules(sourceChains(source, at));
  const ofPods = sources.flatMap(({ pods }, at) =>
    pods.map(({ ip, mac }) => [
      nft.field(packetFields.source(family)),
      nft.is("==", addressBytes(ip)),
      nft.meta("interfaceType"),
      nft.is("==", ethernet),
      nft.field(packetFields.sourceMac),
      nft.is("==", parseMac(mac)!),
      nft.jump(`destinations-${at}`),
    ]),
  );
  table.setRules({
    inside: [
      [nft.conntrack("status"), ...hasAnyBit(dnatStatus)],
      [nft.field(packetFields.destination(family)), nft.isIn("nodes")],
      // A network plugin with its own address management routes pods by their nodes.
      [nft.nextHop(family), nft.isIn("nodes")],
      ...isToAny(family, rules.podRanges),
    ].map((is) => [...is, nft.accept()]),
    postrouting: [[nft.meta("protocol"), nft.isNotIn("lease"), nft.accept()], ...ofPods],
  });
  return table;
}

function isToAny(family: Family, prefixes: readonly Prefix[]): NftRule[] {
  return prefixes.filter((prefix) => prefix.family === family).map(nft.isToPrefix);
}

/** A packet that does not pass all three returns, as its pod may have another Service. */
function sourceChains(source: EgressSource, at: number): Record<string, readonly NftRule[]> {
  const { address, limits, interfaces, sourcePorts } = source;
  const destinations = limits.only.length === 0 ? [[]] : isToAny(address.family, limits.only);
  const ports = limits.ports.map(({ protocol, first, last }) => [
    ...isProtocol(protocolNumbers[protocol]),
    ...nft.isToPorts(first, last),
  ]);
  return {
    [`destinations-${at}`]: [
      [nft.jump("inside")],
      ...isToAny(address.family, limits.except).map((is) => [...is, nft.return()]),
      ...destinations.map((is) => [...is, nft.goTo(`ports-${at}`)]),
    ],
    [`ports-${at}`]: (ports.length === 0 ? [[]] : ports).map((is) => [
      ...is,
      nft.goTo(`source-${at}`),
    ]),
    // `nft` loads a listing with ports only if its rule names the protocol.
    [`source-${at}`]: interfaces.flatMap((name) =>
      protocols.map((number) => [
        ...nft.isTo(name),
        ...isProtocol(number),
        ...nft.snat(address, sourcePorts),
      ]),
    ),
  };
}
