/**
 * The solicited-node groups that one interface has joined, each for as long as an announced address needs it (L2-111).
 */

import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { solicitedNodeGroup } from "../../protocols/layer2/index.ts";

/** Group memberships of one interface. `join` throws if the kernel refuses. */
export interface GroupMemberships {
  join(group: IpAddress): void;
  leave(group: IpAddress): void;
  close(): void;
}

interface Group {
  readonly group: IpAddress;
  users: number;
}

/**
 * Addresses with the same last 24 bits share a group: it is joined for the first and left after the last of them.
 * `joinNext` joins one group at a time, because the kernel searches all groups of the interface for each: two thousand
 * take a tenth of a second, ten thousand some seconds.
 */
export class SolicitedNodeGroups {
  readonly #memberships: GroupMemberships;
  readonly #groups = new Map<string, Group>();
  readonly #toJoin = new Map<string, IpAddress>();

  constructor(memberships: GroupMemberships) {
    this.#memberships = memberships;
  }

  /** Adds an address that was not added yet. */
  add(ip: IpAddress): void {
    const group = solicitedNodeGroup(ip);
    const text = formatAddress(group);
    const known = this.#groups.get(text) ?? { group, users: 0 };
    this.#groups.set(text, known);
    known.users++;
    if (known.users === 1) this.#toJoin.set(text, group);
  }

  /** Removes an address that was added. */
  remove(ip: IpAddress): void {
    const text = formatAddress(solicitedNodeGroup(ip));
    const known = this.#groups.get(text);
    if (known === undefined || --known.users > 0) return;
    this.#groups.delete(text);
    if (!this.#toJoin.delete(text)) this.#memberships.leave(known.group);
  }

  /** Joins one waiting group; false: none waits. Throws if the kernel refuses; the group then waits behind the others. */
  joinNext(): boolean {
    const [next] = this.#toJoin;
    if (next === undefined) return false;
    const [text, group] = next;
    this.#toJoin.delete(text);
    try {
      this.#memberships.join(group);
    } catch (error) {
      this.#toJoin.set(text, group);
      throw error;
    }
    return true;
  }

  /** Leaves all groups and forgets the waiting ones. */
  close(): void {
    this.#toJoin.clear();
    this.#memberships.close();
  }
}
