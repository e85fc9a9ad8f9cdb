/** Writes the ports whose new connections go on to other nodes if kube-proxy has no pod for them here (FWD-12). */
import type { NftTable } from "../../platform/linux/index.ts";
import { portKey, type ServedPort } from "../../protocols/netfilter/index.ts";

export class LocalPorts {
  readonly #table: NftTable;
  readonly #keys = new Map<string, readonly Uint8Array[]>();
  /** By key. While an address changes hands, two Services may have the same port. */
  readonly #users = new Map<string, number>();

  constructor(table: NftTable) {
    this.#table = table;
  }

  set(service: string, ports: readonly ServedPort[]): void {
    const keys = ports.map(portKey);
    for (const key of keys) this.#count(key, 1);
    for (const key of this.#keys.get(service) ?? []) this.#count(key, -1);
    if (keys.length > 0) this.#keys.set(service, keys);
    else this.#keys.delete(service);
  }

  #count(key: Uint8Array, change: 1 | -1): void {
    const users = (this.#users.get(key.join()) ?? 0) + change;
    if (users > 0) {
      this.#users.set(key.join(), users);
      this.#table.setElement("local", { key });
    } else {
      this.#users.delete(key.join());
      this.#table.deleteElement("local", { key });
    }
  }
}
