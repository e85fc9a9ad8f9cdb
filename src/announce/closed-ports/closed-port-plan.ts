/** Follows what this node announces, and keeps a table for each family with an address (CLS-1, CLS-2). */
import { isSameValue } from "../../base/index.ts";
import type { Node } from "../../model/kube/index.ts";
import { type Family, formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import {
  addressElement,
  closedPortTable,
  portKey,
  type ServedPort,
  type WantedTable,
} from "../../protocols/netfilter/index.ts";
import type { KnownService } from "../announcing/index.ts";
import { isShared } from "../election/index.ts";

interface Cluster {
  serviceOf(service: string): KnownService | undefined;
  announcedServices(): readonly string[];
  readonly nodes: ReadonlyMap<string, Node>;
}

const ipvsInterface = "kube-ipvs0";

export class ClosedPortPlan {
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #tables = new Map<Family, WantedTable>();
  /** Their ports may be on an address that this node announces for another Service. */
  readonly #sharers = new Set<string>();
  #announced: ReadonlySet<string> = new Set();
  #ownAddresses: readonly string[] = [];
  #hasIpvs = false;

  constructor(cluster: Cluster, tableName: string) {
    this.#cluster = cluster;
    this.#name = tableName;
  }

  /** Returns whether the tables may have changed. */
  serviceChanged(key: string): boolean {
    const wasSharer = this.#sharers.delete(key);
    const known = this.#cluster.serviceOf(key);
    if (known && isShared(known.view)) this.#sharers.add(key);
    return wasSharer || this.#sharers.has(key) || this.#announced.has(key);
  }

  /** Returns whether the tables may have changed. */
  setInterfaces(all: readonly NetworkInterface[]): boolean {
    const before = [this.#hasIpvs, this.#ownAddresses];
    const others = all.filter(({ name }) => name !== ipvsInterface);
    const hasIpvs = others.length < all.length;
    if (hasIpvs !== this.#hasIpvs) this.#tables.clear();
    this.#hasIpvs = hasIpvs;
    // Each pod brings an interface with a link-local address.
    this.#ownAddresses = others
      .flatMap(({ addresses }) => addresses)
      .filter((text) => !text.startsWith("fe80:"));
    return !isSameValue(before, [hasIpvs, this.#ownAddresses]);
  }

  /** Edits the last table, unless a new one is asked for. Undefined: the family needs none. */
  table(family: Family, isAnew: boolean): WantedTable | undefined {
    this.#announced = new Set(this.#cluster.announcedServices());
    const addresses = this.#addresses(family);
    if (isAnew || addresses.size === 0) this.#tables.delete(family);
    if (addresses.size === 0) return undefined;
    const table =
      this.#tables.get(family) ?? closedPortTable({ family, name: this.#name }, this.#hasIpvs);
    this.#tables.set(family, table);
    const ports = [...this.#announced.union(this.#sharers)]
      .flatMap((key) => portsOf(this.#cluster.serviceOf(key)))
      .filter(({ ip }) => addresses.has(formatAddress(ip)));
    table.setElementsOf(
      "all",
      "addresses",
      Array.from(addresses.values(), (ip) => addressElement(ip)),
    );
    table.setElementsOf(
      "all",
      "ports",
      ports.map((port) => ({ key: portKey(port) })),
    );
    return table;
  }

  /** Some pools hold the address of a node on purpose. Its other ports, such as that of SSH, must stay open. */
  #addresses(family: Family): Map<string, IpAddress> {
    const ips = [...this.#announced].flatMap((key) => this.#cluster.serviceOf(key)?.ips ?? []);
    const found = new Map(
      ips.filter((ip) => ip.family === family).map((ip) => [formatAddress(ip), ip]),
    );
    for (const text of this.#ownAddresses) found.delete(text);
    for (const { status } of this.#cluster.nodes.values())
      for (const { address } of status?.addresses ?? []) found.delete(address);
    return found;
  }
}

function portsOf(service: KnownService | undefined): ServedPort[] {
  return (service?.ips ?? []).flatMap((ip) =>
    service!.view.ports.map(({ port, protocol = "TCP" }) => ({ ip, port, protocol }) as ServedPort),
  );
}
