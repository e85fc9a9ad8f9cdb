/** The rules by which open connections go on after a planned move of the control plane's address (CP-22). They end with their process. */
import { addressBytes, type IpAddress } from "../ip/index.ts";
import { nft, type PacketField, packetFields } from "./expressions.ts";
import { stepsOf, tcpFlagBits, tcpFlags } from "./forwarding-rules.ts";
import { WantedTable } from "./wanted-table.ts";

export const handoverTableName = "metallb-ts-control-plane";

const arpSender: PacketField = [1, 14, 4];
const arpTarget: PacketField = [1, 24, 4];

/**
 * Passes the segments of connections that this node does not have on to the former owner. It asks the sockets, as connection
 * tracking may be off, and so comes before that. This node's own connections get a reset, because it would drop their replies.
 * It edits `last`, as a segment between two tables would get a reset too.
 */
export function passingTable(
  address: IpAddress,
  keeper: IpAddress,
  last?: WantedTable,
): WantedTable {
  const { family } = address;
  const chains = { prerouting: { type: "filter", hook: "prerouting", priority: -310 } } as const;
  const table = last ?? new WantedTable({ family, name: handoverTableName, sets: {}, chains });
  const rule = [
    nft.field(packetFields.destination(family)),
    nft.is("==", addressBytes(address)),
    ...nft.isNotFrom("lo"),
    ...tcpFlags(tcpFlagBits.syn, "=="),
    ...nft.isToListener(),
    ...stepsOf(family).sendTo(keeper),
  ];
  table.setRules({ prerouting: [rule] });
  return table;
}

/** Keeps the kernel from answering ARP for an address that it has, and from naming it as the sender of its requests. */
export function silentArpTable(address: IpAddress, own: IpAddress): WantedTable {
  const table = new WantedTable({
    family: 4,
    isOfArp: true,
    name: handoverTableName,
    sets: {},
    chains: {
      input: { type: "filter", hook: "arp-input", priority: 0 },
      output: { type: "filter", hook: "arp-output", priority: 0 },
    },
  });
  const isAddress = nft.is("==", addressBytes(address));
  table.setRules({
    input: [[nft.field(arpTarget), isAddress, nft.drop()]],
    output: [
      [nft.field(arpSender), isAddress, nft.value(addressBytes(own)), nft.setField(arpSender)],
    ],
  });
  return table;
}
