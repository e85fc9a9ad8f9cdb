/** Gathers the routes for each peer of this node from the Services. */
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
  readonly #routes = new Map<string, PeerRoutes>();
  /** The current paths of each Service. */
  readonly #given = new Map<string, PathsByPeer>();
  #peers: ReadonlySet<string> = new Set();

  constructor(onChange: (peer: string) => void) {
    this.#onChange = onChange;
  }

  of(peer: string): readonly BgpPath[] {
    return [...(this.#routes.get(peer)?.all() ?? [])];
  }

  /** All routes of a peer, with those that changed since the last time. */
  take(peer: string): RouteTable {
    return this.#routesOf(peer).take();
  }

  /** Takes the names of the peers that exist. The tables of others are dropped once they have no routes. */
  setPeers(names: Iterable<string>): void {
    this.#peers = new Set(names);
    for (const peer of this.#routes.keys()) this.#dropIfUnused(peer);
  }

  /** The number of tables. */
  get size(): number {
    return this.#routes.size;
  }

  /** Replaces the routes of a Service. An empty map withdraws them. */
  set(service: string, routes: PathsByPeer): void {
    const before = this.#given.get(service) ?? noRoutes;
    if (routes.size === 0) this.#given.delete(service);
    else this.#given.set(service, routes);
    const prefixesOf = prefixReader();
    for (const [peer, paths] of before) {
      const wanted = prefixesOf(routes.get(peer) ?? noPaths);
      const gone = prefixesOf(paths).filter((one) => !wanted.includes(one));
      for (const prefix of gone) this.#routesOf(peer).remove(prefix, service);
      if (gone.length > 0) this.#onChange(peer);
      this.#dropIfUnused(peer);
    }
    for (const [peer, paths] of routes) {
      const own = this.#routesOf(peer);
      const prefixes = prefixesOf(paths);
      for (const [at, path] of paths.entries()) own.add(prefixes[at] ?? "", service, path);
      this.#onChange(peer);
    }
  }

  /** Routers are to use the routes of the Service only while they have no others. */
  drain(service: string): void {
    const given = [...(this.#given.get(service) ?? noRoutes)];
    this.set(service, new Map(given.map(([peer, paths]) => [peer, paths.map(lastResort)])));
  }

  #dropIfUnused(peer: string): void {
    if (!this.#peers.has(peer) && this.#routes.get(peer)?.isEmpty) this.#routes.delete(peer);
  }

  #routesOf(peer: string): PeerRoutes {
    const known = this.#routes.get(peer) ?? new PeerRoutes();
    this.#routes.set(peer, known);
    return known;
  }
}

/** The prefixes as texts. Most peers get the same paths, which are read once. */
function prefixReader(): (paths: readonly BgpPath[]) => readonly string[] {
  let [last, texts]: [readonly BgpPath[], readonly string[]] = [noPaths, []];
  return (paths) => {
    if (paths !== last) [last, texts] = [paths, paths.map(({ prefix }) => formatPrefix(prefix))];
    return texts;
  };
}
