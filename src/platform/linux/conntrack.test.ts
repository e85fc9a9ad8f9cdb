import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { FeatureRig } from "../../../test/support/feature-rig.ts";
import { formatAddress, parseAddress } from "../../protocols/ip/index.ts";
import { ConntrackEntry } from "./conntrack-entry.ts";
import {
  forgetDeadConnections,
  forgetUdpFlows,
  forgetUnanswered,
  readOpenConnections,
} from "./conntrack.ts";

const to = (destination: string, more: object = {}) => {
  const source = destination.includes(":") ? "2001:db8::9" : "198.51.100.9";
  return { source, destination, secondsLeft: 100, ...more };
};
const parsed = (...texts: string[]) => texts.map((text) => parseAddress(text)!);
const all = ["192.0.2.1", "192.0.2.2", "192.0.2.3", "fd00::1", "fd01::1"];

function kernelOf(context: TestContext, hasFilters = true) {
  const { kernel, clock } = new FeatureRig(context);
  return { kernel, clock, netfilter: Object.assign(kernel.netfilter, { hasFilters }) };
}

describe("the searches in conntrack", () => {
  for (const [hasFilters, lists] of [
    [true, [[2], [6, 6], [2, 4]]],
    [false, [[9], [9, 9], [9, 6]]],
  ] as const)
    it(`FWD-16: find each entry once, in a kernel with${hasFilters ? "" : "out"} filters`, async (context) => {
      const { kernel, clock, netfilter } = kernelOf(context, hasFilters);
      const kinds = [{ state: 7 }, {}, { isUdp: true }];
      netfilter.connections = all.flatMap((address) => kinds.map((kind) => to(address, kind)));
      for (const [at, chosen] of [[1], [0, 2], [0, 4]].entries()) {
        const texts = chosen.map((index) => all[index]!);
        const seen: string[] = [];
        await forgetDeadConnections(
          parsed(...texts, ...texts),
          ({ destination }) => seen.push(formatAddress(destination)) > 0,
        );
        assert.deepEqual(
          [seen, netfilter.deleted.splice(0), netfilter.listed.splice(0)],
          [texts, chosen.map((index) => 3 * index), lists[at]],
        );
      }
      await clock.pass();
      assert.deepEqual(kernel.sockets(), []);
    });

  for (const [what, hasFilters, common, lists, count] of [
    ["one by one if most entries are of others", true, "192.0.2.9", [1, 1], 2],
    ["together if most entries are theirs", true, "192.0.2.1", [312], 312],
    ["only once in a kernel without filters", false, "192.0.2.9", [312], 2],
  ] as const)
    it(`FWD-16: ask for several addresses ${what}`, async (context) => {
      const { kernel, netfilter } = kernelOf(context, hasFilters);
      kernel.sysctls.set("net/netfilter/nf_conntrack_tcp_timeout_established", 100);
      const asked = ["192.0.2.1", "192.0.2.2"];
      netfilter.connections = [...asked, ...Array<string>(310).fill(common)].map((ip) => to(ip));
      let seen = 0;
      await readOpenConnections(parsed(...asked), () => seen++);
      // The first list is dropped after a sample.
      assert.deepEqual([netfilter.listed.slice(1), seen], [lists, count]);
    });

  for (const others of [10, 100])
    it(`FWD-16: get none of ${others} other entries for a move, a pod or a dead node`, async (context) => {
      const { netfilter } = kernelOf(context);
      netfilter.connections = Array.from({ length: others }, () => to("192.0.2.9"));
      await forgetDeadConnections(parsed("192.0.2.1"), () => true);
      await forgetUdpFlows(parsed("10.1.0.1", "10.1.0.2", "198.51.100.9"), () => true);
      await forgetUnanswered(parsed("192.0.2.9"), () => true);
      await forgetUnanswered([], () => true);
      assert.deepEqual(netfilter.listed, [0, 0, 0]);
    });

  for (const [tookMs, pooled] of [
    [3, 1],
    [4, 4],
  ] as const)
    it(`FWD-16: read ${pooled} times in the thread pool if that takes ${tookMs} ms, and let other work in`, async (context) => {
      const { clock, netfilter } = kernelOf(context);
      netfilter.connections = Array.from({ length: 12 }, () => to("192.0.2.1", { state: 7 }));
      netfilter.onPooledRead = () => void ((clock.nowMs += tookMs), events.push("pool"));
      const events: string[] = [];
      const done = forgetDeadConnections(parsed("192.0.2.1"), () => {
        clock.nowMs++;
        if (events.push("entry") === 2) setImmediate(() => events.push("other"));
        return false;
      });
      await clock.result(done, 1000);
      assert.equal(events.filter((event) => event === "pool").length, pooled);
      assert.equal(events.indexOf("other"), 5);
    });

  it("FWD-16: take a message without a tuple for no entry, as its deletion would empty the table", () => {
    const onlyId = Buffer.concat([Buffer.alloc(20), Buffer.from("08000c0000000007", "hex")]);
    assert.equal(new ConntrackEntry(onlyId, 4).moveTo(0, onlyId.length), false);
  });
});
