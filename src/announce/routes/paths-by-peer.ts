/**
 * The paths of one Service for each peer. Most peers get the same, and most Services divide the peers alike, so a Service
 * costs as much with hundreds of peers as with one (BGP-147).
 */
import type { BgpPath } from "./bgp-paths.ts";

type Paths = readonly BgpPath[];

/** Which peers get the same paths. Services share it. */
export class PeerGroups {
  /** The number of each peer's group. */
  readonly numbers: ReadonlyMap<string, number>;
  readonly names: readonly string[];
  readonly #parts = new Map<string, PeerGroups>();
  #text: string | undefined;

  constructor(numbers: Iterable<readonly [peer: string, group: number]>) {
    this.numbers = new Map(numbers);
    this.names = [...this.numbers.keys()];
  }

  /** Equal for equal groups. */
  get text(): string {
    return (this.#text ??= JSON.stringify([...this.numbers]));
  }

  /** The groups with only some peers. A choice is made once for each `key`. */
  only(key: string, isKept: (peer: string, group: number) => boolean): PeerGroups {
    const part =
      this.#parts.get(key) ?? new PeerGroups([...this.numbers].filter((entry) => isKept(...entry)));
    this.#parts.set(key, part);
    return part;
  }
}

export class PathsByPeer implements ReadonlyMap<string, Paths> {
  readonly groups: PeerGroups;
  /** By the number of the group. */
  readonly lists: readonly Paths[];

  constructor(groups: PeerGroups, lists: readonly Paths[]) {
    this.groups = groups;
    this.lists = lists;
  }

  static from(routes: ReadonlyMap<string, Paths>): PathsByPeer {
    if (routes instanceof PathsByPeer) return routes;
    const lists = [...new Set(routes.values())];
    const numbers = [...routes].map(([peer, paths]) => [peer, lists.indexOf(paths)] as const);
    return new PathsByPeer(new PeerGroups(numbers), lists);
  }

  /** Leaves out the peers that get no path. */
  withoutEmpty(): PathsByPeer {
    const { groups, lists } = this;
    if (lists.every(({ length }) => length > 0)) return this;
    const isFilled = lists.map(({ length }) => length > 0);
    const filled = groups.only(isFilled.join(), (_, group) => isFilled[group] === true);
    return new PathsByPeer(filled, lists);
  }

  without(peers: readonly string[]): PathsByPeer {
    if (peers.length === 0) return this;
    const others = this.groups.only(JSON.stringify(peers), (peer) => !peers.includes(peer));
    return new PathsByPeer(others, this.lists);
  }

  get size(): number {
    return this.groups.names.length;
  }

  get(peer: string): Paths | undefined {
    const group = this.groups.numbers.get(peer);
    return group === undefined ? undefined : this.lists[group];
  }

  has(peer: string): boolean {
    return this.groups.numbers.has(peer);
  }

  keys(): MapIterator<string> {
    return this.groups.numbers.keys();
  }

  values(): MapIterator<Paths> {
    return this.keys().map((peer) => this.get(peer)!);
  }

  entries(): MapIterator<[string, Paths]> {
    return this.keys().map((peer) => [peer, this.get(peer)!]);
  }

  [Symbol.iterator](): MapIterator<[string, Paths]> {
    return this.entries();
  }

  forEach(visit: (paths: Paths, peer: string, all: this) => void): void {
    for (const [peer, paths] of this) visit(paths, peer, this);
  }
}
