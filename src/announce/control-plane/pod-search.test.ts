import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inEachOrder, nearAddresses } from "../../../test/support/near-misses.ts";
import { throughTwoFaults } from "../../../test/support/two-faults.ts";
import { PodSearch, searchMs } from "./index.ts";

const blocked = "192.0.2.2";

describe("the search for other pods", () => {
  it("CP-10: joins each listed or heard pod once a second, until it is a member", async () => {
    const joined = await inEachOrder([blocked, ...nearAddresses(blocked)], (nodes) => {
      const members = new Set([blocked]);
      const isMember = (address: string) => members.has(address);
      const search = new PodSearch({ nodes, gossipPort: 7947, isMember });
      return [0, 500, 1000, 1500, 2000].map((nowMs) => {
        if (nowMs === 1000) members.add("192.0.2.20").add("192.0.2.9").delete(blocked);
        const heard = ["192.0.2.9", ...nodes].flatMap((address) => search.heard(address, nowMs));
        const now = nowMs === 2000 ? heard : [...heard, ...search.search(nowMs)];
        return now.sort().join(" ").replaceAll("192.0.2.", "");
      });
    });
    assert.deepEqual(joined, ["1 20 3 9", "", "1 2 3", "", "1 2 3"]);
    const nodes = ["192.0.2.1", blocked, "192.0.2.3"];
    const unheard = new PodSearch({ nodes, gossipPort: 7947, isMember: (ip) => ip === blocked });
    assert.deepEqual(unheard.search(0), ["192.0.2.1", "192.0.2.3"]);
  });

  it("CP-10: reports a pod that is heard for 10 s and does not join, until it has", (context) => {
    const world = () => {
      let [nowMs, isBlocked] = [0, false];
      const isMember = (address: string) => address === blocked && !isBlocked;
      const search = new PodSearch({ nodes: [], gossipPort: 7947, isMember });
      return {
        pass(ms: number) {
          search.heard(blocked, (nowMs += ms));
          search.search(nowMs);
        },
        begin: () => (isBlocked = true),
        end: () => (isBlocked = false),
        change: (step: number) => search.heard(`192.0.2.${20 + step}`, nowMs),
        observe: () => search.problems.map(({ message, fix }) => `${message}: ${fix}`)[0],
      };
    };
    const problem = `the pod at ${blocked} does not join: open TCP and UDP port 7947, and give each node its own host name`;
    return throughTwoFaults<string | undefined>(context, world, {
      stepMs: searchMs,
      phaseMs: 15_000,
      during: [
        [0, undefined],
        [10_500, problem],
      ],
      after: [[0, undefined]],
    });
  });

  it("CP-20: a beacon makes no pod connect, and after 2 s its sender is a stranger with a cause", () => {
    const search = new PodSearch({
      nodes: [],
      gossipPort: 7947,
      isMember: (ip) => ip === "192.0.2.9",
    });
    const senders = {
      "192.0.2.2": "other-key",
      "192.0.2.3": "same-name",
      "192.0.2.9": "other-key",
    } as const;
    const at = (nowMs: number) => {
      for (const [address, sender] of Object.entries(senders))
        assert.deepEqual(search.heard(address, nowMs, { report: "ready,3", sender }), []);
      return [
        search.strangers.map(({ name, term }) => `${name} ${term}`),
        search.problems.map(({ code }) => code),
      ].flat();
    };
    assert.deepEqual(
      [at(0), at(1500), at(2500)],
      [[], [], ["192.0.2.2 3", "192.0.2.3 3", "other-key", "same-host-name"]],
    );
    search.search(5000);
    assert.deepEqual([search.strangers, search.problems], [[], []]);
  });

  it("CP-20: forged beacons take no more room than 32 pods", () => {
    const search = new PodSearch({ nodes: [], gossipPort: 7947, isMember: () => false });
    for (const nowMs of [0, 2000])
      for (let host = 1; host < 200; host++)
        search.heard(`192.0.2.${host}`, nowMs, { report: "", sender: "other-key" });
    assert.deepEqual(
      [search.strangers.length, search.heard("192.0.2.250", 2000)],
      [32, ["192.0.2.250"]],
    );
  });
});
