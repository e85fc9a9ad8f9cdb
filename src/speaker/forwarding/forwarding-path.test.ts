import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { formatAddress, parseAddress, parsePrefix } from "../../protocols/ip/index.ts";
import {
  type DrainingNode,
  drainingNode,
  forwardingPath,
  isLocalClient,
  type Neighborhood,
  neighborsIn,
} from "./forwarding-path.ts";

const nodeAt = (address: string, annotations = {}, ready = "True") =>
  drainingNode({
    metadata: { name: "any", annotations },
    spec: { podCIDRs: ["10.244.1.0/24"] },
    status: {
      addresses: [{ type: "InternalIP", address }],
      conditions: [{ type: "Ready", status: ready }],
    },
  });
const leaving = { "metallb-ts/evacuating": "" };
const names = ["n1", "n2", "n3", "n4"];

/** The node nX has the address 10.0.0.X. Returns the last numbers of the first and the next node, and the length of the round. */
function pathOf(self: string, more: Partial<Neighborhood> = {}, changed = {}, family: 4 | 6 = 4) {
  const all = Object.fromEntries(names.map((name) => [name, nodeAt(`10.0.0.${name[1]}`)]));
  const around = {
    self,
    nodes: new Map(Object.entries<DrainingNode>({ ...all, ...changed })),
    subnets: [parsePrefix("10.0.0.0/24")!],
    alive: new Set(names),
    speakers: new Set(names),
    ...more,
  };
  const path = forwardingPath(around, neighborsIn(around, family));
  const last = (ip: Parameters<typeof formatAddress>[0]) => Number(formatAddress(ip).split(".")[3]);
  return path && [last(path.first), last(path.next), path.nodes];
}

describe("EVAC-6: the path of a segment", () => {
  it("goes round all nodes", () => {
    assert.deepEqual(
      names.map((name) => pathOf(name)?.[1]),
      [2, 3, 4, 1],
    );
  });

  it("begins at a node that leaves, also if that has a MetalLB speaker", () => {
    const n4 = nodeAt("10.0.0.4", leaving);
    assert.deepEqual(pathOf("n1", {}, { n4 }), [4, 2, 4]);
    assert.deepEqual(pathOf("n3", { speakers: new Set(["n1", "n3"]) }, { n4 }), [4, 1, 2]);
    assert.deepEqual(pathOf("n3", { speakers: new Set(["n3"]) }, { n4 }), [4, 4, 1]);
  });

  it("leaves out dead nodes, and those behind a router", () => {
    const changed = { n2: nodeAt("10.0.0.2", leaving), n3: nodeAt("10.0.1.3") };
    assert.deepEqual(pathOf("n1", { alive: new Set(["n1", "n3", "n4"]) }, changed), [4, 4, 2]);
    assert.equal(pathOf("n1", {}, {}, 6), undefined);
  });

  it("follows the condition Ready without gossip", () => {
    const n2 = nodeAt("10.0.0.2", {}, "Unknown");
    assert.deepEqual(pathOf("n1", { alive: undefined, speakers: undefined }, { n2 }), [3, 3, 3]);
  });

  it("has 64 nodes at most", () => {
    const many = Array.from({ length: 100 }, (_, index) => [`m${index}`, nodeAt("10.0.0.9")]);
    const everybody = { alive: undefined, speakers: undefined };
    assert.equal(pathOf("n1", everybody, Object.fromEntries(many))?.[2], 64);
  });
});

describe("the clients of a node", () => {
  it("EVAC-8: are not the node and its pods", () => {
    const isLocal = (ip: string) => isLocalClient(nodeAt("10.0.0.1"), parseAddress(ip)!);
    assert.deepEqual(["10.0.0.1", "10.244.1.7", "10.0.0.2"].map(isLocal), [true, true, false]);
  });
});
