/**
 * The routes that some peers are to have, with what has just changed. Sessions whose peers get the same routes share one
 * table, and with it the work to find and encode the difference (BGP-147).
 */
import { type Family, formatPrefix, type Prefix } from "../ip/index.ts";
import { type PrefixKey, prefixKey } from "./prefix-set.ts";
import {
  encodeRoutes,
  encodeWithdrawals,
  fitsMessage,
  hasSameAttributes,
  type Route,
  type SessionFacts,
} from "./update-message.ts";

export interface RouteSource {
  get(key: PrefixKey): Route | undefined;
  values(): Iterable<Route>;
}

/** A route with other attributes is in both lists. */
export class RouteChanges {
  readonly removed: Route[] = [];
  readonly added: Route[] = [];

  /** Takes the former and the next route to one prefix. */
  note(before: Route | undefined, now: Route | undefined): void {
    if (before !== undefined && now !== undefined && hasSameAttributes(before, now)) return;
    if (before !== undefined) this.removed.push(before);
    if (now !== undefined) this.added.push(now);
  }
}

type CountByFamily = Record<Family, number>;

export class RouteTable {
  static readonly empty = new RouteTable(new Map(), new RouteChanges());

  /** Its owner may change it only by giving each session the next table. */
  readonly routes: RouteSource;
  /** Since the table before, which a session must have had. */
  readonly changes: RouteChanges;
  readonly counts: Readonly<CountByFamily>;
  /** Of these, the routes that have too many communities. */
  readonly oversized: Readonly<CountByFamily>;
  /** By the families that a session carries. */
  readonly #changed = new Map<string, RouteDifference>();
  readonly #whole = new Map<string, RouteDifference>();

  constructor(routes: RouteSource, changes: RouteChanges, former?: RouteTable) {
    const counts = { 4: 0, 6: 0, ...former?.counts };
    const oversized = { 4: 0, 6: 0, ...former?.oversized };
    const count = (route: Route, step: number): void => {
      counts[route.prefix.family] += step;
      if (!fitsMessage(route)) oversized[route.prefix.family] += step;
    };
    changes.removed.forEach((route) => count(route, -1));
    changes.added.forEach((route) => count(route, 1));
    this.routes = routes;
    this.changes = changes;
    this.counts = counts;
    this.oversized = oversized;
  }

  /** The table that has these routes instead. */
  replacedBy(list: readonly Route[]): RouteTable {
    const routes = new Map(list.map((route) => [prefixKey(route.prefix), route]));
    const changes = new RouteChanges();
    for (const [key, route] of routes) changes.note(this.routes.get(key), route);
    for (const route of this.routes.values()) {
      if (!routes.has(prefixKey(route.prefix))) changes.note(route, undefined);
    }
    return new RouteTable(routes, changes, this);
  }

  /** What a peer needs that has the table before. */
  changed(families: readonly Family[]): RouteDifference {
    return remembered(this.#changed, families, () => {
      const { added, removed } = this.changes;
      const gone = removed.filter(
        (route) =>
          canSend(route, families) && !canSend(this.routes.get(prefixKey(route.prefix)), families),
      );
      return new RouteDifference(
        added.filter((route) => canSend(route, families)),
        gone.map(({ prefix }) => prefix),
      );
    });
  }

  /** What a peer needs that has nothing. */
  whole(families: readonly Family[]): RouteDifference {
    return remembered(this.#whole, families, () => {
      const all = [...this.routes.values()];
      return new RouteDifference(all.filter((route) => canSend(route, families)));
    });
  }
}

function remembered(
  known: Map<string, RouteDifference>,
  families: readonly Family[],
  find: () => RouteDifference,
): RouteDifference {
  const key = families.join();
  const difference = known.get(key) ?? find();
  known.set(key, difference);
  return difference;
}

/** Whether there is a route that a session with these families can send. */
export function canSend(route: Route | undefined, families: readonly Family[]): boolean {
  return route !== undefined && families.includes(route.prefix.family) && fitsMessage(route);
}

/** With a link to each router, every session has its own next hop, and nobody would use its messages again. */
const maxEncodings = 4;

export class RouteDifference {
  /** The routes that are new or have changed attributes. */
  readonly announced: readonly Route[];
  readonly withdrawn: readonly Prefix[];
  readonly #messages = new Map<string, readonly Uint8Array[]>();
  #texts: readonly string[] | undefined;

  constructor(announced: readonly Route[] = [], withdrawn: readonly Prefix[] = []) {
    this.announced = announced;
    this.withdrawn = withdrawn;
  }

  /** The announced prefixes. */
  get texts(): readonly string[] {
    return (this.#texts ??= this.announced.map(({ prefix }) => formatPrefix(prefix)));
  }

  /** The UPDATEs. `key` must be equal only for equal facts. */
  encode(facts: SessionFacts, key: string): readonly Uint8Array[] {
    if (this.announced.length + this.withdrawn.length === 0) return [];
    const messages = this.#messages.get(key) ?? [
      ...encodeRoutes(this.announced, facts),
      ...encodeWithdrawals(this.withdrawn),
    ];
    if (this.#messages.size < maxEncodings) this.#messages.set(key, messages);
    return messages;
  }
}
