import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { lanTimings, type Member } from "../memberlist/index.ts";
import { seededRandom } from "../../../test/simulation/seeded-random.ts";
import { ClaimGossip } from "./claim-gossip.ts";
import { encodeClaims } from "./claim-messages.ts";
import { claimAfterMs, unusedClaimMs } from "./claims.ts";
import { Ring, type RingCommand } from "./index.ts";

const address = "192.0.2.1";
const use = (isHeld: boolean, isWanted = true) =>
  ({ kind: "use", use: { address, isWanted, isHeld } }) as const;

/** A ring of one member that is complete. */
function ringAlone(): Ring {
  const ring = new Ring({
    name: "self",
    addr: Uint8Array.of(10, 0, 0, 1),
    port: 7946,
    timings: lanTimings,
    isEncrypted: false,
    random: seededRandom(1),
    heartbeatMs: 0,
    firstSeq: 0,
  });
  ring.step({ kind: "start" }, 0);
  return ring;
}

const completeMs = 60_000;

const claimTimer = (commands: readonly RingCommand[]): string[] =>
  commands.flatMap((command) =>
    "name" in command && command.name === "claims" ? [command.kind] : [],
  );

const claimed = (commands: readonly RingCommand[]): string[] =>
  commands.flatMap((command) =>
    command.kind === "claims" ? command.news.map(({ owner }) => owner) : [],
  );

describe("a speaker that claims addresses", () => {
  it("claims one once it has announced it for long enough", () => {
    const ring = ringAlone();
    assert.deepEqual(claimTimer(ring.step(use(true), completeMs)), ["set-timer"]);
    const timed = ring.step({ kind: "timer", name: "claims" }, completeMs + claimAfterMs);
    assert.deepEqual(claimed(timed), ["self"]);
  });

  it("NODE-13: leaves the claim of a dead owner for the stall time, and claims others meanwhile", () => {
    const states = { self: "alive", other: "alive", stalled: "dead" };
    const members = new Map(
      Object.entries(states).map(([name, state]) => {
        return [name, { name, state, meta: new Uint8Array(), changedMs: completeMs } as Member];
      }),
    );
    const tools = { name: "self", members: () => members, user: assert.fail as never };
    const gossip = new ClaimGossip({ ...tools, random: seededRandom(1) });
    gossip.stallMs = 5000;
    const claims = ["stalled", "other"].map((owner, at) => ({
      address: `192.0.2.${at}`,
      owner,
      term: 1,
    }));
    gossip.onState(encodeClaims(claims), completeMs);
    for (const { address } of claims)
      gossip.use({ address, isWanted: true, isHeld: true }, completeMs);
    const claimedAfter = (ms: number): string[] => {
      gossip.heard(completeMs + ms);
      return gossip
        .onTimer("claims", completeMs + ms)!
        .flatMap((command) => (command.kind === "claims" ? command.news : []))
        .map((claim) => claim.address);
    };
    assert.deepEqual([4999, 5000].map(claimedAfter), [["192.0.2.1"], ["192.0.2.0"]]);
  });

  it("claims nothing more after leaving, whatever it still announces", () => {
    const ring = ringAlone();
    ring.step(use(true), completeMs);
    assert.deepEqual(claimTimer(ring.step({ kind: "leave" }, completeMs + 100)), ["cancel-timer"]);
    const laterMs = completeMs + claimAfterMs;
    assert.deepEqual(claimTimer(ring.step(use(true), laterMs)), []);
    assert.deepEqual(claimed(ring.step({ kind: "timer", name: "claims" }, laterMs)), []);
  });

  it("forgets an old claim when a Service has the address again, and reports that", () => {
    const ring = ringAlone();
    ring.step(use(true), completeMs);
    ring.step({ kind: "timer", name: "claims" }, completeMs + claimAfterMs);
    const unwantedMs = completeMs + 1000;
    ring.step(use(false, false), unwantedMs);
    const forgotten = (nowMs: number): string[] =>
      ring
        .step(use(false), nowMs)
        .flatMap((command) => (command.kind === "claims" ? command.forgotten : []));
    assert.deepEqual(forgotten(unwantedMs + unusedClaimMs), []);
    ring.step(use(false, false), unwantedMs + unusedClaimMs);
    assert.deepEqual(forgotten(unwantedMs + 2 * unusedClaimMs + 1), [address]);
    assert.equal(ring.claimedAddresses, 0);
  });
});
