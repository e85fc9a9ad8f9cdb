import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { lanTimings } from "../../protocols/memberlist/index.ts";
import { Ring } from "../../protocols/ring/index.ts";
import { RingHistory } from "./ring-history.ts";

describe("the changes of the ring", () => {
  it("PUB-3: show the outcome of an inquiry under its present and its earlier names", () => {
    const self = { name: "n1", addr: Uint8Array.of(192, 0, 2, 1), port: 7946 };
    const settings = { timings: lanTimings, isEncrypted: false, heartbeatMs: 0, firstSeq: 0 };
    const ring = new Ring({ ...self, ...settings, random: () => 0 });
    const history = new RingHistory();
    const outcome = {
      about: "n2",
      result: "dead",
      unreachableFrom: ["n3"],
      asked: 1,
      tookMs: 50,
    } as const;
    history.addDetectorNews({ kind: "decided", ...outcome });
    assert.partialDeepStrictEqual(history.show(ring, 0, { ...settings, keyBits: 0 }), {
      changes: [{ what: "decided", ...outcome, verdict: "dead", deaf: ["n3"] }],
    });
  });
});
