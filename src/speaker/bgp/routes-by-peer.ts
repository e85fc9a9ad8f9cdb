/**
 * Gathers the routes for each peer of this node from the Services. Peers share one table for as long as every Service
 * gives them the same list of paths, which is the usual case.
 */
import type { RouteTable } from "../../protocols/bgp/index.ts";
import { type BgpPath, lastResort } from "../../announce/routes/index.ts";
import { formatPrefix } from "../../protocols/ip/index.ts";
import { PeerRoutes } from "./peer-routes.ts";

/** By the name of the BGPPeer. */
type PathsByPeer = ReadonlyMap<string, readonly BgpPath[]>;
const noRoutes: PathsByPeer = new Map();
const noPaths: readonly BgpPath[] = [];

export class RoutesByPeer {
  readonly #onChange: (peer: string) => void;
  /** By the name of the BGPPeer. */
  readonly #routes = new Map<string, PeerView>();
  /** The current paths of each Service. */
  readonly #given = new Map<string, PathsByPeer>();
  #peers: ReadonlySet<string> = new Set();

  constructor(onChange: (peer: string) => void) {
    this.#onChange = onChange;
  }

  of(peer: string): readonly BgpPath[] {
    return [...(this.#routes.get(peer)?.values() ?? [])];
  }

  /** All routes of a peer, with those that changed since the last time. */
  take(peer: string): RouteTable {
    const routes = this.#viewOf(peer);
    return { routes, changed: routes.table.takeChanges(peer) };
  }

  /** Takes the names of the peers that exist. The tables of others are dropped once they have no routes. */
  setPeers(names: Iterable<string>): void {
    this.#peers = new Set(names);
    for (const peer of this.#routes.keys()) this.#dropIfUnused(peer);
  }

  /** The number of tables. */
  get size(): number {
    return new Set(this.#tables()).size;
  }

  /** Replaces the routes of a Service. An empty map withdraws them. */
  set(service: string, routes: PathsByPeer): void {
    const before = this.#given.get(service) ?? noRoutes;
    if (routes.size === 0) this.#given.delete(service);
    else this.#given.set(service, routes);
    const shared = new Set<PeerRoutes>();
    for (const peer of before.keys()) shared.add(this.#viewOf(peer).table);
    for (const peer of routes.keys()) shared.add(this.#viewOf(peer).table);
    const changed: string[] = [];
    for (const table of [...shared].flatMap((group) => this.#split(group, routes))) {
      const [peer = ""] = table.peers;
      const [old = noPaths, now = noPaths] = [before.get(peer), routes.get(peer)];
      replacePaths(table, service, old, now);
      if (old.length + now.length > 0) changed.push(...table.peers);
    }
    for (const peer of changed) {
      this.#onChange(peer);
      this.#dropIfUnused(peer);
    }
  }

  /** Routers are to use the routes of the Service only while they have no others. */
  drain(service: string): void {
    const given = [...(this.#given.get(service) ?? noRoutes)];
    const drained = new Map(given.map(([, paths]) => [paths, paths.map(lastResort)]));
    this.set(service, new Map(given.map(([peer, paths]) => [peer, drained.get(paths)!])));
  }

  /** Returns the table, and a copy for each other list of paths that some of its peers get. */
  #split(table: PeerRoutes, routes: PathsByPeer): PeerRoutes[] {
    const tables = new Map<readonly BgpPath[] | undefined, PeerRoutes>();
    for (const peer of table.peers) {
      const paths = routes.get(peer);
      if (!tables.has(paths)) tables.set(paths, tables.size === 0 ? table : table.copy());
      const own = tables.get(paths)!;
      if (own !== table) this.#viewOf(peer).moveTo(own);
    }
    return [...tables.values()];
  }

  #dropIfUnused(peer: string): void {
    const view = this.#peers.has(peer) ? undefined : this.#routes.get(peer);
    if (!view?.table.isEmpty) return;
    view.moveTo(new PeerRoutes());
    this.#routes.delete(peer);
  }

  #tables(): IteratorObject<PeerRoutes> {
    return this.#routes.values().map(({ table }) => table);
  }

  /** A new peer shares the table of others that have no routes. */
  #viewOf(peer: string): PeerView {
    const known = this.#routes.get(peer);
    if (known !== undefined) return known;
    const empty = this.#tables().find(({ isEmpty }) => isEmpty) ?? new PeerRoutes();
    const view = new PeerView(peer, empty);
    this.#routes.set(peer, view);
    return view;
  }
}

/** The routes of one peer, whichever table has them. Its session reads them at any time, also between two changes. */
class PeerView {
  readonly #peer: string;
  table: PeerRoutes;

  constructor(peer: string, table: PeerRoutes) {
    this.#peer = peer;
    this.table = table;
    table.peers.add(peer);
  }

  moveTo(table: PeerRoutes): void {
    this.table.leave(this.#peer);
    this.table = table;
    table.peers.add(this.#peer);
  }

  get size(): number {
    return this.table.all.size;
  }

  get(prefix: string): BgpPath | undefined {
    return this.table.all.get(prefix);
  }

  keys(): MapIterator<string> {
    return this.table.all.keys();
  }

  values(): MapIterator<BgpPath> {
    return this.table.all.values();
  }
}

function replacePaths(
  table: PeerRoutes,
  service: string,
  old: readonly BgpPath[],
  now: readonly BgpPath[],
): void {
  const wanted = now.map(({ prefix }) => formatPrefix(prefix));
  for (const { prefix } of old) {
    const text = formatPrefix(prefix);
    if (!wanted.includes(text)) table.remove(text, service);
  }
  for (const [at, path] of now.entries()) table.add(wanted[at]!, service, path);
}
