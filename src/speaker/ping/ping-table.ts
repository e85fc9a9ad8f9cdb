/**
 * The table of nftables with the addresses of one family. It has no owner, as such a table makes the reload of a saved
 * firewall fail. So a lease ends its rules if the speaker is killed.
 */
import { type NetfilterProblem, NftTable } from "../../platform/linux/index.ts";
import { icmpNumbers } from "../../protocols/echo/index.ts";
import { addressBytes, type IpAddress } from "../../protocols/ip/index.ts";
import type { TableLayout, TableName } from "../../protocols/netfilter/index.ts";
import { pingRules, pingTable } from "./ping-rules.ts";

const [renewMs, leaseMs] = [5000, 15_000];

export class PingTable {
  readonly #layout: TableLayout;
  readonly #table: NftTable;
  readonly #renewal = setInterval(() => this.#renew(), renewMs);
  #addresses: readonly IpAddress[] = [];

  constructor(name: TableName, onFailure: (problem: NetfilterProblem) => void) {
    this.#layout = pingTable(name);
    this.#table = new NftTable(this.#layout, onFailure);
  }

  /** Only the differences reach the kernel. */
  setAddresses(addresses: readonly IpAddress[]): void {
    const table = this.#table;
    if (table.isLost) table.reset(this.#layout);
    for (const ip of this.#addresses) table.deleteElement("addresses", { key: addressBytes(ip) });
    for (const ip of addresses) table.setElement("addresses", { key: addressBytes(ip) });
    this.#addresses = addresses;
    table.setRules(pingRules(this.#layout.family, addresses));
    this.#commit();
  }

  close(): void {
    clearInterval(this.#renewal);
    this.#table.remove();
  }

  #renew(): void {
    if (this.#table.isLost) this.setAddresses(this.#addresses);
    else this.#commit();
  }

  #commit(): void {
    this.#table.setTimed("lease", [Uint8Array.of(icmpNumbers[this.#layout.family])], leaseMs);
    void this.#table.commit();
  }
}
