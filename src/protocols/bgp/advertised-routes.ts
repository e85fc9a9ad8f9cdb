/**
 * Knows what a peer was sent, so that only the difference is sent (BGP-50). It keeps no copy of the routes: the peer has
 * those of the table, except for the ones that changed since.
 */
import { isSameList } from "../../base/index.ts";
import type { Family, Prefix } from "../ip/index.ts";
import { type PrefixKey, prefixKey } from "./prefix-set.ts";
import { canSend, RouteDifference, RouteTable } from "./route-table.ts";
import { hasSameAttributes, type Route } from "./update-message.ts";

const noDifference = new RouteDifference();

export class AdvertisedRoutes {
  #wanted = RouteTable.empty;
  /** Whether the changes of the table are neither sent nor in `#behind`. */
  #isNew = false;
  /** For each route that changed while the peer did not read, the one from before. */
  readonly #behind = new Map<PrefixKey, Route | undefined>();
  /** The families whose routes the peer has. */
  #families: readonly Family[] = [];
  /** Those that it wants again. */
  #repeated: readonly Family[] = [];
  #sentCount = 0;

  get wantedCount(): number {
    return this.countWanted(4) + this.countWanted(6);
  }

  countWanted(family: Family): number {
    return this.#wanted.counts[family];
  }

  /** The number of wanted routes that have too many communities. */
  get oversizedCount(): number {
    return this.#wanted.oversized[4] + this.#wanted.oversized[6];
  }

  /** In this session, or else in the last one. */
  get sentCount(): number {
    return this.#sentCount;
  }

  /** All routes that the peer has from us. */
  sent(): RouteDifference {
    this.#fallBehind();
    if (this.#behind.size === 0) return this.#wanted.whole(this.#families);
    return new RouteDifference([...this.#allKeys()].flatMap((key) => this.#sentRoute(key) ?? []));
  }

  /** Whether the peer has a route to this prefix from us. */
  has(prefix: Prefix): boolean {
    this.#fallBehind();
    return this.#sentRoute(prefixKey(prefix)) !== undefined;
  }

  /** Replaces all wanted routes. */
  want(wanted: readonly Route[] | RouteTable): void {
    this.#fallBehind();
    this.#wanted = wanted instanceof RouteTable ? wanted : this.#wanted.replacedBy(wanted);
    this.#isNew = this.#families.length > 0;
  }

  /** The session is over: the next one begins without routes. */
  forgetSent(): void {
    this.#settle([]);
  }

  /** Handles a route refresh. The peer still has the old routes, so those that are gone must be withdrawn. */
  repeat(family: Family): void {
    if (!this.#repeated.includes(family)) this.#repeated = [...this.#repeated, family];
  }

  /** Returns the difference for these families, and records it as sent. */
  take(families: readonly Family[]): RouteDifference {
    const difference = this.#difference(families);
    const { counts, oversized } = this.#wanted;
    this.#sentCount = families.reduce((sum, family) => sum + counts[family] - oversized[family], 0);
    this.#settle(families);
    return difference;
  }

  #settle(families: readonly Family[]): void {
    this.#families = families;
    this.#isNew = false;
    this.#repeated = [];
    if (this.#behind.size > 0) this.#behind.clear();
  }

  #difference(families: readonly Family[]): RouteDifference {
    if (this.#families.length === 0) {
      return families.length === 0 ? noDifference : this.#wanted.whole(families);
    }
    const isAsBefore = this.#repeated.length === 0 && isSameList(families, this.#families);
    if (isAsBefore && this.#behind.size === 0) {
      return this.#isNew ? this.#wanted.changed(families) : noDifference;
    }
    this.#fallBehind();
    return this.#compare(isAsBefore ? this.#behind.keys() : this.#allKeys(), families);
  }

  #compare(keys: Iterable<PrefixKey>, families: readonly Family[]): RouteDifference {
    const announced: Route[] = [];
    const withdrawn: Prefix[] = [];
    for (const key of keys) {
      const wanted = this.#wanted.routes.get(key);
      const sent = this.#sentRoute(key);
      if (wanted !== undefined && canSend(wanted, families)) {
        const isDue = sent === undefined || this.#repeated.includes(wanted.prefix.family);
        if (isDue || !hasSameAttributes(sent, wanted)) announced.push(wanted);
      } else if (sent !== undefined) withdrawn.push(sent.prefix);
    }
    return new RouteDifference(announced, withdrawn);
  }

  #fallBehind(): void {
    if (!this.#isNew) return;
    this.#isNew = false;
    const { removed, added } = this.#wanted.changes;
    for (const route of removed) {
      const key = prefixKey(route.prefix);
      if (!this.#behind.has(key)) this.#behind.set(key, route);
      // Routes that come and go while a peer stalls must not pile up.
      else if (this.#behind.get(key) === undefined) this.#behind.delete(key);
    }
    for (const { prefix } of added) {
      const key = prefixKey(prefix);
      if (!this.#behind.has(key)) this.#behind.set(key, undefined);
    }
  }

  #sentRoute(key: PrefixKey): Route | undefined {
    const route = this.#behind.has(key) ? this.#behind.get(key) : this.#wanted.routes.get(key);
    return canSend(route, this.#families) ? route : undefined;
  }

  #allKeys(): Iterable<PrefixKey> {
    const wanted = [...this.#wanted.routes.values()].map(({ prefix }) => prefixKey(prefix));
    return this.#behind.size === 0 ? wanted : new Set([...wanted, ...this.#behind.keys()]);
  }
}
