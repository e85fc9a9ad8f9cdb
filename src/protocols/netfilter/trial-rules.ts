/**
 * The rules of a trial of forwarding (EVAC-9). They forward made-up segments as the real rules do, count them
 * before and behind the node's firewall, and drop them there. So none leaves the node.
 */
import { addressBytes, type Family, type IpAddress } from "../ip/index.ts";
import { machineNumber } from "./attributes.ts";
import { nft, type NftRule, packetFields } from "./expressions.ts";
import { protocolNumbers } from "./detour-rules.ts";
import type { TableLayout } from "./table-messages.ts";

interface Trial {
  /** The source of the segments, which no machine has. */
  readonly client: IpAddress;
  /** Their sequence number. */
  readonly seq: number;
  /** The node to which they are forwarded. Undefined: they are only counted. */
  readonly neighbor: IpAddress | undefined;
}

export function trialTable(family: Family, name: string): TableLayout {
  return {
    family,
    name,
    sets: {},
    // The first and the last that see a packet.
    chains: {
      arrived: { type: "filter", hook: "prerouting", priority: -1000 },
      left: { type: "filter", hook: "postrouting", priority: 1000 },
    },
  };
}

/** By chain. The first rule of each ends with its counter. */
export function trialRules({ client, seq, neighbor }: Trial): Record<string, readonly NftRule[]> {
  const isClient = nft.is("==", addressBytes(client));
  const isTrial = [
    nft.field(packetFields.source(client.family)),
    isClient,
    nft.meta("protocol"),
    nft.is("==", Uint8Array.of(protocolNumbers.TCP)),
    nft.field(packetFields.tcpSequence),
    nft.is("==", machineNumber(seq).reverse()),
  ];
  const forward = neighbor ? [nft.value(addressBytes(neighbor)), nft.duplicate()] : [];
  return {
    arrived: [
      [...isTrial, ...forward, nft.count()],
      [...isTrial, nft.drop()],
    ],
    left: [
      [...isTrial, nft.count()],
      [...isTrial, nft.drop()],
      // The answer of a firewall that rejects.
      [nft.field(packetFields.destination(client.family)), isClient, nft.drop()],
    ],
  };
}
