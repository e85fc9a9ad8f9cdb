import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parsePrefix } from "../../protocols/ip/index.ts";
import {
  Balancers,
  type PathState,
  reportsText,
  SharerWishes,
  sharesOf,
  subnetTag,
  weightsOf,
} from "./index.ts";

const [lan = "", rack = "", six = ""] = ["10.0.0.0/24", "10.0.1.0/24", "fd00::/64"].map((text) =>
  subnetTag(parsePrefix(text)!),
);
const report = (state: PathState, ...subnets: string[]) =>
  reportsText(subnets.map((subnet) => ({ subnet, state })));
const of = (fields: Record<string, string>, ...others: string[]) =>
  new Balancers([...Object.keys(fields), ...others], new Map(Object.entries(fields)));
const ready = { a: report("ready", lan, six), b: report("ready", lan), c: report("ready", rack) };

describe("BAL-3, BAL-4: the nodes that balance", () => {
  it("are those that are ready in a subnet with a pod, in each family", () => {
    const balancers = of({ ...ready, d: report("proving", lan), e: "" });
    assert.deepEqual(balancers.nodesFor(new Set(["a"]), [4]), ["a", "b"]);
    assert.deepEqual(balancers.nodesFor(new Set(["a", "c"]), [4]), ["a", "b", "c"]);
    assert.deepEqual(balancers.nodesFor(new Set(["a"]), [4, 6]), ["a"]);
    assert.deepEqual(balancers.nodesFor(new Set(["d", "e"]), [4]), []);
  });

  for (const field of [report("failing", lan), report("incapable", lan), `${lan}*later`]) {
    it(`are none in the subnet of a node that reports ${field.slice(6)}`, () => {
      const balancers = of({ ...ready, d: field });
      assert.deepEqual(balancers.nodesFor(new Set(["a", "c"]), [4]), ["c"]);
      assert.equal(balancers.whyOff(lan)?.problem, "d cannot forward packets");
    });
  }

  it("are none beside a speaker that does not know balancing", () => {
    const balancers = of(ready, "0-old");
    assert.deepEqual([balancers.nodesFor(new Set(["a", "c"]), [4]), balancers.reporter], [[], "a"]);
    assert.match(balancers.whyOff(rack)?.problem ?? "", /on 0-old is MetalLB's own, or older/);
  });

  it("are 64 at most", () => {
    const isOn = (count: number) =>
      of(Object.fromEntries(Array.from({ length: count }, (_, at) => [`n${at}`, ready.b]))).isOn(
        "n0",
        lan,
      );
    assert.deepEqual([isOn(64), isOn(65)], [true, false]);
  });
});

describe("BAL-2: shares", () => {
  const terminating = { nodeName: "c", isReady: false, canServe: true };
  const on = (nodeName: string) => ({ nodeName, isReady: true, canServe: true });

  it("follow the ready pods, and terminating ones only if there is no other", () => {
    assert.deepEqual(sharesOf(weightsOf([on("b"), on("a"), on("b"), terminating])), [
      { node: "a", pods: 1, percent: 33.3 },
      { node: "b", pods: 2, percent: 66.7 },
    ]);
    assert.deepEqual(
      [...weightsOf([terminating, { ...on("a"), isReady: false, canServe: false }])],
      [["c", 1]],
    );
  });
});

describe("BAL-3: Services that share an address", () => {
  it("have one wish, and the others are named when it changes", () => {
    const sharers = new SharerWishes();
    const set = (service: string, wish: boolean | undefined, address = "x") =>
      sharers.set(service, { address, wish });
    assert.deepEqual([set("a", true), set("b", true), sharers.of("a")], [[], [], { wish: true }]);
    assert.deepEqual([set("c", undefined), sharers.of("a")], [["a", "b"], { wish: undefined }]);
    assert.deepEqual(
      [set("c", false), set("c", false), sharers.of("b")],
      [["a", "b"], [], { wish: false }],
    );
    assert.deepEqual([set("c", false, "y"), sharers.of("a")], [["a", "b"], { wish: true }]);
    assert.deepEqual([sharers.set("a", undefined), sharers.of("a")], [[], undefined]);
  });
});
