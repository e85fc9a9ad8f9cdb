/**
 * Sends probes to the neighbours (FWD-6). A probe is a reset from a foreign address to a port of a Service. It enters this
 * node by the loopback interface, and the rules of both nodes forward it there and back.
 */
import type { PathProofs } from "../../announce/forwarding/index.ts";
import { type CapturedPacket, CheckSocket } from "../../platform/linux/index.ts";
import { monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import type { Family } from "../../protocols/ip/index.ts";
import {
  type AddressAndPort,
  nodeNumber,
  probeSources,
  probeTtl,
} from "../../protocols/netfilter/index.ts";
import { ACK, decodeCheckPacket, encodeTcpPacket, RST } from "../../protocols/tcp/index.ts";
import { loopbackIndex, loopbackMac } from "./forwarding-trial.ts";

export interface ProverOptions {
  readonly family: Family;
  readonly nodeName: string;
  readonly proofs: PathProofs;
  /** Undefined: the family has no address. */
  readonly target: () => AddressAndPort | undefined;
  /** A path was proved or has failed, or probes cannot be sent. */
  readonly onChange: () => void;
}

export class PathProver {
  readonly #options: ProverOptions;
  readonly #proofs: PathProofs;
  readonly #timers = new NamedTimers<"probe" | "news">((name) =>
    name === "probe" ? this.#probe() : this.#report(),
  );
  readonly #ownNumber: number;
  #byNumber: ReadonlyMap<number, string> = new Map();
  /** It is open only while an answer is awaited, as the kernel runs its filter on each packet. */
  #socket: CheckSocket | undefined;
  #reported = "";

  constructor(options: ProverOptions) {
    this.#options = options;
    this.#proofs = options.proofs;
    this.#ownNumber = nodeNumber(options.nodeName);
  }

  setNeighbors(nodes: readonly string[]): void {
    this.#byNumber = new Map(nodes.map((node) => [nodeNumber(node), node]));
    this.#timers.set("probe", 0);
  }

  /** To be called when the kernel has rules for an address of the family. */
  resume(): void {
    if (this.#proofs.resume()) this.#timers.set("probe", 0);
  }

  close(): void {
    this.#timers.cancelAll();
    this.#closeSocket();
  }

  #probe(): void {
    const due = this.#proofs.takeDue(monotonicMs());
    if (due.length > 0) this.#sendAll(due);
    this.#report();
  }

  #sendAll(nodes: readonly string[]): void {
    const target = this.#options.target();
    if (target === undefined) return this.#proofs.pause();
    try {
      for (const node of nodes) this.#send(node, target);
      this.#proofs.sent();
    } catch (error) {
      this.#proofs.notSent((error as Error).message, monotonicMs());
    }
  }

  #send(node: string, { ip, port }: AddressAndPort): void {
    const { family } = this.#options;
    if (this.#socket === undefined) {
      this.#socket = new CheckSocket(family, (packet) => this.#take(packet));
      this.#socket.setChecks([this.#ownNumber]);
    }
    const from = { source: probeSources[family], sourcePort: 49_152 };
    const numbers = { seq: nodeNumber(node), ack: this.#ownNumber };
    const probe = { ...from, destination: ip, destinationPort: port, ...numbers, flags: RST | ACK };
    this.#socket.send(encodeTcpPacket(probe, probeTtl), loopbackIndex, loopbackMac);
  }

  #take({ bytes }: CapturedPacket): void {
    const ttl = bytes[this.#options.family === 4 ? 8 : 7];
    const node = this.#byNumber.get(decodeCheckPacket(bytes)?.seq ?? -1);
    if (node === undefined || ttl !== probeTtl - 2) return;
    this.#proofs.answered(node, monotonicMs());
    this.#timers.setOnce("news", 0);
  }

  #report(): void {
    const waitMs = this.#proofs.nextMs - monotonicMs();
    if (Number.isFinite(waitMs)) this.#timers.set("probe", Math.max(0, Math.ceil(waitMs)) + 1);
    if (!this.#proofs.isWaiting) this.#closeSocket();
    const states = (["proved", "failed"] as const).map((state) => this.#proofs.nodesThatAre(state));
    const news = [...states, this.#proofs.sendError].join(" ");
    if (news === this.#reported) return;
    this.#reported = news;
    this.#options.onChange();
  }

  #closeSocket(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }
}
