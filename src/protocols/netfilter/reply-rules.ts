/** The rules that take a reply of egress to the node whose pod has opened the connection (EGR-14). */
import type { IpAddress } from "../ip/index.ts";
import { protocolNumbers } from "./detour-rules.ts";
import { nft, type NftRule } from "./expressions.ts";
import {
  type ForwardingSetup,
  isFromPod,
  isProtocol,
  maxForwardingNodes,
  stepsOf,
  tcpFlagBits,
  tcpFlags,
  ttls,
} from "./forwarding-rules.ts";
import { blockPorts, chosenUdpPorts } from "./port-blocks.ts";
import { roundBudgets, roundsFor } from "./round-limits.ts";

/** The node that has a block of ports. */
export interface BlockNode {
  readonly block: number;
  /** Undefined: it is this node. */
  readonly address: IpAddress | undefined;
  readonly isAlive: boolean;
}

const isTcp = isProtocol(protocolNumbers.TCP);
const isUdp = isProtocol(protocolNumbers.UDP);
const { syn, ack } = tcpFlagBits;

/** By chain. Without `blocks` it is not known who has a port, and each reply goes round the nodes. */
export function replyRules(
  setup: ForwardingSetup,
  blocks: readonly BlockNode[] | undefined,
): Record<string, readonly NftRule[]> {
  const { family, path, interfaces } = setup;
  const { port, ttlIn, arriveWith, sendTo } = stepsOf(family);
  const isSynAck = [...tcpFlags(syn, "!="), ...tcpFlags(ack, "!=")];
  const isOfClient = ttlIn(ttls.lowest, ttls.picked, "!=");
  const isDatagram = [...isUdp, ...nft.isToPorts(blockPorts(0, "olderUDP")[0], 65_535)];
  const isClosed = [...port, nft.isNotIn("open-ports")];
  const inBudget = blocks ? [nft.rateIs("within", roundsFor(roundBudgets.usual, setup))] : [];
  const round = path && [
    [...ttlIn(ttls.last + 1, ttls.firstOfRound), ...sendTo(path.next)],
    ...(blocks ? [[...isUdp, ...nft.isToPorts(...chosenUdpPorts), nft.return()]] : []),
    [
      ...isOfClient,
      ...inBudget,
      ...arriveWith(ttls.last + Math.min(path.others, maxForwardingNodes)),
      ...sendTo(path.next),
    ],
  ];
  return {
    replies: [
      [...isFromPod(interfaces), nft.return()],
      ...[isSynAck, [...tcpFlags(syn, "=="), ...isClosed], [...isUdp, ...isClosed]].map((is) => [
        ...isOfClient,
        ...is,
        nft.jump("reply-nodes"),
      ]),
      // Its node may have taken the block just now. Later segments are forwarded like those of any unknown connection.
      ...[isSynAck, isDatagram].map((is) => [...is, nft.goTo("reply-round")]),
    ],
    "reply-nodes": (blocks ?? []).flatMap(({ block, address, isAlive }) => {
      const [segments, datagrams] = [
        [...isTcp, ...nft.isToPorts(...blockPorts(block, "TCP"))],
        [...isUdp, ...nft.isToPorts(...blockPorts(block, "UDP"))],
      ];
      if (address === undefined)
        return [[...segments, ...tcpFlags(syn, "!=")], datagrams].map((is) => [
          ...is,
          nft.accept(),
        ]);
      // A server is to get a reset for a dead node's connection. But a datagram that stayed would leave an entry of conntrack
      // here, which would capture all later ones.
      const sent = isAlive ? [segments, datagrams] : [datagrams];
      return sent.map((is) => [...is, ...arriveWith(ttls.direct), ...sendTo(address)]);
    }),
    "reply-round": round ?? [],
  };
}
