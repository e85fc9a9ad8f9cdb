import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { FeatureRig } from "../../../test/support/feature-rig.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import type { EgressRules } from "../../protocols/netfilter/index.ts";
import { FlowSweeper } from "./flow-sweeper.ts";

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

function rulesOf(pods: readonly number[], keepsChosenPorts = false): EgressRules {
  const source = {
    address: parseAddress("192.0.2.1")!,
    pods: pods.map((at) => ({ ip: parseAddress(`10.1.0.${at}`)!, mac: "02:00:00:00:00:01" })),
    limits: { ports: [], only: [], except: [] },
    interfaces: [],
    sourcePorts: { TCP: [40_000, 41_000], UDP: [40_000, 41_000] },
    keepsChosenPorts,
  };
  return { sources: [source], nodes: [], podRanges: [] } as never;
}

/** Each of 20 pods has a flow, and the search for the first pod has taken so long. */
async function afterSearch(context: TestContext, tookMs: number) {
  const { clock, kernel, logger } = new FeatureRig(context);
  const [sweeper, { netfilter }] = [new FlowSweeper(logger), kernel];
  const flow = { destination: "198.51.100.9", secondsLeft: 30, isUdp: true };
  netfilter.connections = upTo(20).map((at) => ({ ...flow, source: `10.1.0.${at}` }));
  let last: EgressRules | undefined;
  const change = (rules: EgressRules, wasLost = false): Promise<void> => {
    sweeper.changed(last, (last = rules), wasLost);
    return clock.pass();
  };
  netfilter.refuses = () => void (clock.nowMs += netfilter.listed.length === 0 ? tookMs : 0);
  await change(rulesOf([0]));
  assert.deepEqual([netfilter.listed, netfilter.deleted.splice(0)], [[1], [0]]);
  return { clock, netfilter, sweeper, change, flow };
}

describe("the searches for stale UDP flows", () => {
  for (const [tookMs, pauseMs] of [
    [50, 1000],
    [1000, 5000],
  ] as const)
    it(`EGR-6: pods that come within ${pauseMs} ms after one of ${tookMs} ms share the next`, async (context) => {
      const { clock, netfilter, change } = await afterSearch(context, tookMs);
      for (let count = 2; count <= 20; count++) await change(rulesOf(upTo(count)));
      await clock.pass(pauseMs - 1);
      assert.deepEqual(netfilter.deleted, []);
      await clock.pass(1);
      assert.deepEqual([netfilter.listed.length, netfilter.deleted], [2, upTo(20).slice(1)]);
    });

  it("EGR-6: a move and a lost table do not wait", async (context) => {
    const { netfilter, change } = await afterSearch(context, 1000);
    await change(rulesOf([0], true));
    await change(rulesOf([0], true), true);
    await change(rulesOf([0], true));
    assert.deepEqual(netfilter.deleted, [0, 0]);
  });

  it("EGR-6: a speaker that stops first ends the flows of a pod that came and went in the pause", async (context) => {
    const { netfilter, sweeper, change, flow } = await afterSearch(context, 1000);
    netfilter.connections = [{ ...flow, source: "10.1.0.1", shownAs: ["192.0.2.1", 40_000] }];
    for (const pods of [[0, 1], [0], [0, 2]]) await change(rulesOf(pods));
    await sweeper.finish();
    assert.deepEqual(netfilter.deleted, [0]);
  });

  it("EGR-6: one that fails is made up for at the next change", async (context) => {
    const { netfilter, change } = await afterSearch(context, 0);
    netfilter.refuses = () => "ENOMEM";
    await change(rulesOf([0, 1]));
    netfilter.refuses = () => undefined;
    await change(rulesOf([0, 1, 2]));
    assert.deepEqual(netfilter.deleted, [0, 1, 2]);
  });
});
