import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Handover, keeperFor } from "./handover.ts";
import { parseReport, type PodMember } from "./pod-report.ts";

const member = (name: string, report: string): PodMember => ({ name, ...parseReport(report) });
const owner = member("a", "ready,4,faults=");

function keeping(): Handover {
  const handover = new Handover();
  handover.begin(owner, [member("b", "ready,,faults=")], undefined, 0);
  const outcome = handover.released(owner, member("b", "ready,5,passesTo=a"), 0);
  assert.deepEqual(
    [outcome, handover.keeps],
    [{ kind: "moved", owner: "b", keepsConnections: true }, 4],
  );
  return handover;
}

describe("a planned move of the control plane's address", () => {
  it("CP-22: it says why no member can take the address", () => {
    for (const [report, to, why] of [
      [undefined, undefined, /no other pod/],
      ["ready,,faults=", "c", /host name "c"/],
      ["unready,,faults=", undefined, /no other node can serve/],
      ["ready,,faults=port", "b", /node b cannot serve/],
      ["ready,", undefined, /earlier release/],
    ] as const)
      assert.match(new Handover().begin(owner, report ? [member("b", report)] : [], to, 0)!, why);
  });

  it("CP-22: the best successor gets one offer, for 3 s", () => {
    const handover = new Handover();
    const others = [member("b", "ready,,faults=unsteady"), member("c", "ready,,faults=")];
    handover.begin(owner, others, undefined, 0);
    assert.match(handover.begin(owner, others, "b", 1)!, /being moved to node c/);
    assert.deepEqual(
      [handover.expire(2999), handover.expire(3000)?.kind, handover.offer, handover.keeps],
      [undefined, "not-moved", undefined, undefined],
    );
  });

  it("CP-22: connections are kept until the last has ended, for an hour, or for 5 s as unready", () => {
    for (const [report, connections, endMs] of [
      ["ready,", 0, 2000],
      ["down,", 1, 3_600_000],
      ["unready,", undefined, 5000],
    ] as const) {
      const handover = keeping();
      const ends = (atMs: number): boolean =>
        handover.review(member("a", report), connections, atMs) !== undefined;
      assert.deepEqual([endMs - 1, endMs].map(ends), [false, true]);
    }
  });

  it("CP-22: a former owner that drops out of the ring gets them for 5 s more, and one that has ended does not", () => {
    const [handover, keeper] = [new Handover(), member("b", "ready,,keeps=3")];
    const at = (nowMs: number, ...others: PodMember[]) =>
      handover.passesTo(owner, others, nowMs)?.name;
    assert.deepEqual(
      [at(0, keeper), at(1000), at(4999), at(5000), at(5001)],
      ["b", "b", "b", undefined, undefined],
    );
    assert.deepEqual(
      [at(6000, keeper), at(6001, member("b", "ready,")), at(6002)],
      ["b", undefined, undefined],
    );
  });

  it("CP-22: unknown segments go from the owner to ever earlier terms", () => {
    const all = ["ready,7", "ready,,keeps=6", "ready,,keeps=3", "ready,"].map((report, at) =>
      member(`n${at}`, report),
    );
    assert.deepEqual(
      all.map(
        (self) =>
          keeperFor(
            self,
            all.filter((other) => other !== self),
          )?.name,
      ),
      ["n1", "n2", undefined, undefined],
    );
  });
});
