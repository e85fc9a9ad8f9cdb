/** What the parts of the fast detector need from gossip. */

import {
  type GossipCommand,
  isUsable,
  type Member,
  type SocketAddress,
} from "../../memberlist/index.ts";
import { type DetectorMessage, encodeDetectorMessage } from "./detector-messages.ts";
import { decodeSpeakerMeta } from "../speaker-meta.ts";

/**
 * Ask for the hardware address of this neighbour now, by ARP or NDP. A packet was sent to it, and the kernel may have
 * asked without an answer a moment ago, after which it waits for a second.
 */
export interface ResolveCommand {
  readonly kind: "resolve";
  readonly address: string;
}

/** Ask the node of a member whether it answers. The event `node-checked` brings the result. */
export interface CheckNodeCommand {
  readonly kind: "check-node";
  readonly node: string;
}

export interface NodeAnswer {
  readonly isSilent: boolean;
  /** The default gateway is in the node's network and answers, so this speaker is not cut off from that network. */
  readonly gatewayAnswers?: boolean;
}

/** What every part of a ring needs of its gossip. */
export interface GossipTools {
  /** The name of this speaker, which is that of its node. */
  readonly name: string;
  members(): ReadonlyMap<string, Member>;
  /** A message that only metallb-ts speakers read. */
  user(to: SocketAddress, payload: Uint8Array): GossipCommand;
}

export interface DetectorTools extends GossipTools {
  /** The first sequence number of this process. It is above those of every earlier process of this speaker. */
  readonly firstSeq: number;
  /** Random bytes of this process for its short heartbeats. Absent: it sends none. */
  readonly shortSecret?: Uint8Array | undefined;
  isResting?(nowMs: number): boolean;
  /** Whether each inquiry asks the member's node too. */
  readonly checksNodes?: boolean;
  /** No member is declared dead for a shorter silence. Absent: two missing heartbeats and an inquiry decide. */
  readonly failoverMs?: number | undefined;
  /** Whether this speaker has heard nobody for a while. */
  isDeaf?(nowMs: number): boolean;
  /** Whether the member's node did not answer the requests that go with pings, or was not asked lately. */
  isNodeDoubted?(name: string, nowMs: number): boolean;
  /** Whether the death of the member would move the addresses of a node that answers. */
  isDeathHarmful?(name: string, nowMs: number): boolean;
  /** Pings the member, directly and through `helpers`. "ping-answered" follows if it answers. */
  ping(name: string, helpers: readonly Member[], nowMs: number): GossipCommand[];
  declareDead(name: string, nowMs: number): GossipCommand[];
  /** Refutes that this speaker died with `incarnation`. `to` gets the refutation first. */
  refute(incarnation: number, to: SocketAddress, nowMs: number): GossipCommand[];
  /** Exchanges the tables of members, unless an exchange with `to` or too many others are open. */
  exchange(to: SocketAddress): GossipCommand[];
  /** A checksum of the claims that this speaker knows; 0: none. */
  claimsChecksum(): number;
  /** The time in which a gossip message is likely to reach all members. */
  broadcastMs(): number;
}

export function sendMessage(
  tools: DetectorTools,
  to: SocketAddress,
  message: DetectorMessage,
): GossipCommand {
  return tools.user(to, encodeDetectorMessage(message));
}

/** The names of the members that send heartbeats and may therefore watch each other. */
export function heartbeatSenders(members: ReadonlyMap<string, Member>): string[] {
  return [...members.values()]
    .filter((member) => isUsable(member) && sendsHeartbeats(member))
    .map(({ name }) => name);
}

/** Whether this is a metallb-ts speaker whose fast detector is on. */
export function sendsHeartbeats(member: Member): boolean {
  return (decodeSpeakerMeta(member.meta)?.heartbeatMs ?? 0) > 0;
}
