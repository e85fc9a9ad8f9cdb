/** Merges the paths that Services give for one prefix into the route of a peer (BGP-36..BGP-38). */
import { type BgpPath, PathsByPeer, uniteAttributes } from "../../announce/routes/index.ts";
import { hasSameAttributes, type PrefixKey, prefixKey } from "../../protocols/bgp/index.ts";
import type { Prefix } from "../../protocols/ip/index.ts";

/** So many Services give the same paths for a prefix. An aggregate has thousands of Services, but few kinds of paths. */
interface Alike {
  readonly routes: PathsByPeer;
  readonly count: number;
}

/** The routes of the only Service that has the prefix, or those of several. A value never changes. */
export type Givers = PathsByPeer | readonly Alike[];

/** Adds a Service's routes with a `step` of 1, and removes them with -1. */
export function withGiver(
  givers: Givers | undefined,
  prefix: Prefix,
  routes: PathsByPeer,
  step: 1 | -1,
): Givers | undefined {
  if (givers === undefined) return routes;
  if (givers instanceof PathsByPeer && step < 0) return undefined;
  const all = givers instanceof PathsByPeer ? [{ routes: givers, count: 1 }] : givers;
  const at = all.findIndex((alike) => isAlike(alike.routes, routes, prefix));
  if (at < 0) return [...all, { routes, count: 1 }];
  const count = all[at]!.count + step;
  if (count > 0) return all.with(at, { routes, count });
  return all.length === 1 ? undefined : all.toSpliced(at, 1);
}

function isAlike(a: PathsByPeer, b: PathsByPeer, prefix: Prefix): boolean {
  return (
    a.groups === b.groups &&
    a.lists.length === b.lists.length &&
    a.lists.every((paths, group) => {
      const [one, other] = [pathIn(paths, prefix), pathIn(b.lists[group], prefix)];
      if (one === undefined || other === undefined) return one === other;
      return hasSameAttributes(one, other) && one.standbyPrepends === other.standbyPrepends;
    })
  );
}

/** A Service has a path or two. To search a long list for each of its prefixes would take quadratic time. */
const maxSearched = 8;
const indexes = new WeakMap<readonly BgpPath[], ReadonlyMap<PrefixKey, BgpPath>>();

function pathIn(paths: readonly BgpPath[] | undefined, prefix: Prefix): BgpPath | undefined {
  if (paths === undefined || paths[0]?.prefix === prefix) return paths?.[0];
  if (paths.length <= maxSearched) return paths.find((path) => isSamePrefix(path.prefix, prefix));
  const index = indexes.get(paths) ?? new Map(paths.map((path) => [prefixKey(path.prefix), path]));
  indexes.set(paths, index);
  return index.get(prefixKey(prefix));
}

function isSamePrefix(a: Prefix, b: Prefix): boolean {
  return a.family === b.family && a.bits === b.bits && a.first === b.first;
}

export function routeOfPeer(givers: Givers, prefix: Prefix, peer: string): BgpPath | undefined {
  if (givers instanceof PathsByPeer) return pathIn(givers.get(peer), prefix);
  let route: BgpPath | undefined;
  for (const { routes, count } of givers) {
    const one = pathIn(routes.get(peer), prefix);
    if (one === undefined) continue;
    const path = one.weight === undefined ? one : { ...one, weight: one.weight * count };
    route = route === undefined ? path : { ...route, ...uniteAttributes(route, path) };
  }
  return route;
}
