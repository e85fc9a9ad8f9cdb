/**
 * Finds conflicts that need no request on the network: a Service address that is a node's own, or two interfaces in
 * one network that both answer.
 */

import {
  formatAddress,
  type IpAddress,
  type MacAddress,
  parsePrefix,
  prefixContains,
} from "../../protocols/ip/index.ts";
import {
  hasCarrier,
  type InterfacePlan,
  type NetworkInterface,
} from "../../protocols/layer2/index.ts";
import { oneInterface, type OwnedService } from "../../announce/wire-checks/index.ts";
import type { NodeAddresses } from "./node-addresses.ts";

export interface SetupConflict {
  readonly reason: "NodeAddress" | "TwoInterfaces";
  readonly message: string;
}

/** Interfaces that are in one network. */
interface Network {
  readonly names: readonly string[];
  /** Absent: the interfaces have no subnet in common, but one received frames of the other. */
  readonly subnet?: string;
}

export class SetupConflicts {
  readonly #self: string;
  readonly #nodes: Pick<NodeAddresses, "at">;
  /** Interfaces that answer, by name. */
  #interfaces: ReadonlyMap<string, NetworkInterface> = new Map();
  /** This machine's addresses, each with its interface. */
  #own: ReadonlyMap<string, string> = new Map();
  #shared: readonly Network[] = [];
  #heard: readonly Network[] = [];
  #known = "";

  constructor(self: string, nodes: Pick<NodeAddresses, "at">) {
    this.#self = self;
    this.#nodes = nodes;
  }

  /** Returns whether conflicts may have changed. Most changes of interfaces do not matter: pods come and go. */
  setInterfaces({ all, arp, ndp }: Pick<InterfacePlan, "all" | "arp" | "ndp">): boolean {
    const answering = [...arp, ...ndp].filter(hasCarrier);
    this.#interfaces = new Map(answering.map((nic) => [nic.name, nic]));
    this.#heard = this.#heard.filter(({ names }) =>
      names.every((name) => this.#interfaces.has(name)),
    );
    this.#shared = sharedNetworks([...this.#interfaces.values()]);
    // A kernel answers for the addresses of all its interfaces. Interfaces without ARP are excluded: kube-proxy puts
    // Service addresses there.
    const known = all.filter(({ isUp, hasNoArp }) => isUp && !hasNoArp);
    const places = known.flatMap(({ name, addresses }) =>
      addresses.map((ip) => [ip, name] as const),
    );
    this.#own = new Map(places.filter(([ip]) => !ip.startsWith("fe80:")));
    return this.#hasChanged();
  }

  /**
   * Takes a frame that one interface of this machine sent and another received. Returns whether this shows a new common
   * network.
   */
  ownFrameReceived(mac: MacAddress, on: string): boolean {
    const sender = [...this.#interfaces.values()].find((nic) => nic.mac === mac)?.name;
    if (sender === undefined || sender === on || !this.#interfaces.has(on)) return false;
    const names = [sender, on].sort();
    const isKnown = this.#networks().some((network) =>
      names.every((name) => network.names.includes(name)),
    );
    if (isKnown) return false;
    this.#heard = [...this.#heard, { names }];
    return true;
  }

  /**
   * The conflicts of a Service. For a Service of another node these are only addresses of this machine, which the owner
   * cannot know.
   */
  of({ ips, owner, interfaces }: OwnedService): readonly SetupConflict[] {
    const isOwn = owner === this.#self;
    const taken = ips.flatMap((ip) => this.#nodeWith(formatAddress(ip), isOwn) ?? []);
    return isOwn ? [...taken, ...this.#twoInterfaces(ips, interfaces)] : taken;
  }

  #nodeWith(ip: string, isOwn: boolean): SetupConflict | undefined {
    const said = this.#nodes.at(ip);
    const here = this.#own.get(ip);
    if (said === undefined ? here === undefined : !isOwn) return undefined;
    const [node, place] = said === undefined ? [this.#self, `on ${here}`] : [said.node, said.type];
    return { reason: "NodeAddress", message: nodeAddressText(ip, node, place) };
  }

  #twoInterfaces(ips: readonly IpAddress[], named: OwnedService["interfaces"]): SetupConflict[] {
    return this.#networks().flatMap(({ names: all, subnet }) => {
      const names = all.filter((name) => named?.has(name) ?? true);
      const hasClients = named !== undefined || names.some((name) => this.#facesClients(name, ips));
      if (names.length < 2 || !hasClients) return [];
      const macs = names.map((name) => `${name} (${this.#interfaces.get(name)?.mac})`);
      const message =
        `${macs.join(" and ")} of node "${this.#self}" are in one network` +
        `${subnet === undefined ? "" : `, ${subnet}`}, and each answers for ${ips.map(formatAddress).join(", ")}: ` +
        `clients use either, and what comes in by the wrong one may be lost; ${oneInterface}`;
      return [{ reason: "TwoInterfaces", message }];
    });
  }

  /**
   * Whether the interface is in the network of the addresses or of the node. Others may be joined inside the node, as the two
   * bridges of Weave Net are, where no client asks.
   */
  #facesClients(name: string, ips: readonly IpAddress[]): boolean {
    const { subnets = [], addresses = [] } = this.#interfaces.get(name) ?? {};
    const prefixes = subnets.flatMap((subnet) => parsePrefix(subnet) ?? []);
    return (
      prefixes.some((prefix) => ips.some((ip) => prefixContains(prefix, ip))) ||
      addresses.some((address) => this.#nodes.at(address)?.node === this.#self)
    );
  }

  #networks(): readonly Network[] {
    return [...this.#shared, ...this.#heard];
  }

  #hasChanged(): boolean {
    const reported = JSON.stringify([this.#networks(), [...this.#own]]);
    const hasChanged = reported !== this.#known;
    this.#known = reported;
    return hasChanged;
  }
}

export function nodeAddressText(ip: string, node: string, place: string): string {
  return (
    `${ip} is the own address of node "${node}" (${place}): take it out of the pool, ` +
    "or that node is cut off when another one announces it"
  );
}

/** Interfaces with the same subnet. Subnets with a single address and link-local ones do not show a common network. */
function sharedNetworks(interfaces: readonly NetworkInterface[]): Network[] {
  const names = new Map<string, string[]>();
  for (const { name, subnets = [] } of interfaces) {
    for (const subnet of subnets) names.set(subnet, [...(names.get(subnet) ?? []), name]);
  }
  return [...names].flatMap(([subnet, all]) =>
    all.length > 1 && isLan(subnet) ? [{ names: all.sort(), subnet }] : [],
  );
}

function isLan(subnet: string): boolean {
  const prefix = parsePrefix(subnet);
  if (prefix === undefined || subnet.startsWith("fe80:") || subnet.startsWith("169.254."))
    return false;
  return prefix.bits < (prefix.family === 4 ? 32 : 128);
}
