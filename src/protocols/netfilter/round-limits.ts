/**
 * The rules that decide whether an unknown segment may go round the nodes (FWD-15). A scan or a flood sends each segment once,
 * and a connection repeats one that is lost. So the first segment is only noted, and the second goes round. Rounds that find
 * their connection cost nothing from the budget, so a move of many connections is not slowed down.
 *
 * No speaker has to know where connections are, so this holds through restarts, stalls and a router's rehashing.
 */
import { protocolNumbers } from "./detour-rules.ts";
import { nft, type NftRule } from "./expressions.ts";
import {
  type ForwardingSetup,
  isNew,
  isProtocol,
  stepsOf,
  tcpFlagBits,
  tcpFlags,
} from "./forwarding-rules.ts";

/** The frames per second that a node may spend on rounds that find nothing. */
export const roundBudgets = {
  /** Above this a first segment never goes round, not even right after a move. */
  firstSegments: 250,
  usual: 1000,
  /** After a node has come or gone, the clients of its connections are to get their resets soon. */
  settling: 20_000,
} as const;

/** A round passes each node twice at most. */
export function roundsFor(frames: number, { path }: Pick<ForwardingSetup, "path">): number {
  return Math.ceil(frames / (2 * ((path?.others ?? 0) + 1)));
}

/** By chain. `may-go-round` returns if the packet may, and `in-vain` is for a segment that has come back. */
export function roundLimitRules(setup: ForwardingSetup): Record<string, readonly NftRule[]> {
  const steps = stepsOf(setup.family);
  const [destination, connection] = [steps.destination, steps.connection("TCP")];
  const protocol = nft.meta("protocol");
  const isOver = (frames: number) => nft.rateIs("over", roundsFor(frames, setup));
  const isNoTcp = isProtocol(protocolNumbers.TCP, "!=");
  const isCalm = [protocol, nft.isNotIn("busy")];
  return {
    "may-go-round": [
      // An ICMP error does not show its connection to a rule.
      [...isNoTcp, nft.rateIs("within", roundsFor(roundBudgets.usual, setup)), nft.return()],
      [...isNoTcp, nft.goTo("likely")],
      [...connection, nft.isIn("found"), ...connection, nft.remember("found"), nft.return()],
      [...connection, nft.isIn("strays"), nft.goTo("likely")],
      [...connection, nft.isIn("seen"), nft.goTo("admit")],
      [...connection, nft.isIn("recent"), nft.goTo("admit")],
      [nft.jump("note")],
      // Unknown segments are expected now, and need not wait for their retransmission.
      [...isCalm, destination, nft.isIn("moved"), nft.goTo("admit")],
      [...isCalm, protocol, nft.isIn("hold"), nft.goTo("admit")],
      // A reset is not repeated, and a note in `recent` may end before the repetition comes.
      [
        ...connection,
        nft.isIn("seen"),
        destination,
        nft.isNotIn("moved"),
        ...tcpFlags(tcpFlagBits.rst, "=="),
        nft.drop(),
      ],
      [nft.goTo("likely")],
    ],
    note: [
      [...connection, nft.remember("seen"), nft.return()],
      [...connection, nft.remember("recent")],
    ],
    admit: [
      [protocol, nft.isIn("flooded"), nft.goTo("all-likely")],
      [...connection, nft.remember("found")],
    ],
    "in-vain": [
      [...connection, nft.forget("found")],
      // An invalid FIN or RST comes back also if some node has its connection.
      [...isNew, protocol, nft.isNotIn("hold"), ...connection, nft.remember("strays")],
      [isOver(roundBudgets.firstSegments), protocol, nft.remember("busy")],
      [
        protocol,
        nft.isIn("settling"),
        isOver(roundBudgets.settling),
        protocol,
        nft.remember("flooded"),
      ],
      [
        protocol,
        nft.isNotIn("settling"),
        isOver(roundBudgets.usual),
        protocol,
        nft.remember("flooded"),
      ],
    ],
  };
}
