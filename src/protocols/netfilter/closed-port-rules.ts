/** The rules that refuse connections to ports that an address does not serve (CLS-1). */
import type { Family } from "../ip/index.ts";
import { protocolNumbers } from "./detour-rules.ts";
import { nft, type NftRule, packetFields } from "./expressions.ts";
import { isNew, isProtocol, stepsOf } from "./forwarding-rules.ts";
import type { TableLayout, TableName } from "./table-messages.ts";
import { WantedTable } from "./wanted-table.ts";

const synFlag = 0x02;
const ackFlag = 0x10;
/** Long, as renewals cost CPU time, and rules that are left behind refuse nothing that is served. */
const lease = {
  keys: Object.values(protocolNumbers).map((number) => Uint8Array.of(number)),
  durationMs: 300_000,
  renewalMs: 120_000,
  checkMs: 5000,
};

/** The interfaces by which a packet comes to this node because it announces the address, and not to be routed on (CLS-3). */
interface Entrances {
  /** For the addresses in the set `routed`, for which routers have a route to this node. */
  readonly routed: readonly string[];
  readonly others: readonly string[];
}

/** An address in the set `near` is on a link of this node, so there is nowhere to route it. */
export function entranceRules(
  family: Family,
  { routed, others }: Entrances,
): Record<string, NftRule[]> {
  const { destination } = stepsOf(family);
  return {
    entrances: [
      [destination, nft.isIn("near")],
      ...routed.map((name) => [...nft.isFrom(name), destination, nft.isIn("routed")]),
      ...others.map(nft.isFrom),
    ].map((is) => [...is, nft.goTo("closed")]),
  };
}

/** Its sets of addresses and ports are empty, and it has no entrances. */
export function closedPortTable(name: TableName, hasIpvs: boolean): WantedTable {
  const layout: TableLayout = {
    ...name,
    isLasting: true,
    replaces: true,
    sets: {
      addresses: { key: ["address"] },
      near: { key: ["address"] },
      routed: { key: ["address"] },
      ports: { key: ["address", "protocol", "port"] },
      lease: { key: ["protocol"], hasTimeouts: true },
    },
    // Behind kube-proxy, which has the priority -100, or 99 with IPVS. So a packet that it serves is never refused.
    chains: { refuse: { type: "filter", hook: hasIpvs ? "input" : "prerouting", priority: 110 } },
  };
  const { destination, port } = stepsOf(name.family);
  const isSyn = [
    nft.field(packetFields.tcpFlags),
    nft.bits(Uint8Array.of(synFlag | ackFlag)),
    nft.is("==", Uint8Array.of(synFlag)),
  ];
  const table = new WantedTable(layout, lease);
  table.setRules({
    ...entranceRules(name.family, { routed: [], others: [] }),
    refuse: [
      [destination, nft.isNotIn("addresses"), nft.accept()],
      [nft.meta("protocol"), nft.isNotIn("lease"), nft.accept()],
      // While kube-proxy lacks a port, its clients are better off trying again.
      [...port, nft.isIn("ports"), nft.accept()],
      // IPVS makes each address the node's own.
      [nft.goTo(hasIpvs ? "closed" : "entrances")],
    ],
    closed: [
      [...isProtocol(protocolNumbers.TCP), ...isSyn, nft.reset()],
      [...isProtocol(protocolNumbers.TCP, "!="), ...isNew, nft.portUnreachable(name.family)],
    ],
  });
  return table;
}
