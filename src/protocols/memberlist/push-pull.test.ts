import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Member, ourVersions } from "./member.ts";
import { messageOfNode, ownState, versionConflict } from "./push-pull.ts";
import {
  lanTimings,
  broadcastMs,
  pushPullIntervalMs,
  retransmitLimit,
  wanTimings,
} from "./timings.ts";

const none = new Uint8Array();

function member(name: string, state: Member["state"], vsn = ourVersions): Member {
  const place = { addr: Uint8Array.of(10, 0, 0, 1), address: "10.0.0.1", port: 7946 };
  return { name, ...place, meta: none, vsn, incarnation: 3, state, changedMs: 0 };
}

describe("the exchange of tables", () => {
  it("ML-71: sends all members, including suspect, dead and left ones, each with six bytes of versions", () => {
    const states = ["alive", "suspect", "dead", "left"] as const;
    const { nodes } = ownState(
      states.map((state) => member(state, state, none)),
      true,
    );
    assert.deepEqual(
      nodes.map(({ state }) => state),
      [0, 1, 2, 3],
    );
    assert.ok(nodes.every(({ vsn }) => vsn.length === 6));
  });

  it("ML-73: believes that a member left, and turns suspect and dead into its own suspicion", () => {
    const table = ownState(
      (["alive", "suspect", "dead", "left"] as const).map((s) => member("x", s)),
      false,
    );
    const messages = table.nodes.map((node) => messageOfNode(node, "self")!);
    assert.deepEqual(
      messages.map(({ kind }) => kind),
      ["alive", "suspect", "suspect", "dead"],
    );
    assert.deepEqual(
      messages.slice(1).map((message) => ("from" in message ? message.from : "")),
      ["self", "self", "x"],
    );
  });

  it("ML-74: refuses a table with a member whose version the living ones do not understand", () => {
    const remote = ownState([member("old", "dead", Uint8Array.of(1, 5, 0, 0, 0, 0))], false).nodes;
    assert.match(
      versionConflict([member("self", "alive")], remote)!,
      /member "old" speaks protocol version 0/,
    );
    assert.equal(
      versionConflict([member("self", "alive")], ownState([member("x", "dead")], false).nodes),
      undefined,
    );
  });
});

describe("timings", () => {
  it("ML-91: messages are sent 4, 8 and 12 times, depending on the number of members", () => {
    assert.deepEqual(
      [1, 9, 10, 99, 100, 999].map((n) => retransmitLimit(lanTimings, n)),
      [4, 4, 8, 8, 12, 12],
    );
  });

  it("ML-110: above 32 members tables are exchanged less often", () => {
    const seconds = [1, 32, 33, 64, 65, 128].map((n) => pushPullIntervalMs(lanTimings, n) / 1000);
    assert.deepEqual(seconds, [30, 30, 60, 60, 90, 90]);
  });

  it("ML-130: the LAN and WAN settings are those of memberlist", () => {
    const { probeIntervalMs, probeTimeoutMs, suspicionMult, gossipNodes, gossipToTheDeadMs } =
      wanTimings;
    assert.deepEqual(
      [probeIntervalMs, probeTimeoutMs, suspicionMult, gossipNodes, gossipToTheDeadMs],
      [5000, 3000, 6, 4, 60_000],
    );
    assert.equal(lanTimings.suspicionMult * lanTimings.probeIntervalMs, 4000);
  });

  it("a message needs a few rounds of gossip, and more of them in a large ring", () => {
    assert.deepEqual(
      [5, 50, 500].map((n) => broadcastMs(lanTimings, n)),
      [400, 600, 800],
    );
  });
});
