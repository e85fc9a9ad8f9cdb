/** Keeps the routes that a peer should have and those that it was sent, so that only the difference is sent (BGP-50). */
import type { Family, Prefix } from "../ip/index.ts";
import { fitsMessage, hasSameAttributes, type Route, routeKey } from "./update-message.ts";

export interface RouteDifference {
  /** The routes that are new or have changed attributes. */
  readonly announced: readonly Route[];
  readonly withdrawn: readonly Prefix[];
}

/** A table that the caller owns, by `routeKey`. It lists its changes, so that one change needs no scan of all routes. */
export interface RouteTable {
  readonly routes: Pick<ReadonlyMap<string, Route>, "size" | "get" | "keys" | "values">;
  /**
   * The keys of routes that were added, changed or removed since the last call. Other sessions may get the same set.
   * Undefined: any route may have changed.
   */
  readonly changed: ReadonlySet<string> | undefined;
}

export class AdvertisedRoutes {
  #wanted: RouteTable["routes"] = new Map();
  readonly #sent = new Map<string, Route>();
  /** Keys whose route may differ from what the peer has; undefined: any may. */
  #open: Set<string> | undefined = new Set();
  /** Keys of routes that the peer has and wants again. */
  #repeated = new Set<string>();
  readonly #oversized = new Set<string>();

  get wantedCount(): number {
    return this.#wanted.size;
  }

  get sentCount(): number {
    return this.#sent.size;
  }

  /** Keys of all routes that the peer has from us. */
  sentKeys(): string[] {
    return [...this.#sent.keys()];
  }

  /** Whether the peer has a route with this key from us. */
  has(key: string): boolean {
    return this.#sent.has(key);
  }

  /** Replaces all wanted routes. */
  want(wanted: readonly Route[] | RouteTable): void {
    const { routes, changed } =
      "routes" in wanted
        ? wanted
        : { routes: new Map(wanted.map((route) => [routeKey(route), route])), changed: undefined };
    const isOther = this.#wanted !== routes;
    this.#wanted = routes;
    for (const key of changed ?? []) this.#open?.add(key);
    // Without a session the changes pile up. At some point a full scan is cheaper.
    const isLong = (this.#open?.size ?? 0) > this.#wanted.size + this.#sent.size;
    if (isOther || changed === undefined || isLong) this.#open = undefined;
  }

  /** A new session: the peer has dropped everything. */
  forgetSent(): void {
    this.#sent.clear();
    this.#open = undefined;
  }

  countWanted(family: Family): number {
    let count = 0;
    for (const { prefix } of this.#wanted.values()) if (prefix.family === family) count += 1;
    return count;
  }

  /** Handles a route refresh. The peer still has the old routes, so those that are gone must be withdrawn. */
  repeat(family: Family): void {
    for (const [key, { prefix }] of this.#sent) {
      if (prefix.family === family) this.#repeated.add(key);
    }
    this.#open = undefined;
  }

  /** The number of wanted routes that `take` found to have too many communities. */
  get oversizedCount(): number {
    return this.#oversized.size;
  }

  #noteSize(key: string, wanted: Route | undefined): void {
    if (wanted !== undefined && !fitsMessage(wanted)) this.#oversized.add(key);
    else this.#oversized.delete(key);
  }

  #allKeys(): string[] {
    const gone = this.#sent.keys().filter((key) => this.#wanted.get(key) === undefined);
    return [...this.#wanted.keys(), ...gone];
  }

  /** Returns the difference for these families, and records it as sent. */
  take(families: readonly Family[]): RouteDifference {
    const announced: Route[] = [];
    const withdrawn: Prefix[] = [];
    if (this.#open === undefined) this.#oversized.clear();
    for (const key of this.#open ?? this.#allKeys()) {
      const wanted = this.#wanted.get(key);
      const sent = this.#sent.get(key);
      this.#noteSize(key, wanted);
      if (wanted !== undefined && canSend(wanted, families)) {
        const isNew = sent === undefined || this.#repeated.has(key);
        if (wanted === sent && !isNew) continue;
        this.#sent.set(key, wanted);
        if (isNew || !hasSameAttributes(sent, wanted)) announced.push(wanted);
      } else if (sent !== undefined) {
        this.#sent.delete(key);
        withdrawn.push(sent.prefix);
      }
    }
    this.#open = new Set();
    this.#repeated = new Set();
    return { announced, withdrawn };
  }
}

function canSend(route: Route, families: readonly Family[]): boolean {
  return families.includes(route.prefix.family) && fitsMessage(route);
}
