/** A router that takes few prefixes keeps those that it has. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { parsePrefix, type Prefix } from "../../protocols/ip/index.ts";
import { PrefixLimits, type WantedRoutes } from "./prefix-limits.ts";

const path = (text: string) => ({
  prefix: parsePrefix(text) as Prefix,
  localPref: 0,
  communities: [],
  largeCommunities: [],
});
/** A Service with its age and prefixes; the greater the number, the newer it is. */
const wants = (key: string, age: number, ...prefixes: string[]): WantedRoutes => ({
  key,
  createdAt: `2026-01-01T00:00:${String(age).padStart(2, "0")}Z`,
  routes: new Map([["tor", prefixes.map(path)]]),
});
const limitsOf = (maxPrefixes: number): PrefixLimits => {
  const limits = new PrefixLimits();
  limits.setPeers([
    {
      name: "tor",
      localAsn: 64512,
      peerAsn: 64513,
      port: 179,
      nodeSelectors: [[]],
      password: "",
      ebgpMultiHop: false,
      maxPrefixes,
    },
  ]);
  return limits;
};

describe("PrefixLimits", () => {
  it("BGP-88: the newest Services wait, and what the router has stays there", () => {
    const limits = limitsOf(2);
    const waiting = (services: WantedRoutes[]): string => {
      limits.compare(services);
      const keys = services.filter(({ key }) => limits.limitsFor(key).length > 0);
      return keys.map(({ key }) => key).join();
    };
    const [a, b] = [wants("a", 1, "203.0.113.1/32"), wants("b", 2, "203.0.113.2/32")];
    const c = wants("c", 3, "203.0.113.3/32");
    assert.equal(waiting([c, b, a]), "c");
    // It is older than all, but it came later: a Service that was changed to a load balancer.
    const old = wants("old", 0, "203.0.113.9/32");
    assert.equal(waiting([old, a, b, c]), "old,c");
    assert.equal(waiting([old, a, c]), "c");
    // Its endpoints are away for a moment, and it gets its place back.
    const away = { ...a, routes: new Map() };
    assert.equal(waiting([old, away, c]), "");
    assert.equal(waiting([old, a, c]), "c");
    // Of each family so many; and a prefix that the router has costs nothing.
    const six = wants("six", 4, "2001:db8::1/128", "2001:db8::2/128");
    assert.equal(waiting([old, a, six, wants("same", 9, "203.0.113.1/32")]), "");
  });

  it("BGP-88: never sends more than the limit, and lets nobody wait while there is room", () => {
    const services = fc.uniqueArray(
      fc.tuple(fc.nat(30), fc.nat(20), fc.uniqueArray(fc.nat(12), { minLength: 1, maxLength: 3 })),
      { selector: ([key]) => key, maxLength: 20 },
    );
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 8 }),
        fc.array(services, { maxLength: 5 }),
        (max, rounds) => {
          const limits = limitsOf(max);
          let before = new Set<string>();
          for (const round of rounds) {
            const all = round.map(([key, age, hosts]) =>
              wants(`s${key}`, age, ...hosts.map((host) => `203.0.113.${host}/32`)),
            );
            const changed = new Set(limits.compare(all));
            const isWaiting = ({ key }: WantedRoutes) => limits.limitsFor(key).length > 0;
            const prefixesOf = (ones: WantedRoutes[]) =>
              new Set(
                ones.flatMap(({ routes }) =>
                  (routes.get("tor") ?? []).map(({ prefix }) => prefix.first),
                ),
              );
            const sent = prefixesOf(all.filter((routes) => !isWaiting(routes)));
            assert.ok(sent.size <= max);
            const now = new Set(all.filter(isWaiting).map(({ key }) => key));
            for (const routes of all.filter(isWaiting)) {
              assert.ok(new Set([...sent, ...prefixesOf([routes])]).size > max, "it would fit");
            }
            assert.deepEqual(
              changed,
              new Set([...now, ...before].filter((key) => !now.has(key) || !before.has(key))),
            );
            before = now;
          }
        },
      ),
      { numRuns: 500, seed: 88 },
    );
  });
});

describe("PrefixLimits with several peers", () => {
  it("BGP-88: each has its own limit for each family, and a shared prefix counts once", () => {
    const limits = new PrefixLimits();
    const peers = ["tor", "tor2", "to"];
    const limitTo = (...numbers: (number | undefined)[]) =>
      limits.setPeers(peers.map((name, at) => ({ name, maxPrefixes: numbers[at] })) as never);
    const services = [
      wants("a", 1, "203.0.113.1/32"),
      wants("b", 2, "203.0.113.2/32", "2001:db8::2/128"),
      wants("c", 3, "2001:db8::3/128"),
      wants("d", 4, "203.0.113.1/32"),
      wants("e", 5, "203.0.113.5/32"),
    ].map((service) => ({
      ...service,
      routes: new Map(peers.map((peer) => [peer, service.routes.get("tor")!])),
    }));
    const compared = () => [
      [...limits.compare(services)].sort().join(""),
      ...peers.map((peer) =>
        services
          .flatMap(({ key }) => (new Map(limits.limitsFor(key)).has(peer) ? key : []))
          .join(""),
      ),
    ];
    limitTo(1, 2, undefined);
    assert.deepEqual(
      [compared(), compared()],
      [
        ["be", "be", "e", ""],
        ["", "be", "e", ""],
      ],
    );
    limitTo(undefined, 2, undefined);
    assert.deepEqual(compared(), ["be", "", "e", ""]);
  });
});
