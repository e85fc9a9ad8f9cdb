import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseAddress } from "../../protocols/ip/index.ts";
import { causeOf, type OtherMachine } from "./conflict-cause.ts";

const port = 7946;
const all = { port, members: new Set(["n1", "n2"]), missing: [], unreadable: new Set<string>() };
const unreachable = { ...all, members: new Set(["n1"]), missing: ["192.0.2.2", "192.0.2.3"] };
const machine: OtherMachine = {
  ip: "192.0.2.200",
  node: undefined,
  addresses: [],
  reach: all,
  nodeAddress: undefined,
  alsoAnswers: [],
  answersForAll: false,
};
const n2 = { node: "n2", addresses: ["192.0.2.2"] };

describe("why another machine uses an address of this node", () => {
  for (const [title, known, fix] of [
    ["a machine that is no node", {}, /^give that machine another address/],
    ["a speaker of the ring", n2, /^the speakers disagree.*strictARP/],
    [
      "a speaker that is not heard",
      { ...n2, reach: unreachable },
      /do not hear each other \(not heard: 192\.0\.2\.2, 192\.0\.2\.3\).* port 7946, TCP and UDP.*METALLB_ML_BIND_PORT/,
    ],
    [
      "a speaker with another secret",
      { ...n2, reach: { ...unreachable, unreadable: new Set(["192.0.2.2"]) } },
      /cannot read each other's gossip \(192\.0\.2\.2\).* secrets differ; restart all speakers/,
    ],
    [
      "who may be one",
      { reach: unreachable },
      /^if it is a node, the speakers .*if not, give that/,
    ],
    [
      "a node without a speaker",
      { ...n2, reach: { ...all, members: new Set<string>() } },
      /^no speaker/,
    ],
    [
      "proxy ARP",
      {
        ...n2,
        reach: unreachable,
        alsoAnswers: ["192.0.2.249", "192.0.2.250"],
        answersForAll: true,
      },
      /^it answers for 192\.0\.2\.249, 192\.0\.2\.250 too, which nobody has here: turn proxy ARP off there \(/,
    ],
    [
      "the same for IPv6",
      { ip: "fd00::1", alsoAnswers: ["fd00::2"], answersForAll: true },
      /proxy_ndp/,
    ],
    [
      "another load balancer, or a proxy for a part",
      { alsoAnswers: ["192.0.2.201"] },
      /^it answers for 192\.0\.2\.201 too.* proxy ARP .* or keep its load balancer's addresses apart/,
    ],
    [
      "a node whose own address it is",
      { ...n2, nodeAddress: { ip: parseAddress("192.0.2.200")!, node: "n2", type: "InternalIP" } },
      /^192\.0\.2\.200 is the own address of node "n2" \(InternalIP\): take it out of the pool/,
    ],
  ] as const) {
    it(title, () => assert.match(causeOf({ ...machine, ...known }).fix, fix));
  }
});
