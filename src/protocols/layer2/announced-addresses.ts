/** The addresses that this node answers for, with the Services that use them, the interfaces, and counters. */
import { type Family, formatAddress, type IpAddress } from "../ip/index.ts";

/** Names of the interfaces on which an address is announced. */
export type InterfaceSet = "all" | ReadonlySet<string>;

/** The number of packets of one address since it was first announced. A withdrawal does not reset them (L2-144). */
export interface AddressCounters {
  requestsReceived: number;
  responsesSent: number;
  gratuitousSent: number;
}

interface AddressUser {
  readonly service: string;
  readonly interfaces: InterfaceSet;
}

interface AnnouncedAddress {
  readonly ip: IpAddress;
  /**
   * Several Services can share the address. Most addresses have one, and a list takes a fifth of the memory of a map.
   */
  users: readonly AddressUser[];
  readonly counters: AddressCounters;
}

/** Whether an address is answered on one interface (L2-74). */
export type AddressLookup =
  | { readonly found: true; readonly counters: AddressCounters }
  | { readonly found: false; readonly reason: "not-announced" | "interface-not-matched" };

const notAnnounced: AddressLookup = { found: false, reason: "not-announced" };
const notMatched: AddressLookup = { found: false, reason: "interface-not-matched" };

/** The table of announced addresses (L2-70). A lookup takes the same time with one address and with ten thousand. */
export class AnnouncedAddresses {
  readonly #byFamily = {
    4: new Map<bigint, AnnouncedAddress>(),
    6: new Map<bigint, AnnouncedAddress>(),
  };
  readonly #ofService = new Map<string, readonly IpAddress[]>();
  readonly #counters = new Map<string, AddressCounters>();

  /** Adds the Service as a user of the address, or replaces its interfaces (L2-71). Returns true for the first user. */
  announce(service: string, ip: IpAddress, interfaces: InterfaceSet): boolean {
    const table = this.#byFamily[ip.family];
    let address = table.get(ip.value);
    const isFirst = address === undefined;
    if (address === undefined) {
      address = { ip, users: [], counters: this.#countersOf(ip) };
      table.set(ip.value, address);
    }
    const others = usersBut(address, service);
    if (others.length === address.users.length) {
      this.#ofService.set(service, this.addressesOf(service).concat(ip));
    }
    address.users = others.concat({ service, interfaces });
    return isFirst;
  }

  /**
   * Removes the Service from all its addresses (L2-73). Returns those that have no user any more, and are not answered.
   */
  withdraw(service: string): IpAddress[] {
    const unused: IpAddress[] = [];
    for (const ip of this.addressesOf(service)) {
      const table = this.#byFamily[ip.family];
      const address = table.get(ip.value);
      if (address === undefined) continue;
      address.users = usersBut(address, service);
      if (address.users.length > 0) continue;
      table.delete(ip.value);
      unused.push(ip);
    }
    this.#ofService.delete(service);
    return unused;
  }

  /** Whether the address is answered on this interface. */
  lookup(ip: IpAddress, interfaceName: string): AddressLookup {
    const address = this.#byFamily[ip.family].get(ip.value);
    if (address === undefined) return notAnnounced;
    for (const { interfaces } of address.users) {
      if (interfaces === "all" || interfaces.has(interfaceName)) {
        return { found: true, counters: address.counters };
      }
    }
    return notMatched;
  }

  /** The interfaces on which the address is answered for any of its Services. Undefined if there are none. */
  interfacesOf(ip: IpAddress): InterfaceSet | undefined {
    const users = this.#byFamily[ip.family].get(ip.value)?.users;
    if (users === undefined) return undefined;
    const sets = users.map(({ interfaces }) => interfaces);
    const [first] = sets;
    if (sets.length === 1) return first;
    const named = sets.filter((set) => set !== "all");
    return named.length < sets.length ? "all" : new Set(named.flatMap((set) => [...set]));
  }

  addressesOf(service: string): readonly IpAddress[] {
    return this.#ofService.get(service) ?? [];
  }

  /** The number of Services that use the address. */
  userCount(ip: IpAddress): number {
    return this.#byFamily[ip.family].get(ip.value)?.users.length ?? 0;
  }

  *addresses(family: Family): IterableIterator<IpAddress> {
    for (const { ip } of this.#byFamily[family].values()) yield ip;
  }

  /** By canonical text of the address. Addresses that are not announced any more keep their counters (L2-144). */
  counters(): ReadonlyMap<string, Readonly<AddressCounters>> {
    return this.#counters;
  }

  /** For an address that is not announced, by its canonical text. */
  forgetCounters(text: string): void {
    this.#counters.delete(text);
  }

  #countersOf(ip: IpAddress): AddressCounters {
    const text = formatAddress(ip);
    const kept = this.#counters.get(text);
    if (kept !== undefined) return kept;
    const fresh = { requestsReceived: 0, responsesSent: 0, gratuitousSent: 0 };
    this.#counters.set(text, fresh);
    return fresh;
  }
}

function usersBut({ users }: AnnouncedAddress, service: string): readonly AddressUser[] {
  return users.filter((user) => user.service !== service);
}
