/** Which speakers are in a network with a node, by the subnets that they publish. These speakers receive its answers. */
import {
  formatPrefix,
  type IpAddress,
  type Prefix,
  prefixContains,
} from "../../protocols/ip/index.ts";

const noNames: ReadonlySet<string> = new Set();

interface Network {
  readonly subnet: Prefix;
  readonly names: Set<string>;
}

export class Neighbours {
  readonly #addressesOf = new Map<string, readonly IpAddress[]>();
  #networks: readonly Network[] = [];
  #subnetsText = "";
  /** By node, computed on demand. Nodes in one network share a set. */
  readonly #of = new Map<string, ReadonlySet<string>>();

  /** Takes a node's own addresses; none: the node was deleted. */
  setNode(name: string, addresses: readonly IpAddress[]): void {
    this.#of.delete(name);
    if (addresses.length > 0) this.#addressesOf.set(name, addresses);
    else this.#addressesOf.delete(name);
  }

  /**
   * Takes the subnets of each speaker's working interfaces. Speakers that do not publish them have no entry. Returns
   * whether they changed.
   */
  setSubnets(subnetsOf: ReadonlyMap<string, readonly Prefix[]>): boolean {
    const texts = [...subnetsOf].map(([name, subnets]) => [name, ...subnets.map(formatPrefix)]);
    const subnetsText = JSON.stringify(texts.map((words) => words.join(" ")).sort());
    if (subnetsText === this.#subnetsText) return false;
    this.#subnetsText = subnetsText;
    const networks = new Map<string, Network>();
    for (const [name, subnets] of subnetsOf) {
      for (const subnet of subnets) {
        const text = formatPrefix(subnet);
        const network = networks.get(text) ?? { subnet, names: new Set() };
        networks.set(text, network);
        network.names.add(name);
      }
    }
    this.#networks = [...networks.values()];
    this.#of.clear();
    return true;
  }

  /**
   * Speakers that have a subnet with one of the node's own addresses, possibly including itself; empty: none is known.
   */
  of(node: string): ReadonlySet<string> {
    const known = this.#of.get(node);
    if (known !== undefined) return known;
    const addresses = this.#addressesOf.get(node) ?? [];
    const [first, ...more] = this.#networks
      .filter(({ subnet }) => addresses.some((ip) => prefixContains(subnet, ip)))
      .map(({ names }) => names);
    const found =
      more.length === 0
        ? first
        : new Set([...(first ?? []), ...more.flatMap((names) => [...names])]);
    this.#of.set(node, found ?? noNames);
    return found ?? noNames;
  }
}
