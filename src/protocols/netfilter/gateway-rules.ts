/**
 * The rules that mark answers for the routing table of their gateway (GW-3). An answer still has the pod's address when it
 * is routed, so only its connection knows where the request came from.
 */
import type { Family, Prefix } from "../ip/index.ts";
import { machineNumber } from "./attributes.ts";
import { hasAnyBit, nft, type NftRule, type NftStep, packetFields } from "./expressions.ts";
import type { TableLayout } from "./table-messages.ts";

export const maxGatewayNumber = 63;

interface MarkBits {
  /** They say that a mark is ours. The low six bits have the gateway's number. */
  readonly flags: number;
  readonly mask: number;
}

/** Decision 30 says who has the other bits. kube-router gives packets any value up to 0x3fff, and connections none. */
export const packetMarks: MarkBits = { flags: 0x9000, mask: 0x903f };
/** Open connections keep these through an upgrade. Earlier releases gave them to packets too. */
export const connectionMarks: MarkBits = { flags: 0x1000, mask: 0x103f };
/** One more bit, for the packets of connections that pods open. */
export const egressMarks: MarkBits = { flags: 0x9040, mask: 0x907f };

export const egressMark = (number: number): number => egressMarks.flags | number;

export interface MarkedNetwork {
  readonly number: number;
  /** The interface by which its requests arrive. */
  readonly interface: string;
  readonly prefixes: readonly Prefix[];
}

/** The TTLs with which other nodes forward packets (FWD-5). */
const forwardedTtls = [Uint8Array.of(129), Uint8Array.of(209)] as const;
const newState = 8;

export function gatewayTable(family: Family, name: string): TableLayout {
  return {
    family,
    name,
    isLasting: true,
    replaces: true,
    sets: { nodes: { key: ["address"] }, lease: { key: ["protocol"], hasTimeouts: true } },
    chains: {
      // Behind the rules of forwarding, and before kube-proxy changes the destination.
      requests: { type: "filter", hook: "prerouting", priority: -148 },
      // Behind firewalls, which would look up the pod's address with the mark, and take it for spoofed.
      answers: { type: "filter", hook: "prerouting", priority: 1000 },
      // For pods in the node's network, and the node's ICMP errors.
      "own-answers": { type: "route", hook: "output", priority: 1000 },
      // A tunnel would route its outer packet by the mark too.
      routed: { type: "filter", hook: "postrouting", priority: 1000 },
    },
  };
}

export const hasMark = ({ flags, mask }: MarkBits, number: number): NftRule => [
  nft.bits(machineNumber(mask)),
  nft.is("==", machineNumber(flags | number)),
];
export const withMark = ({ flags, mask }: MarkBits, number: number): NftStep =>
  nft.bits(machineNumber(~mask), machineNumber(flags | number));
export const isReply = (): NftRule => [nft.conntrack("direction"), nft.is("==", Uint8Array.of(1))];

/** By chain. Of several networks with one address the first gets the connections that other nodes hand over. */
export function gatewayRules(
  family: Family,
  networks: readonly MarkedNetwork[],
): Record<string, readonly NftRule[]> {
  const chainOf = ({ number }: MarkedNetwork): string => `gateway-${number}`;
  const marking = ({ number, prefixes }: MarkedNetwork): NftRule[] =>
    prefixes.map((prefix) => [
      ...nft.isToPrefix(prefix),
      nft.conntrack("mark"),
      withMark(connectionMarks, number),
      nft.setConntrackMark(),
      nft.accept(),
    ]);
  const answers = networks.map(({ number }) => [
    ...isReply(),
    nft.conntrack("mark"),
    ...hasMark(connectionMarks, number),
    nft.meta("mark"),
    withMark(packetMarks, number),
    nft.setMark(),
  ]);
  // Nothing says where such a packet entered the cluster. The port checks of nodes are answered directly.
  const isHandedOver = [
    nft.conntrack("state"),
    ...hasAnyBit(newState),
    nft.field(packetFields.ttl(family)),
    nft.isBetween("==", ...forwardedTtls),
    nft.field(packetFields.source(family)),
    nft.isNotIn("nodes"),
  ];
  return {
    ...Object.fromEntries(networks.map((network) => [chainOf(network), marking(network)])),
    requests: [
      [nft.meta("protocol"), nft.isNotIn("lease"), nft.accept()],
      [...isReply(), nft.accept()],
      ...networks.map((network) => [...nft.isFrom(network.interface), nft.jump(chainOf(network))]),
      ...networks.map((network) => [...isHandedOver, nft.jump(chainOf(network))]),
    ],
    answers,
    "own-answers": answers,
    routed: networks.map(({ number }) => [
      nft.meta("mark"),
      ...hasMark(packetMarks, number),
      nft.meta("mark"),
      nft.bits(machineNumber(~packetMarks.mask)),
      nft.setMark(),
    ]),
  };
}
