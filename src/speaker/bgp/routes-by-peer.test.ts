import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { routeTo } from "../../../test/support/bgp-session.ts";
import { talk } from "../../../test/support/bgp-talk.ts";
import { type BgpPath, PathsByPeer, PeerGroups } from "../../announce/routes/index.ts";
import { AdvertisedRoutes } from "../../protocols/bgp/advertised-routes.ts";
import {
  type Family,
  formatPrefix,
  parsePrefix,
  type Prefix,
  prefixAround,
} from "../../protocols/ip/index.ts";
import { type RouteChoice, RoutesByPeer } from "./routes-by-peer.ts";

const prefixes = [
  "192.0.2.0/32",
  "192.0.2.1/32",
  "192.0.2.0/24",
  "::c000:200/128",
  "2001:db8::/64",
];
const path = (last: number, community: number): BgpPath => {
  const prefix = parsePrefix(prefixes[last]!) as Prefix;
  return { prefix, localPref: community, communities: [community], largeCommunities: [] };
};
const peers = ["a", "b", "c"];

const choiceOf = (...names: string[]): RouteChoice => ({ peers: names, isLastResort: false });

/** A session, and what its router has. */
class Router {
  readonly advertised = new AdvertisedRoutes();
  readonly table = new Map<string, BgpPath>();

  /** Fails if it gets what it has, unless it has asked for the family. */
  read(families: readonly Family[], asked?: Family): void {
    if (asked !== undefined) this.advertised.repeat(asked);
    const { announced, withdrawn } = this.advertised.take(families);
    for (const route of announced) {
      const key = formatPrefix(route.prefix);
      if (route.prefix.family !== asked) assert.notDeepEqual(this.table.get(key), route);
      this.table.set(key, route);
    }
    for (const prefix of withdrawn) assert.ok(this.table.delete(formatPrefix(prefix)));
    const isAsked = ({ prefix }: BgpPath): boolean => prefix.family === asked;
    assert.equal(announced.filter(isAsked).length, [...this.table.values()].filter(isAsked).length);
    assert.equal(this.advertised.sentCount, this.table.size);
  }

  reconnect(): void {
    this.advertised.forgetSent();
    this.table.clear();
  }
}

function histories() {
  const service = fc.constantFrom("s1", "s2", "s3", "s4");
  const paths = fc.uniqueArray(fc.tuple(fc.nat(4), fc.nat(2)), { selector: ([last]) => last });
  const some = fc.subarray(peers);
  const ofEach = fc.uniqueArray(fc.tuple(fc.constantFrom(...peers), paths), {
    selector: ([peer]) => peer,
  });
  const alike = fc
    .tuple(fc.oneof(some, fc.constant(peers)), paths)
    .map(([names, list]) => names.map((peer): [string, typeof list] => [peer, list]));
  const seldom = <T>(usual: T, other: fc.Arbitrary<T>) =>
    fc.oneof({ arbitrary: fc.constant(usual), weight: 5 }, other);
  const session = fc.record({
    names: seldom<string[] | undefined>(undefined, some),
    families: seldom<Family[]>([4, 6], fc.subarray<Family>([4, 6])),
    does: fc.constantFrom("read", "read", "read", "stall", "stall", "reconnect", "start", 4, 6),
  });
  const given = fc.array(fc.tuple(service, fc.oneof(ofEach, alike, alike)), { maxLength: 3 });
  return fc.array(fc.tuple(given, fc.tuple(session, session, session)), { maxLength: 12 });
}

describe("routes of each peer", () => {
  it("BGP-10, BGP-36, BGP-37, BGP-50: a router has all that the Services give it, through stalls, refreshes and new sessions", () => {
    fc.assert(
      fc.property(histories(), (steps) => {
        const routes = new RoutesByPeer(() => {});
        const given = new Map<string, readonly [string, readonly [number, number][]][]>();
        let routers = peers.map(() => new Router());
        for (const [changes, sessions] of steps) {
          for (const [name, now] of changes) {
            const lists = new Map(now.map(([, list]) => [list, list.map((at) => path(...at))]));
            routes.set(name, new Map(now.map(([peer, list]) => [peer, lists.get(list)!])));
            given.set(name, now);
          }
          routers = routers.map((old, at) => (sessions[at]!.does === "start" ? new Router() : old));
          const names = sessions.map((session, at) => session.names ?? [peers[at]!]);
          const taken = routes.take(
            new Map(routers.map((it, at) => [it, choiceOf(...names[at]!)])),
          );
          for (const [at, router] of routers.entries()) {
            const { families, does } = sessions[at]!;
            router.advertised.want(taken.get(router)!.table);
            if (does === "reconnect") router.reconnect();
            if (does !== "stall") {
              router.read(
                families,
                families.find((family) => family === does),
              );
              assert.deepEqual(contents(router.table), wanted(given, names[at]!, families));
            }
            if (does !== "stall" && does !== "start") continue;
            const sent = router.advertised.sent().texts;
            assert.deepEqual(sent.toSorted(), [...router.table.keys()].sort());
          }
        }
      }),
      { numRuns: 200 },
    );
  });

  it("BGP-10, BGP-142: in a shared session a prefix has the attributes of all peers, and the highest weight", () => {
    const routes = new RoutesByPeer(() => {});
    const of = (weight: number) => [routeTo(prefixes[0]!, { weight, communities: [weight] })];
    routes.set("s1", new Map([["a", of(3)]]).set("b", of(5)));
    const { table } = routes.take(new Map([[0, choiceOf("a", "b")]])).get(0)!;
    assert.deepEqual([...table.routes.values()], [{ ...of(5)[0], communities: [3, 5] }]);
  });

  it("BGP-142: the weights of Services under one prefix add up, and the lowest MED counts", () => {
    const routes = new RoutesByPeer(() => {});
    const give = (service: string, more: Partial<BgpPath>) => {
      routes.set(service, new Map([["a", [{ ...path(1, 0), ...more }]]]));
      return routes.of("a").map(({ weight, med }) => [weight, med]);
    };
    assert.deepEqual(give("s1", { weight: 3, med: 20 }), [[3, 20]]);
    assert.deepEqual(give("s2", { weight: 2, med: 10 }), [[5, 10]]);
    assert.deepEqual(give("s2", { weight: 3, med: 20 }), [[6, 20]]);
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

  it("keeps nothing of a Service that is gone, with sessions and without", () => {
    const routes = new RoutesByPeer(() => {});
    for (const take of [() => {}, () => routes.take(new Map([[0, choiceOf("a")]]))]) {
      for (const peer of peers) routes.set(peer, new Map([[peer, [path(1, 0)]]]));
      take();
      for (const peer of peers) routes.set(peer, new Map());
      take();
      assert.equal(routes.size, 0);
    }
  });
});

/** Established sessions that get routes which count each look at their prefix. */
function site(sessionCount: number, family: Family, hostBits = 0) {
  const routes = new RoutesByPeer(() => {});
  const sessions = Array.from({ length: sessionCount }, () => talk({ restartSeconds: 120 }));
  for (const session of sessions) session.establish();
  const groups = new PeerGroups(sessions.map((_, at) => [`tor${at}`, 0]));
  const choices = new Map(sessions.map((session, at) => [session, choiceOf(`tor${at}`)]));
  let looks = 0;
  const pathAt = (at: number): BgpPath => {
    const prefix = prefixAround(
      { family, value: BigInt(at) },
      (family === 4 ? 32 : 128) - hostBits,
    );
    const attributes = { localPref: 0, communities: [7, 8 + (at % 2)], largeCommunities: [] };
    return {
      ...attributes,
      get prefix() {
        looks += 1;
        return prefix;
      },
    };
  };
  const give = (at: number) => routes.set(`s${at}`, new PathsByPeer(groups, [[pathAt(at)]]));
  /** Returns the looks that a change takes, until each session has sent it and shown its status. */
  const looksFor = (change: () => void): number => {
    const before = looks;
    change();
    for (const [{ step, session }, { table }] of routes.take(choices)) {
      step({ kind: "routes", routes: table });
      session.status();
    }
    return looks - before;
  };
  const fill = (count: number) =>
    looksFor(() => Array.from({ length: count }, (_, at) => give(at)));
  // End-of-RIB follows the first table.
  fill(0);
  return { routes, sessions, pathAt, give, looksFor, fill };
}

describe("the work for routes", () => {
  for (const family of [4, 6] as const) {
    it(`BGP-147: one more or one fewer IPv${family} Service takes as much among 200 as among 10, also in an aggregate and with a stalled router`, () => {
      for (const hostBits of [0, 16]) {
        const [few, many] = [10, 200].map((count) => {
          const { routes, sessions, give, looksFor, fill } = site(2, family, hostBits);
          fill(count);
          sessions[1]!.step({ kind: "writable", isWritable: false });
          return [
            looksFor(() => give(count)),
            looksFor(() => routes.set("s0", new Map())),
            looksFor(() => sessions[1]!.step({ kind: "writable", isWritable: true })),
          ];
        });
        assert.deepEqual(many, few);
      }
    });

    it(`BGP-147: twenty routers take as much as one, and are sent the same IPv${family} messages`, () => {
      const [one, twenty] = [site(1, family), site(20, family)];
      assert.equal(twenty.fill(50), one.fill(50));
      assert.equal(new Set(twenty.sessions.map(({ lastUpdate }) => lastUpdate())).size, 1);
      assert.deepEqual(twenty.sessions[19]!.said(), one.sessions[0]!.said());
    });
  }

  it("BGP-147: a Service with ten times the paths takes about ten times as much", () => {
    const [few = 0, many = 0] = [20, 200].map((length) => {
      const { routes, pathAt, looksFor, sessions } = site(1, 4);
      const paths = Array.from({ length }, (_, at) => pathAt(at));
      const looks = looksFor(() => routes.set("s", new Map([["tor0", paths]])));
      assert.equal(sessions[0]!.session.status().prefixesSent, length);
      return looks;
    });
    assert.ok(many <= 11 * few, `${few} and ${many} looks`);
  });

  it("BGP-60, BGP-147: a session with another next hop has messages of its own", () => {
    const { sessions, fill } = site(2, 6);
    sessions[1]!.step({ kind: "addresses", others: [{ family: 6, value: 0x2001n << 112n }] });
    fill(1);
    assert.notDeepEqual(sessions[1]!.lastUpdate(), sessions[0]!.lastUpdate());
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
  names: readonly string[],
  families: readonly Family[],
): object {
  const found: Record<string, Set<number>> = {};
  for (const lists of given.values()) {
    for (const [last, fields] of lists.flatMap(([name, list]) =>
      names.includes(name) ? list : [],
    )) {
      if (!families.includes(path(last, fields).prefix.family)) continue;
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
