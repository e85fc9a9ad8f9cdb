/** The MAC addresses that metallb-ts speakers publish in the gossip. */
import type { MacAddress } from "../../protocols/ip/index.ts";
import { maxGossipedMacs } from "../../protocols/ring/index.ts";

export class GossipedMacs {
  #nodes: ReadonlyMap<MacAddress, string> = new Map();
  /** Number of MAC addresses by node. */
  readonly #counts = new Map<string, number>();

  /** Takes MAC address -> node, for all speakers that are alive. */
  set(nodes: ReadonlyMap<MacAddress, string>): void {
    this.#nodes = nodes;
    this.#counts.clear();
    for (const node of nodes.values()) this.#counts.set(node, (this.#counts.get(node) ?? 0) + 1);
  }

  isGossipedBy(node: string, mac: MacAddress): boolean {
    return this.#nodes.get(mac) === node;
  }

  /** Whether the node publishes all of its MAC addresses, and this one is not among them. */
  isExcludedBy(node: string, mac: MacAddress): boolean {
    return (
      (this.#counts.get(node) ?? maxGossipedMacs) < maxGossipedMacs && !this.isGossipedBy(node, mac)
    );
  }
}
