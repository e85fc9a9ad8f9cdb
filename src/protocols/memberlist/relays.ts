/** Indirect pings that this speaker sends for other members (ML-87). */

import { type GossipCommand, setTimer } from "./gossip-messages.ts";
import type { SocketAddress } from "./member.ts";
import type { PacketMessage } from "./codec/index.ts";

interface Relay {
  /** The member that asked for the ping, and its sequence number. */
  readonly to: SocketAddress;
  readonly seqNo: number;
  readonly wantsNack: boolean;
}

/** Further requests get no answer. */
const maxRelays = 4096;
const timerPrefix = "relay-";

export class Relays {
  readonly #waitMs: number;
  readonly #relays = new Map<number, Relay>();

  /** `waitMs` is the time that the member has for its answer. */
  constructor(waitMs: number) {
    this.#waitMs = waitMs;
  }

  /** Begins an indirect ping with this speaker's own number `seqNo`. Undefined if too many are open. */
  begin(seqNo: number, relay: Relay): GossipCommand | undefined {
    if (this.#relays.size >= maxRelays) return undefined;
    this.#relays.set(seqNo, relay);
    return setTimer(`${timerPrefix}${seqNo}`, this.#waitMs);
  }

  /** The answer for the member that asked. Undefined if the number belongs to another ping. */
  onAck(
    seqNo: number,
  ): { readonly to: SocketAddress; readonly message: PacketMessage } | undefined {
    const relay = this.#relays.get(seqNo);
    if (relay === undefined) return undefined;
    this.#relays.delete(seqNo);
    return { to: relay.to, message: { kind: "ack", seqNo: relay.seqNo } };
  }

  onTimer(
    name: string,
  ): { readonly to: SocketAddress; readonly message: PacketMessage } | undefined {
    if (!name.startsWith(timerPrefix)) return undefined;
    const seqNo = Number(name.slice(timerPrefix.length));
    const relay = this.#relays.get(seqNo);
    if (relay === undefined) return undefined;
    this.#relays.delete(seqNo);
    if (!relay.wantsNack) return undefined;
    return { to: relay.to, message: { kind: "nack", seqNo: relay.seqNo } };
  }

  static cancelTimer(seqNo: number): GossipCommand {
    return { kind: "cancel-timer", name: `${timerPrefix}${seqNo}` };
  }
}
