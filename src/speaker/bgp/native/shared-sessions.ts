/** Several BGPPeers may name one router, which takes one session from an address: they share it (BGP-10). */
import type { Peer } from "../../../model/config/index.ts";
import { type BgpPath, uniteAttributes } from "../../../announce/routes/index.ts";
import { formatAddress, formatPrefix } from "../../../protocols/ip/index.ts";

export class SharedSessions {
  /** The peers that use a session, by the name of the one that has it. */
  #users: ReadonlyMap<string, readonly string[]> = new Map();
  #owners: ReadonlyMap<string, string> = new Map();

  /** Returns the peers that own a session. Among several for one router, the first one does. */
  setPeers(peers: readonly Peer[]): readonly Peer[] {
    const groups = [...Map.groupBy(peers, routerOf).values()];
    const first = groups.flatMap((group) => group.slice(0, 1));
    this.#users = new Map(
      groups.map((group) => [group[0]?.name ?? "", group.map(({ name }) => name)]),
    );
    this.#owners = new Map(
      [...this.#users].flatMap(([owner, users]) => users.map((name) => [name, owner] as const)),
    );
    return first;
  }

  /** The peers of each shared session. The owner comes first. */
  get shared(): readonly (readonly string[])[] {
    return [...this.#users.values()].filter(({ length }) => length > 1);
  }

  isShared(owner: string): boolean {
    return (this.#users.get(owner)?.length ?? 0) > 1;
  }

  ownerOf(name: string): string {
    return this.#owners.get(name) ?? name;
  }

  /** Merges the routes of all peers of a session, with one path for each prefix. */
  routesOf(owner: string, of: (peer: string) => readonly BgpPath[]): readonly BgpPath[] {
    const [first = owner, ...others] = this.#users.get(owner) ?? [];
    if (others.length === 0) return of(first);
    const paths = new Map<string, BgpPath>();
    for (const path of [first, ...others].flatMap(of)) {
      const key = formatPrefix(path.prefix);
      const known = paths.get(key);
      paths.set(
        key,
        known === undefined ? path : { ...path, ...uniteAttributes(known, path, Math.max) },
      );
    }
    return [...paths.values()];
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
