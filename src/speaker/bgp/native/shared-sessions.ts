/** Several BGPPeers may name one router, which takes one session from an address: they share it (BGP-10). */
import type { Peer } from "../../../model/config/index.ts";
import { formatAddress, formatPrefix } from "../../../protocols/ip/index.ts";

export class SharedSessions {
  /** The peers that use a session, by the name of the one that has it. */
  #users: ReadonlyMap<string, readonly string[]> = new Map();

  /** Returns the peers that own a session. Among several for one router, the first one does. */
  setPeers(peers: readonly Peer[]): readonly Peer[] {
    const groups = [...Map.groupBy(peers, routerOf).values()];
    const first = groups.flatMap((group) => group.slice(0, 1));
    this.#users = new Map(
      groups.map((group) => [group[0]?.name ?? "", group.map(({ name }) => name)]),
    );
    return first;
  }

  /** The peers of each shared session. The owner comes first. */
  get shared(): readonly (readonly string[])[] {
    return [...this.#users.values()].filter(({ length }) => length > 1);
  }

  /** The peers whose routes a session carries. */
  usersOf(owner: string): readonly string[] {
    return this.#users.get(owner) ?? [owner];
  }
}

/** The fields by which a router distinguishes sessions. */
export function routerOf({
  interface: link,
  address,
  port,
  sourceAddress,
  source: place,
  vrf = "",
}: Peer): string {
  if (address === undefined) return [`%${link}`, port, vrf].join(" ");
  const source = sourceAddress === undefined ? placeText(place) : formatAddress(sourceAddress);
  return [formatAddress(address), port, source, vrf].join(" ");
}

function placeText(place: Peer["source"]): string {
  if (place === undefined) return "";
  return "interface" in place ? place.interface : formatPrefix(place.subnet);
}
