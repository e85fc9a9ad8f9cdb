import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import type { BgpPath } from "../../announce/routes/index.ts";
import { formatPrefix, parsePrefix, type Prefix } from "../../protocols/ip/index.ts";
import { RoutesByPeer } from "./routes-by-peer.ts";

const path = (last: number, community: number): BgpPath => {
  const prefix = parsePrefix(`192.0.2.${last}/32`) as Prefix;
  return { prefix, localPref: community, communities: [community], largeCommunities: [] };
};
const peers = ["a", "b", "c"];

describe("routes of each peer", () => {
  it("BGP-36, BGP-37: are all that the Services give it, and a change names no others", () => {
    const service = fc.constantFrom("s1", "s2", "s3", "s4");
    const paths = fc.uniqueArray(fc.tuple(fc.nat(3), fc.nat(5)), { selector: ([last]) => last });
    const some = fc.subarray(peers);
    const ofEach = fc.uniqueArray(fc.tuple(fc.constantFrom(...peers), paths), {
      selector: ([peer]) => peer,
    });
    const alike = fc
      .tuple(fc.oneof(some, fc.constant(peers)), paths)
      .map(([names, list]) => names.map((peer): [string, typeof list] => [peer, list]));
    const announced = fc.oneof(ofEach, { arbitrary: alike, weight: 4 });
    fc.assert(
      fc.property(fc.array(fc.tuple(service, announced, some)), (changes) => {
        const routes = new RoutesByPeer(() => {});
        routes.setPeers(peers);
        const given = new Map<string, (typeof changes)[number][1]>();
        const told = new Map(peers.map((peer) => [peer, new Map<string, BgpPath>()]));
        for (const [name, now, busy] of changes) {
          const lists = new Map(
            now.map(([, list]) => [list, list.map((fields) => path(...fields))]),
          );
          routes.set(name, new Map(now.map(([peer, list]) => [peer, lists.get(list)!])));
          given.set(name, now);
          for (const [peer, table] of told) {
            if (busy.includes(peer)) continue;
            const { routes: all, changed } = routes.take(peer);
            for (const key of changed ?? [...all.keys(), ...table.keys()]) {
              const route = all.get(key);
              if (route === undefined) table.delete(key);
              else table.set(key, route);
            }
            assert.deepEqual(contents(table), wanted(given, peer));
          }
        }
      }),
      { numRuns: 300 },
    );
  });

  it("BGP-142: the weights of Services under one prefix add up, and the lowest MED counts", () => {
    const routes = new RoutesByPeer(() => {});
    const give = (service: string, more: Partial<BgpPath>) => {
      routes.set(service, new Map([["a", [{ ...path(1, 0), ...more }]]]));
      return routes.of("a").map(({ weight, med }) => [weight, med]);
    };
    assert.deepEqual(give("s1", { weight: 3, med: 20 }), [[3, 20]]);
    assert.deepEqual(give("s2", { weight: 2, med: 10 }), [[5, 10]]);
    assert.deepEqual(give("s2", { weight: 1 }), [[4, 20]]);
    assert.deepEqual(give("s1", {}), [[1, undefined]]);
  });

  it("BGP-145: a prefix is a last resort as soon as one of its Services is drained", () => {
    const routes = new RoutesByPeer(() => {});
    for (const service of ["s1", "s2"]) routes.set(service, new Map([["a", [path(1, 0)]]]));
    assert.equal(routes.of("a")[0]?.isLastResort, undefined);
    routes.drain("s2");
    assert.equal(routes.of("a")[0]?.isLastResort, true);
  });

  it("lists no changes before somebody takes them", () => {
    const routes = new RoutesByPeer(() => {});
    routes.set("s1", new Map([["a", [path(1, 0)]]]));
    assert.equal(routes.take("a").changed, undefined);
    routes.set("s2", new Map([["a", [path(2, 0)]]]));
    assert.deepEqual(routes.take("a").changed, new Set(["192.0.2.2/32"]));
  });

  it("keeps one table for peers that get the same paths, until one gets others", () => {
    const routes = new RoutesByPeer(() => {});
    const give = (service: string, names: readonly string[], last: number) => {
      const paths = [path(last, 0)];
      routes.set(service, new Map(names.map((name) => [name, paths])));
    };
    routes.setPeers(peers);
    give("s1", peers, 1);
    routes.drain("s1");
    for (const peer of peers) routes.take(peer);
    give("s2", peers, 2);
    for (const peer of peers) {
      assert.deepEqual(routes.take(peer).changed, new Set(["192.0.2.2/32"]));
    }
    assert.equal(routes.size, 1);
    const read = peers.map((peer) => routes.take(peer).routes);
    give("s3", ["a"], 3);
    assert.equal(routes.size, 2);
    assert.deepEqual(
      read.map(({ size }) => size),
      [3, 2, 2],
    );
  });

  it("forgets a deleted peer, whether its routes go before or after it", () => {
    const routes = new RoutesByPeer(() => {});
    const prefix = { family: 4, bits: 32, first: 1n, last: 1n } as Prefix;
    const paths = [{ prefix, localPref: 0, communities: [], largeCommunities: [] }];
    routes.setPeers(["early", "late"]);
    routes.take("early");
    routes.set("shop/web", new Map([["late", paths]]));
    routes.setPeers([]);
    assert.equal(routes.size, 1);
    routes.set("shop/web", new Map());
    assert.equal(routes.size, 0);
  });
});

function contents(table: ReadonlyMap<string, BgpPath>): object {
  return Object.fromEntries(
    [...table].map(([key, { communities, localPref }]) => [key, [localPref, ...communities]]),
  );
}

/** Found the slow way: the communities of all Services, and the highest preference. */
function wanted(
  given: ReadonlyMap<string, readonly [string, readonly [number, number][]][]>,
  peer: string,
): object {
  const found: Record<string, Set<number>> = {};
  for (const lists of given.values()) {
    for (const [last, fields] of lists.find(([name]) => name === peer)?.[1] ?? []) {
      (found[formatPrefix(path(last, fields).prefix)] ??= new Set()).add(fields);
    }
  }
  return Object.fromEntries(
    Object.entries(found).map(([key, all]) => [
      key,
      [Math.max(...all), ...[...all].sort((a, b) => a - b)],
    ]),
  );
}
