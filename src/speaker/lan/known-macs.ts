/** Finds whose MAC address a frame has: this machine's, or that of a metallb-ts speaker that names it in the gossip. */

import type { MacAddress } from "../../protocols/ip/index.ts";
import type { InterfacePlan } from "../../protocols/layer2/index.ts";

const maxFormer = 10_000;

export class KnownMacs {
  /** By member and interface of this node. */
  readonly #heard = new Map<string, MacAddress>();
  #own: ReadonlySet<MacAddress> = new Set();
  #members: ReadonlyMap<MacAddress, string> = new Map();
  /** MAC addresses of speakers that have left the ring, up to a limit. */
  readonly #former = new Map<MacAddress, string>();

  /** Takes the MAC addresses of all interfaces, also of unused ones: their frames are received here too. */
  setInterfaces({ all }: Pick<InterfacePlan, "all">): void {
    this.#own = new Set(all.flatMap(({ mac }) => mac ?? []));
  }

  /** MAC address -> node, for all speakers that are alive. */
  setMembers(macs: ReadonlyMap<MacAddress, string>): void {
    for (const [mac, node] of this.#members) if (!macs.has(mac)) this.#former.set(mac, node);
    for (const [mac] of this.#former) {
      if (macs.has(mac) || this.#former.size > maxFormer) this.#former.delete(mac);
    }
    this.#members = macs;
  }

  isOwn(mac: MacAddress): boolean {
    return this.#own.has(mac);
  }

  /**
   * The node whose speaker names the MAC address; undefined: none. This proves only that the address belongs to that
   * node.
   */
  memberWith(mac: MacAddress): string | undefined {
    return this.#members.get(mac);
  }

  /** The same, also for a speaker that has left the ring: good for a message, but no proof. */
  nodeWith(mac: MacAddress): string | undefined {
    return this.#members.get(mac) ?? this.#former.get(mac);
  }

  /** Notes that the MAC address answered on an interface of this node. A member keeps the first one while it has it. */
  heard(mac: MacAddress, on: string): void {
    const node = this.memberWith(mac);
    if (node !== undefined && this.macOn(node, on) === undefined)
      this.#heard.set(`${node} ${on}`, mac);
  }

  /** The MAC address of a member in the network of an interface of this node; undefined: it has not answered there. */
  macOn(node: string, on: string): MacAddress | undefined {
    const mac = this.#heard.get(`${node} ${on}`);
    return mac !== undefined && this.memberWith(mac) === node ? mac : undefined;
  }
}
