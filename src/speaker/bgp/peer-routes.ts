/** Merges the paths of all Services into the routes of one peer, one for each prefix (BGP-36..BGP-38). */
import type { RouteTable } from "../../protocols/bgp/index.ts";
import { type BgpPath, uniteAttributes } from "../../announce/routes/index.ts";

/** All maps use the text of the prefix as their key. */
export class PeerRoutes {
  readonly #routes = new Map<string, BgpPath>();
  /** The Service that contributes the route. If there are several, it is a map with the path of each. */
  readonly #contributors = new Map<string, string | Map<string, BgpPath>>();
  /** Undefined until the first `take`: the modes with FRR never call it, and would keep every prefix that ever was. */
  #changed: Set<string> | undefined;

  get isEmpty(): boolean {
    return this.#routes.size === 0;
  }

  all(): Iterable<BgpPath> {
    return this.#routes.values();
  }

  /** All routes, with those that changed since the last time. */
  take(): RouteTable {
    const changed = this.#changed;
    this.#changed = new Set();
    return { routes: this.#routes, changed };
  }

  /** Adds or replaces the path of a Service. */
  add(prefix: string, service: string, path: BgpPath): void {
    this.#changed?.add(prefix);
    const giver = this.#contributors.get(prefix);
    if (giver === undefined || giver === service) {
      if (giver === undefined) this.#contributors.set(prefix, service);
      this.#routes.set(prefix, path);
      return;
    }
    const first = this.#routes.get(prefix) ?? path;
    const paths = typeof giver === "string" ? new Map([[giver, first]]) : giver;
    this.#contributors.set(prefix, paths.set(service, path));
    this.#routes.set(prefix, united(paths));
  }

  remove(prefix: string, service: string): void {
    this.#changed?.add(prefix);
    const giver = this.#contributors.get(prefix);
    if (typeof giver === "object") {
      giver.delete(service);
      if (giver.size > 0) return void this.#routes.set(prefix, united(giver));
    }
    this.#contributors.delete(prefix);
    this.#routes.delete(prefix);
  }
}

function united(paths: ReadonlyMap<string, BgpPath>): BgpPath {
  const [first, ...others] = paths.values();
  return others.reduce((all, one) => ({ ...all, ...uniteAttributes(all, one) }), first as BgpPath);
}
