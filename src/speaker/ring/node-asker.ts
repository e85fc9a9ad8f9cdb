/**
 * Asks a node whether it lives, by a TCP connection: its kernel accepts or refuses it without any program. ARP would
 * not do, as virtual switches and EVPN answer it for machines that are off.
 */
import type { Socket } from "node:net";
import type { Node } from "../../model/kube/index.ts";
import type { AskedMember } from "../../protocols/ring/index.ts";
import { knock } from "../lan/knock.ts";

const defaultKubeletPort = 10_250;

export class NodeAsker {
  readonly #onAnswer: (node: string) => void;
  readonly #kubeletPorts = new Map<string, number>();
  /** The connections without an answer, by node. */
  readonly #open = new Map<string, Set<Socket>>();

  constructor(onAnswer: (node: string) => void) {
    this.#onAnswer = onAnswer;
  }

  setNode(name: string, node: Node | undefined): void {
    const port = kubeletPortOf(node);
    if (port === undefined) this.#kubeletPorts.delete(name);
    else this.#kubeletPorts.set(name, port);
  }

  /** Whether a request to the node has had no answer yet. */
  isWaitingFor(name: string): boolean {
    return this.#open.has(name);
  }

  /** The kubelet logs a connection without a request, so it is asked only if the port of gossip stays silent. */
  ask({ name, address, port }: AskedMember): void {
    const open = this.#open.get(name) ?? new Set();
    const kubelet = open.size > 1 ? [this.#kubeletPorts.get(name) ?? defaultKubeletPort] : [];
    this.#open.set(name, open);
    for (const one of [port, ...kubelet]) {
      const socket = knock(address, one, () => this.#answered(name));
      open.add(socket);
      socket.on("close", () => {
        open.delete(socket);
        if (open.size === 0 && this.#open.get(name) === open) this.#open.delete(name);
      });
    }
  }

  close(): void {
    for (const name of this.#open.keys()) this.#end(name);
  }

  #answered(name: string): void {
    this.#end(name);
    this.#onAnswer(name);
  }

  #end(name: string): void {
    for (const socket of this.#open.get(name) ?? []) socket.destroy();
    this.#open.delete(name);
  }
}

export function kubeletPortOf(node: Node | undefined): number | undefined {
  return node?.status?.daemonEndpoints?.kubeletEndpoint?.Port || undefined;
}
