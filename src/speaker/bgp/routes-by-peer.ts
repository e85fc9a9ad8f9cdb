/**
 * Gathers the routes for the peers of this node from the Services. Each prefix is kept once, however many peers get it, and a
 * change takes no look at other prefixes (BGP-147).
 */
import {
  type PrefixKey,
  prefixKey,
  RouteChanges,
  type RouteSource,
  RouteTable,
} from "../../protocols/bgp/index.ts";
import {
  type BgpPath,
  lastResort,
  PathsByPeer,
  type PeerGroups,
  uniteAttributes,
} from "../../announce/routes/index.ts";
import type { Prefix } from "../../protocols/ip/index.ts";
import { withGiver, type Givers, routeOfPeer } from "./prefix-givers.ts";

/** Which routes a session gets. */
export interface RouteChoice {
  /** The names of the BGPPeers that share it (BGP-10). */
  readonly peers: readonly string[];
  /** Routers are to use the routes only while they have no others. */
  readonly isLastResort: boolean;
}

interface Taken {
  readonly choice: RouteChoice;
  readonly table: RouteTable;
}

interface Entry {
  readonly prefix: Prefix;
  /** As of the last `take`, which is what sessions read at any time. */
  taken: Givers | undefined;
  now: Givers | undefined;
  /** It is in the list of changes. */
  isListed: boolean;
}

const nothing: Taken = { choice: { peers: [], isLastResort: false }, table: RouteTable.empty };

export class RoutesByPeer {
  readonly #onChange: () => void;
  /** The current paths of each Service. */
  readonly #given = new Map<string, PathsByPeer>();
  readonly #prefixes = new Map<PrefixKey, Entry>();
  /** The changes since the last `take`. Undefined before the first: the modes with FRR never call it. */
  #changed: Entry[] | undefined;
  /** The groups of the entries, by their text, with the number of Services that have them now. */
  readonly #groups = new Map<string, { readonly groups: PeerGroups; count: number }>();
  /** What each session got in the last `take`. */
  #taken: ReadonlyMap<unknown, Taken> = new Map();

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** The number of entries of all kinds. */
  get size(): number {
    return (
      this.#given.size + this.#prefixes.size + (this.#changed?.length ?? 0) + this.#groups.size
    );
  }

  /** The current routes of a peer. */
  of(peer: string): readonly BgpPath[] {
    const entries = [...this.#prefixes.values()];
    return entries.flatMap(({ prefix, now }) => (now && routeOfPeer(now, prefix, peer)) ?? []);
  }

  /** Replaces the routes of a Service. An empty map withdraws them. */
  set(service: string, routes: ReadonlyMap<string, readonly BgpPath[]>): void {
    const before = this.#given.get(service);
    const now = routes.size === 0 ? undefined : this.#withKnownGroups(PathsByPeer.from(routes));
    if (now === undefined) this.#given.delete(service);
    else this.#given.set(service, now);
    if (before !== undefined) this.#count(before, -1);
    if (now !== undefined) this.#count(now, 1);
    if (before !== undefined) this.#release(before.groups);
    if (before !== undefined || now !== undefined) this.#onChange();
  }

  /** Routers are to use the routes of the Service only while they have no others. */
  drain(service: string): void {
    const given = this.#given.get(service);
    if (given === undefined) return;
    const lists = given.lists.map((paths) => paths.map(lastResort));
    this.set(service, new PathsByPeer(given.groups, lists));
  }

  /**
   * Returns the next table of each session, which it must get before it does anything else. One that was not in the last call
   * must have no routes. Sessions that get the same routes get the same table.
   */
  take<Reader>(choices: ReadonlyMap<Reader, RouteChoice>): ReadonlyMap<Reader, Taken> {
    const changed = this.#changed ?? [...this.#prefixes.values()];
    const tables = new Map<string, RouteTable>();
    const taken = new Map<Reader, Taken>();
    for (const [reader, choice] of choices) {
      const last = this.#taken.get(reader) ?? nothing;
      const [from, to] = [this.#kindOf(last.choice), this.#kindOf(choice)];
      const key = `${from}>${to}`;
      const entries = from === to ? changed : this.#prefixes.values();
      const table = tables.get(key) ?? this.#nextTable(last, choice, entries);
      tables.set(key, table);
      taken.set(reader, { choice, table });
    }
    changed.forEach((entry) => {
      if (entry.taken && !entry.now) this.#prefixes.delete(prefixKey(entry.prefix));
      entry.taken = entry.now;
      entry.isListed = false;
    });
    this.#changed = [];
    for (const [text, { count }] of this.#groups) if (count === 0) this.#groups.delete(text);
    this.#taken = taken;
    return taken;
  }

  /** Choices of one kind have the same routes, before the changes and after them. */
  #kindOf({ peers, isLastResort }: RouteChoice): string {
    let kind = String(isLastResort);
    for (const { groups } of this.#groups.values()) {
      kind += ` ${peers.map((peer) => groups.numbers.get(peer)).join()}`;
    }
    return kind;
  }

  #nextTable(last: Taken, choice: RouteChoice, entries: Entry[] | MapIterator<Entry>): RouteTable {
    const changes = new RouteChanges();
    entries.forEach(({ prefix, taken, now }: Entry) => {
      changes.note(taken && chosen(taken, prefix, last.choice), now && chosen(now, prefix, choice));
    });
    return new RouteTable(new ChosenRoutes(this.#prefixes, choice), changes, last.table);
  }

  #count(routes: PathsByPeer, step: 1 | -1): void {
    const { lists } = routes;
    const only = lists.length === 1 && lists[0]!.length === 1 ? lists[0]![0] : undefined;
    if (only !== undefined) return this.#countFor(only.prefix, routes, step);
    const prefixes = new Map(lists.flat().map(({ prefix }) => [prefixKey(prefix), prefix]));
    for (const prefix of prefixes.values()) this.#countFor(prefix, routes, step);
  }

  #countFor(prefix: Prefix, routes: PathsByPeer, step: 1 | -1): void {
    const key = prefixKey(prefix);
    let entry = this.#prefixes.get(key);
    if (entry === undefined) {
      entry = { prefix, taken: undefined, now: undefined, isListed: false };
      this.#prefixes.set(key, entry);
    }
    entry.now = withGiver(entry.now, prefix, routes, step);
    if (entry.now === undefined && entry.taken === undefined) this.#prefixes.delete(key);
    if (!entry.isListed) this.#changed?.push(entry);
    entry.isListed = true;
  }

  #withKnownGroups(routes: PathsByPeer): PathsByPeer {
    const { groups, lists } = routes;
    const known = this.#groups.get(groups.text) ?? { groups, count: 0 };
    if (known.count++ === 0) this.#groups.set(groups.text, known);
    return known.groups === groups ? routes : new PathsByPeer(known.groups, lists);
  }

  #release({ text }: PeerGroups): void {
    if (--this.#groups.get(text)!.count === 0 && this.#changed === undefined) {
      this.#groups.delete(text);
    }
  }
}

/** The routes of a session. It must not refer to the table before, or all would stay in memory. */
class ChosenRoutes implements RouteSource {
  readonly #prefixes: ReadonlyMap<PrefixKey, Entry>;
  readonly #choice: RouteChoice;

  constructor(prefixes: ReadonlyMap<PrefixKey, Entry>, choice: RouteChoice) {
    this.#prefixes = prefixes;
    this.#choice = choice;
  }

  get(key: PrefixKey): BgpPath | undefined {
    const entry = this.#prefixes.get(key);
    return entry?.taken && chosen(entry.taken, entry.prefix, this.#choice);
  }

  values(): Iterable<BgpPath> {
    const routes: BgpPath[] = [];
    this.#prefixes.forEach(({ prefix, taken }) => {
      const route = taken && chosen(taken, prefix, this.#choice);
      if (route !== undefined) routes.push(route);
    });
    return routes;
  }
}

function chosen(
  givers: Givers,
  prefix: Prefix,
  { peers, isLastResort }: RouteChoice,
): BgpPath | undefined {
  if (peers.length === 1 && !isLastResort) return routeOfPeer(givers, prefix, peers[0]!);
  let route: BgpPath | undefined;
  for (const peer of peers) {
    const path = routeOfPeer(givers, prefix, peer);
    route =
      route && path ? { ...path, ...uniteAttributes(route, path, Math.max) } : (route ?? path);
  }
  return route && isLastResort ? lastResort(route) : route;
}
