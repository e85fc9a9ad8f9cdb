/** Merges the paths of all Services into the routes of some peers, one for each prefix (BGP-36..BGP-38). */
import { type BgpPath, uniteAttributes } from "../../announce/routes/index.ts";

const noChanges: ReadonlySet<string> = new Set();

/** All maps use the text of the prefix as their key. */
export class PeerRoutes {
  /** The names of the peers that have these routes. */
  readonly peers = new Set<string>();
  readonly #routes = new Map<string, BgpPath>();
  /** The Service that contributes the route. If there are several, it is a map with the path of each. */
  readonly #contributors = new Map<string, string | Map<string, BgpPath>>();
  /** Undefined until the first `takeChanges`: the modes with FRR never call it, and would keep every prefix that ever was. */
  #changed: Set<string> | undefined;
  /** By peer, the changes before `#changed` that it has not taken. A peer that is further behind has no entry. */
  readonly #untaken = new Map<string, ReadonlySet<string>>();

  get isEmpty(): boolean {
    return this.#routes.size === 0;
  }

  get all(): ReadonlyMap<string, BgpPath> {
    return this.#routes;
  }

  /** The prefixes whose routes changed since this peer's last call. Undefined: any may have. */
  takeChanges(peer: string): ReadonlySet<string> | undefined {
    const latest = this.#changed ?? noChanges;
    if (latest.size > 0) {
      for (const [other, untaken] of this.#untaken) {
        if (untaken === noChanges) this.#untaken.set(other, latest);
        else this.#untaken.delete(other);
      }
    }
    if (latest.size > 0 || this.#changed === undefined) this.#changed = new Set();
    const changed = this.#untaken.get(peer);
    this.#untaken.set(peer, noChanges);
    return changed;
  }

  leave(peer: string): void {
    this.peers.delete(peer);
    this.#untaken.delete(peer);
  }

  /** The same routes, without peers. */
  copy(): PeerRoutes {
    const copy = new PeerRoutes();
    for (const [prefix, path] of this.#routes) copy.#routes.set(prefix, path);
    for (const [prefix, giver] of this.#contributors) {
      copy.#contributors.set(prefix, typeof giver === "string" ? giver : new Map(giver));
    }
    return copy;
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
  return others.reduce(
    (all, path) => ({ ...all, ...uniteAttributes(all, path) }),
    first as BgpPath,
  );
}
