/**
 * An attacker without the key that receives all packets. It records those of a node, and sends them again unchanged
 * after the node has ended.
 */

import type { PacketMessage, SocketAddress } from "../../src/protocols/memberlist/index.ts";

export interface RecordedPacket {
  readonly from: SocketAddress;
  readonly to: SocketAddress;
  /** Or the words of a short heartbeat. */
  readonly messages: readonly PacketMessage[] | Uint32Array;
}

/** The last packets of each node. */
const maxPackets = 300;

export class RecordedPackets {
  readonly #byNode = new Map<number, RecordedPacket[]>();

  /** From now on the packets of this node are recorded. */
  follow(node: number): void {
    this.#byNode.set(node, []);
  }

  add(node: number, packet: RecordedPacket): void {
    const packets = this.#byNode.get(node);
    if (packets === undefined) return;
    packets.push(packet);
    if (packets.length > maxPackets) packets.shift();
  }

  of(node: number): readonly RecordedPacket[] {
    return this.#byNode.get(node) ?? [];
  }
}
