/**
 * The rules that keep a TCP connection alive after its address has moved (EVAC-6). Only the node where it began has its
 * NAT state. So a node that gets a segment of a connection that it does not know forwards it unchanged to another node,
 * until one knows it. That node answers the client directly.
 *
 * The TTL counts the nodes that are left to try. The last one handles the segment as usual, and the client gets a reset.
 */
import { addressBytes, type Family, type IpAddress } from "../ip/index.ts";
import { hasAnyBit, nft, type NftRule, packetFields } from "./expressions.ts";
import type { SetElement, TableLayout } from "./table-messages.ts";

/** Clients begin with a TTL of 64, 128 or 255, so their packets arrive with none between these two. */
const [lastTtl, highestTtl] = [130, 194];
export const maxForwardingNodes = highestTtl - lastTtl;
const conntrackStates = { invalid: 1, new: 8 } as const;
const [tcp, icmp] = [6, { 4: 1, 6: 58 }];
const [finFlag, synFlag, rstFlag] = [1, 2, 4];

export function drainingTable(family: Family, name: string): TableLayout {
  return {
    family,
    name,
    sets: {
      addresses: { key: ["address"] },
      "former-owners": { key: ["address"], value: ["address"] },
    },
    // Connection tracking has the priority -200, and kube-proxy's first rules have -110.
    chains: {
      unknown: undefined,
      prerouting: { type: "filter", hook: "prerouting", priority: -150 },
    },
  };
}

export interface ForwardingPath {
  /** Gets the segments from clients, unless their address has a former owner. */
  readonly first: IpAddress;
  /** Gets the segments from other nodes. */
  readonly next: IpAddress;
  /** How many nodes a segment visits at most. */
  readonly nodes: number;
}

/**
 * By chain. Without a path nothing is forwarded. `isLoose`: connection tracking takes a segment in the middle of an unknown
 * connection for a new one, as it does by default (`nf_conntrack_tcp_loose`).
 */
export function drainingRules(
  family: Family,
  path: ForwardingPath | undefined,
  isLoose: boolean,
): Record<string, readonly NftRule[]> {
  if (path === undefined) return { prerouting: [], unknown: [] };
  const [destination, ttl] = [packetFields.destination(family), packetFields.ttl(family)];
  const isOurs = [nft.field(destination), nft.isIn("addresses")];
  const isProtocol = (number: number): NftRule => [
    nft.meta("protocol"),
    nft.is("==", Uint8Array.of(number)),
  ];
  const tcpFlags = (mask: number, operator: "==" | "!="): NftRule => [
    ...isProtocol(tcp),
    nft.field(packetFields.tcpFlags),
    nft.bits(Uint8Array.of(mask)),
    nft.is(operator, Uint8Array.of(0)),
  ];
  const hasState = (state: number): NftRule => [nft.conntrack("state"), ...hasAnyBit(state)];
  // The kernel lowers the TTL of the copy and computes its checksum. The dropped packet leaves no state behind.
  const forward = [nft.duplicate(), nft.drop()];
  const isFromNode = [
    nft.field(ttl),
    nft.is(">=", Uint8Array.of(lastTtl)),
    nft.is("<=", Uint8Array.of(highestTtl)),
  ];
  const isInvalid = hasState(conntrackStates.invalid);
  const isLast = [nft.field(ttl), nft.is("==", Uint8Array.of(lastTtl))];
  // A FIN or RST, and an ICMP error such as "packet too big", of an unknown connection are invalid. But so is a segment
  // beyond the window of a known one. The last node would take that for new, and its pod would reset the connection.
  const passedOn = isLoose ? [tcpFlags(finFlag | rstFlag, "!="), isProtocol(icmp[family])] : [[]];
  return {
    prerouting: [
      [
        ...hasState(conntrackStates.new),
        ...isOurs,
        ...tcpFlags(synFlag, "=="),
        nft.goTo("unknown"),
      ],
      ...passedOn.map((is) => [...isInvalid, ...isOurs, ...is, nft.goTo("unknown")]),
    ],
    unknown: [
      // Without NAT it would be routed back to the owner, or answered by this node's kernel.
      ...(isLoose ? [[...isLast, ...isInvalid, nft.drop()]] : []),
      [...isLast, nft.accept()],
      [...isFromNode, nft.value(addressBytes(path.next)), ...forward],
      [nft.value(Uint8Array.of(lastTtl + path.nodes)), nft.setField(ttl)],
      [nft.field(destination), nft.lookUp("former-owners"), ...forward],
      [nft.value(addressBytes(path.first)), ...forward],
    ],
  };
}

/** An element of `addresses`, or with the address of a node one of `former-owners`. */
export function addressElement(address: IpAddress, node?: IpAddress): SetElement {
  return { key: addressBytes(address), ...(node && { value: addressBytes(node) }) };
}
