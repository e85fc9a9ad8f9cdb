/** Puts messages into packets, and adds gossip messages where there is room (ML-82, ML-90 to ML-94). */

import { addressFromBytes, formatAddress } from "../ip/index.ts";
import { BroadcastQueue, type Outgoing } from "./broadcast-queue.ts";
import type { GossipCommand } from "./gossip-messages.ts";
import { type Member, type SocketAddress, protocolMax } from "./member.ts";
import { pick, type Random } from "./probe-order.ts";
import type { IndirectPingCommand } from "./prober.ts";
import { retransmitLimit, type Timings } from "./timings.ts";
import {
  encodeMessage,
  gossipRoom,
  type IndirectPing,
  type PacketMessage,
  type Ping,
  piggybackRoom,
  type RoomSettings,
} from "./codec/index.ts";

export interface PacketSenderOptions {
  readonly name: string;
  readonly addr: Uint8Array;
  readonly port: number;
  readonly timings: Timings;
  readonly label?: Uint8Array;
  readonly isEncrypted: boolean;
  readonly random: Random;
}

const maxSeqNo = 0xffff_ffff;

export class PacketSender {
  readonly queue = new BroadcastQueue();
  readonly #options: PacketSenderOptions;
  readonly #room: RoomSettings;
  readonly #countMembers: () => number;
  #seqNo: number;

  constructor(options: PacketSenderOptions, countMembers: () => number) {
    const { label, isEncrypted, timings, random } = options;
    this.#options = options;
    this.#countMembers = countMembers;
    this.#room = {
      packetBytes: timings.udpBufferSize,
      isEncrypted,
      ...(label !== undefined && { label }),
    };
    this.#seqNo = Math.floor(random() * maxSeqNo);
  }

  /** The sequence number of the next ping. Each member has its own numbers (ML-176). */
  nextSeqNo(): number {
    this.#seqNo = this.#seqNo >= maxSeqNo ? 1 : this.#seqNo + 1;
    return this.#seqNo;
  }

  pingOf(node: string, seqNo: number): Ping {
    return { kind: "ping", seqNo, node, ...this.source() };
  }

  source(): Pick<Ping, "sourceAddr" | "sourcePort" | "sourceNode"> {
    const { addr, port, name } = this.#options;
    return { sourceAddr: addr, sourcePort: port, sourceNode: name };
  }

  enqueue(message: PacketMessage & { readonly node: string }): void {
    this.queue.add(message.node, outgoing(message));
  }

  /** A packet with these messages only. */
  send(to: SocketAddress, messages: readonly PacketMessage[]): GossipCommand {
    return { kind: "send", to, messages: messages.map(outgoing), withChecksum: false };
  }

  /**
   * A packet with this message and as many gossip messages as fit (ML-93). It has no checksum, because only the address
   * of the receiver is known, and not its version (ML-33).
   */
  sendWithBroadcasts(to: SocketAddress, message: PacketMessage): GossipCommand {
    const own = outgoing(message);
    const room = this.queue.size === 0 ? 0 : piggybackRoom(this.#room, own.bytes);
    const broadcasts = this.queue.take(room, this.#limit());
    return { kind: "send", to, messages: [own, ...broadcasts], withChecksum: false };
  }

  /** A ping and the suspicion in one packet, so that the suspect can refute it at once (ML-82). */
  pingSuspect(member: Member, seqNo: number): GossipCommand {
    const { name: node, incarnation } = member;
    const suspect = { kind: "suspect", incarnation, node, from: this.#options.name } as const;
    return sendTo(member, [this.pingOf(node, seqNo), suspect].map(outgoing));
  }

  /** Asks `helper` for an indirect ping of the member. The answer has the sequence number of this speaker (ML-83). */
  pingThrough({ name, addr, port }: Member, helper: Member, seqNo: number): IndirectPingCommand {
    const sendsNack = protocolMax(helper) >= 4;
    const target = { seqNo, target: addr, port, node: name, nack: sendsNack };
    const message = { kind: "indirect-ping", ...target, ...this.source() } as const;
    return { command: this.sendWithBroadcasts(socketAddressOf(helper), message), sendsNack };
  }

  /** Sends the message to each member now. */
  sendToAll(members: readonly Member[], message: PacketMessage): GossipCommand[] {
    const messages = [outgoing(message)];
    return members.map((member) => sendTo(member, messages));
  }

  /** One round of gossip: a few random members get the next messages of the queue (ML-90). */
  round(recipients: readonly Member[]): GossipCommand[] {
    const { timings, random } = this.#options;
    const room = gossipRoom(this.#room);
    return pick(recipients, timings.gossipNodes, random).flatMap((member) => {
      const messages = this.queue.take(room, this.#limit());
      return messages.length === 0 ? [] : [sendTo(member, messages)];
    });
  }

  #limit(): number {
    return retransmitLimit(this.#options.timings, this.#countMembers());
  }
}

export function socketAddressOf({ address, port }: Member): SocketAddress {
  return { address, port };
}

/** The address for the answer: the one in the message, or else the sender of the packet (ML-86). */
export function sourceOf(
  { sourceAddr, sourcePort }: Ping | IndirectPing,
  from: SocketAddress,
): SocketAddress {
  const address = sourceAddr && addressFromBytes(sourceAddr);
  if (address === undefined || !sourcePort) return from;
  return { address: formatAddress(address), port: sourcePort };
}

function sendTo(member: Member, messages: readonly Outgoing[]): GossipCommand {
  const withChecksum = protocolMax(member) >= 5;
  return { kind: "send", to: socketAddressOf(member), messages, withChecksum };
}

function outgoing(message: PacketMessage): Outgoing {
  return { message, bytes: encodeMessage(message) };
}
