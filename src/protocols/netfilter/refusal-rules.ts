/**
 * A pod that closes its port when it is told to end refuses the connections that still reach it. While it is being replaced,
 * its node drops these refusals. The client repeats its SYN after a second, and reaches the new pod (FWD-14).
 */
import type { Family } from "../ip/index.ts";
import { addressLengths, nft, type NftRule, packetFields } from "./expressions.ts";

/** After NAT, which has the priority 100, an answer has the Service's address and port as its source. */
export const refusalChain = { type: "filter", hook: "postrouting", priority: 110 } as const;

/** `isReset` matches a TCP segment with the flag RST. */
export function refusalRules(family: Family, isReset: NftRule): NftRule[] {
  const after = addressLengths[family] / 4;
  // Only the answer to a segment without an acknowledgement, which is a SYN, has the sequence number 0 (RFC 793, 3.4).
  const answersSyn = [nft.field(packetFields.tcpSequence), nft.is("==", new Uint8Array(4))];
  const isOfReplaced = [
    nft.field(packetFields.source(family)),
    nft.meta("protocol", after),
    nft.field(packetFields.sourcePort, after + 1),
    nft.isIn("replaced"),
  ];
  const isInForce = [nft.meta("protocol"), nft.isIn("lease")];
  return [[...isReset, ...answersSyn, ...isOfReplaced, ...isInForce, nft.drop()]];
}
