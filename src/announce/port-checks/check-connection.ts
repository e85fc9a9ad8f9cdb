/**
 * One TCP connection of a port check, as a state machine. It never completes the handshake, so no application sees it
 * (PORT-2). The kernel cannot make this connection: it would complete it, and kube-proxy of the own node would send it to
 * a pod directly, and not by the owner of the address.
 */
import { isSameAddress } from "../../protocols/ip/index.ts";
import {
  ACK,
  type CheckPacket,
  type IcmpRefusal,
  RST,
  SYN,
  type TcpEnds,
  type TcpSegment,
} from "../../protocols/tcp/index.ts";

export type ConnectionOutcome = "answered" | "reset" | IcmpRefusal | "silent";

export interface ConnectionStep {
  readonly send?: readonly TcpSegment[];
  /** Call `onTimer` after this time. It replaces the previous timer. */
  readonly timerMs?: number;
  /** The connection is over. */
  readonly outcome?: ConnectionOutcome;
}

/** The wait after each SYN. Three may be lost, and an answer may take 8 s. */
const synWaitsMs = [1000, 1000, 2000, 4000];

type Segment = Extract<CheckPacket, { kind: "segment" }>;

export class CheckConnection {
  readonly #ends: TcpEnds;
  readonly #id: number;
  #syns = 0;

  /** `id` is the first sequence number: a random multiple of 4. */
  constructor(ends: TcpEnds, id: number) {
    this.#ends = ends;
    this.#id = id;
  }

  /** The first call opens the connection. */
  onTimer(): ConnectionStep {
    const timerMs = synWaitsMs[this.#syns++];
    if (timerMs === undefined) return { outcome: "silent" };
    return { send: [this.#segment(SYN, this.#id)], timerMs };
  }

  /** Takes a packet that has the id of this check. */
  onPacket(packet: CheckPacket): ConnectionStep {
    if (packet.kind !== "segment") {
      return packet.sourcePort === this.#ends.sourcePort ? { outcome: packet.kind } : {};
    }
    if (!this.#isFromServer(packet)) return {};
    if ((packet.flags & RST) !== 0) return { outcome: "reset" };
    if ((packet.flags & SYN) === 0) return {};
    // The reset frees the server's backlog and the NAT state on the way. If it is lost, the server repeats its answer,
    // and the kernel of this node resets that, as the port is closed by then.
    return { send: [this.#segment(RST, this.#id + 1)], outcome: "answered" };
  }

  /** If the pod runs on this node, its answer is also seen on the way to the owner, with the pod's own address. */
  #isFromServer({ source, sourcePort, destinationPort, flags }: Segment): boolean {
    return (
      (flags & ACK) !== 0 &&
      isSameAddress(source, this.#ends.destination) &&
      sourcePort === this.#ends.destinationPort &&
      destinationPort === this.#ends.sourcePort
    );
  }

  #segment(flags: number, seq: number): TcpSegment {
    return { ...this.#ends, flags, seq, ack: 0 };
  }
}
