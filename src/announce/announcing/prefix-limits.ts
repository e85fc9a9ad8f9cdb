/** Routers end the session with a node that sends too many prefixes: the newest Services wait instead (BGP-88). */
import { compareText } from "../../base/index.ts";
import type { Peer } from "../../model/config/index.ts";
import type { BgpPath } from "../routes/index.ts";
import { formatPrefix } from "../../protocols/ip/index.ts";

/** The routes to a Service that each peer would get; none while it has no endpoint. */
export interface WantedRoutes {
  readonly key: string;
  /** When the Service was created, as text of the API. */
  readonly createdAt: string;
  readonly routes: ReadonlyMap<string, readonly BgpPath[]>;
}

type Limits = ReadonlyMap<string, number>;

export class PrefixLimits {
  /** By the names of peers. */
  #limits: Limits = new Map();
  /** Services that have to wait, by the name of the peer. */
  #waiting: Waiting = new Map();
  /** Services that each peer got once, even if they have no endpoint now. */
  #known: Waiting = new Map();

  get areSet(): boolean {
    return this.#limits.size > 0;
  }

  setPeers(peers: readonly Peer[]): void {
    const limited = peers.flatMap(({ name, maxPrefixes }) =>
      maxPrefixes === undefined ? [] : [[name, maxPrefixes] as const],
    );
    this.#limits = new Map(limited);
  }

  /** The peers whose limits keep the Service from them. */
  limitsFor(key: string): readonly (readonly [peer: string, limit: number])[] {
    return [...this.#limits].filter(([peer]) => this.#waiting.get(peer)?.has(key) === true);
  }

  /** Decides for all Services together. Returns those for which something has changed. */
  compare(services: readonly WantedRoutes[]): Iterable<string> {
    const before = this.#waiting;
    const waiting = new Map<string, Set<string>>();
    const known = new Map<string, Set<string>>();
    for (const [peer, limit] of this.#limits) {
      const [taken, left] = this.#divide(peer, limit, services);
      const had = this.#known.get(peer);
      const isKnown = (key: string): boolean => taken.has(key) || had?.has(key) === true;
      known.set(peer, new Set(services.map(({ key }) => key).filter(isKnown)));
      waiting.set(peer, left);
    }
    this.#waiting = waiting;
    this.#known = known;
    return new Set([...missingIn(before, waiting), ...missingIn(waiting, before)]);
  }

  /**
   * A Service that the peer never had waits for those that it had. Among these the older one comes first, so that it gets its
   * place back when its endpoints return, and after a restart of the speaker.
   */
  #divide(
    peer: string,
    limit: number,
    services: readonly WantedRoutes[],
  ): readonly [taken: Set<string>, left: Set<string>] {
    const had = this.#known.get(peer);
    const wanted = services.filter(({ routes }) => routes.has(peer));
    if (fits(wanted, peer, limit)) return [new Set(wanted.map(({ key }) => key)), new Set()];
    const rank = ({ key }: WantedRoutes): number => (had?.has(key) === true ? 0 : 1);
    const order = wanted.toSorted(
      (a, b) =>
        rank(a) - rank(b) || compareText(a.createdAt, b.createdAt) || compareText(a.key, b.key),
    );
    const prefixes = { 4: new Set<string>(), 6: new Set<string>() };
    const taken = new Set<string>();
    const left = new Set<string>();
    for (const { key, routes } of order) {
      const more = { 4: new Set<string>(), 6: new Set<string>() };
      for (const { prefix } of routes.get(peer) ?? []) {
        const text = formatPrefix(prefix);
        if (!prefixes[prefix.family].has(text)) more[prefix.family].add(text);
      }
      const isTaken = families.every(
        (family) => prefixes[family].size + more[family].size <= limit,
      );
      (isTaken ? taken : left).add(key);
      if (!isTaken) continue;
      for (const family of families) for (const text of more[family]) prefixes[family].add(text);
    }
    return [taken, left];
  }
}

type Waiting = ReadonlyMap<string, ReadonlySet<string>>;

/** Services that wait for a peer in `some`, and not in `others`. */
function missingIn(others: Waiting, some: Waiting): readonly string[] {
  return [...some].flatMap(([peer, keys]) =>
    [...keys].filter((key) => others.get(peer)?.has(key) !== true),
  );
}

/** Whether the routes of all Services fit the limit, even if no two share a prefix. */
function fits(services: readonly WantedRoutes[], peer: string, limit: number): boolean {
  const count = services.reduce((sum, { routes }) => sum + (routes.get(peer)?.length ?? 0), 0);
  return count <= limit;
}

const families = [4, 6] as const;
