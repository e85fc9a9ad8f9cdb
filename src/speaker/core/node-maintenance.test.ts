import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { drainMs, isOutOfService } from "./node-maintenance.ts";

describe("a speaker that is about to stop", () => {
  it("BGP-78: leaves the node to others within the pod's grace period, less a second", () => {
    const within = (terminationGracePeriodSeconds: unknown): number => {
      const pod = { metadata: { name: "speaker-x" }, spec: { terminationGracePeriodSeconds } };
      return drainMs(pod);
    };
    assert.deepEqual([2, 5, 30, 0, 1, "x"].map(within), [1000, 4000, 10_000, 0, 0, 0]);
    assert.deepEqual([drainMs(undefined), drainMs({ metadata: { name: "x" } })], [1000, 1000]);
  });

  it("BGP-78: counts the node as leaving if it is cordoned or excluded", () => {
    const metadata = { name: "n1" };
    const label = { "node.kubernetes.io/exclude-from-external-load-balancers": "" };
    assert.equal(isOutOfService({ metadata }, false), false);
    assert.equal(isOutOfService({ metadata, spec: { unschedulable: true } }, false), true);
    const excluded = { metadata: { ...metadata, labels: label } };
    assert.deepEqual(
      [isOutOfService(excluded, false), isOutOfService(excluded, true)],
      [true, false],
    );
  });
});
