/** Pings for the fast detector, beside those of the prober, until they are answered or too old. */

import type { GossipCommand } from "./gossip-messages.ts";
import type { Member } from "./member.ts";
import { socketAddressOf, type PacketSender } from "./packet-sender.ts";

interface ExtraPing {
  readonly name: string;
  readonly sentMs: number;
}

export class ExtraPings {
  readonly #packets: PacketSender;
  readonly #forgottenAfterMs: number;
  readonly #bySeqNo = new Map<number, ExtraPing>();

  constructor(packets: PacketSender, forgottenAfterMs: number) {
    this.#packets = packets;
    this.#forgottenAfterMs = forgottenAfterMs;
  }

  begin(member: Member, helpers: readonly Member[], nowMs: number): GossipCommand[] {
    // The map is in order of age.
    for (const [known, { sentMs }] of this.#bySeqNo) {
      if (nowMs - sentMs <= this.#forgottenAfterMs) break;
      this.#bySeqNo.delete(known);
    }
    const seqNo = this.#packets.nextSeqNo();
    this.#bySeqNo.set(seqNo, { name: member.name, sentMs: nowMs });
    return [
      this.#packets.send(socketAddressOf(member), [this.#packets.pingOf(member.name, seqNo)]),
      ...helpers.map((helper) => this.#packets.pingThrough(member, helper, seqNo).command),
    ];
  }

  /**
   * Undefined if the ping is not one of these. The time of the answer is not reported, because these pings go to
   * members that were silent.
   */
  onAck(seqNo: number): GossipCommand | undefined {
    const ping = this.#bySeqNo.get(seqNo);
    this.#bySeqNo.delete(seqNo);
    return ping && { kind: "ping-answered", name: ping.name };
  }
}
