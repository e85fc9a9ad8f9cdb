/** Which nodes have an interface in the subnet of an address, by what their speakers publish. Its clients ask there. */
import {
  type Family,
  formatPrefix,
  type IpAddress,
  type Prefix,
  prefixContains,
} from "../../protocols/ip/index.ts";
import { type AnsweringAbility, formatAbility } from "../../protocols/layer2/index.ts";

export interface AddressNetwork {
  /** The smallest subnet of any node that contains the address. */
  readonly subnet: string;
  /** Nodes with an interface in such a subnet, also one whose link has failed. */
  readonly nodes: ReadonlySet<string>;
  /** The subset of `nodes` whose link is up and has been for a while, by name. */
  readonly connected: ReadonlySet<string>;
}

interface Members {
  readonly nodes: Set<string>;
  readonly connected: Set<string>;
}

interface SubnetsOfLength {
  readonly family: Family;
  readonly hostBits: bigint;
  /** The text of each, by its address without the host bits. */
  readonly texts: Map<bigint, string>;
}

export class AddressNetworks {
  #abilities: ReadonlyMap<string, AnsweringAbility> = new Map();
  #text = "";
  readonly #bySubnet = new Map<string, Members>();
  /** The prefix lengths that occur, the longest first. So a search does not grow with the number of subnets. */
  #lengths: readonly SubnetsOfLength[] = [];
  /** By the subnets that contain an address. */
  readonly #found = new Map<string, AddressNetwork>();

  /** Returns whether anything has changed. */
  set(abilities: ReadonlyMap<string, AnsweringAbility>): boolean {
    const names = [...abilities.keys()].sort();
    const text = names
      .map((name) => `${name} ${formatAbility(abilities.get(name)!, Infinity)}`)
      .join("\n");
    if (text === this.#text) return false;
    [this.#abilities, this.#text] = [abilities, text];
    this.#bySubnet.clear();
    this.#found.clear();
    const lengths = new Map<string, SubnetsOfLength>();
    for (const name of names) {
      for (const { link, subnets } of abilities.get(name)!.interfaces.values()) {
        for (const subnet of link === "gone" ? [] : subnets) {
          addSubnet(lengths, subnet);
          this.#add(formatPrefix(subnet), name, link === "up");
        }
      }
    }
    this.#lengths = [...lengths.values()].sort((a, b) => Number(a.hostBits - b.hostBits));
    return true;
  }

  #add(subnet: string, node: string, isConnected: boolean): void {
    const members = this.#bySubnet.get(subnet) ?? { nodes: new Set(), connected: new Set() };
    this.#bySubnet.set(subnet, members);
    members.nodes.add(node);
    if (isConnected) members.connected.add(node);
  }

  /** Undefined if no node is in its subnet, as for a pool that a router reaches. */
  of(ip: IpAddress): AddressNetwork | undefined {
    const subnets: string[] = [];
    for (const { family, hostBits, texts } of this.#lengths) {
      const text = family === ip.family ? texts.get(ip.value >> hostBits) : undefined;
      if (text !== undefined) subnets.push(text);
    }
    const [subnet] = subnets;
    if (subnet === undefined) return undefined;
    const key = subnets.join();
    const known = this.#found.get(key);
    if (known !== undefined) return known;
    const all = (field: keyof Members): ReadonlySet<string> =>
      new Set(subnets.flatMap((text) => [...this.#bySubnet.get(text)![field]]).sort());
    const network = { subnet, nodes: all("nodes"), connected: all("connected") };
    this.#found.set(key, network);
    return network;
  }

  abilityOf(node: string): AnsweringAbility | undefined {
    return this.#abilities.get(node);
  }

  /** The names of the node's interfaces in the subnet. */
  interfacesOf(node: string, ip: IpAddress): readonly string[] {
    const all = [...(this.#abilities.get(node)?.interfaces.values() ?? [])];
    return all.flatMap(({ name, subnets }) =>
      subnets.some((subnet) => prefixContains(subnet, ip)) ? name : [],
    );
  }

  /** Whether the node is known to have no address in the subnet. MetalLB speakers publish none, and a long list is cut. */
  isOutside(node: string, ip: IpAddress): boolean {
    const ability = this.#abilities.get(node);
    return (
      ability !== undefined && ability.others !== "any" && this.of(ip)?.nodes.has(node) === false
    );
  }
}

function addSubnet(lengths: Map<string, SubnetsOfLength>, subnet: Prefix): void {
  const { family, bits, first } = subnet;
  const hostBits = BigInt((family === 4 ? 32 : 128) - bits);
  const ofLength = lengths.get(`${family} ${bits}`) ?? { family, hostBits, texts: new Map() };
  lengths.set(`${family} ${bits}`, ofLength);
  ofLength.texts.set(first >> hostBits, formatPrefix(subnet));
}

interface OutsideSetup {
  /** The nodes in the subnet, as a text. */
  readonly inside: string;
  /** The speakers read the ConfigMap of v0.9.5, which has no advertisements. */
  readonly isLegacy: boolean;
  readonly isSubnetAware: boolean;
}

/** What to do about an owner outside of the subnet of its address. */
export function outsideSubnetFix({ inside, isLegacy, isSubnetAware }: OutsideSetup): string {
  if (isLegacy)
    return `run the Service's pods only on ${inside}, or change to custom resources and set metallb-ts/subnet-aware: "true" on the pool`;
  return isSubnetAware
    ? `metallb-ts/subnet-aware is set, but no node in the subnet may announce it: check that the L2Advertisement selects ${inside}, that the node is not excluded, and with externalTrafficPolicy Local that it has a pod`
    : `set the annotation metallb-ts/subnet-aware: "true" on the pool or its L2Advertisement, or limit the L2Advertisement to ${inside} with nodeSelectors`;
}
