/** Which gateways a node uses, and which marks and rules are its speaker's. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { configOf, inZone, l2, pool, withSettings } from "../../../test/support/resources.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { type GatewayPlan, planGateways } from "./gateway-plan.ts";
import { RoutingPlan } from "./routing-plan.ts";

const link = (name: string, address: string, ...subnets: string[]): NetworkInterface => ({
  index: Number(name.at(-1)) + 2,
  name,
  isUp: true,
  canBroadcast: true,
  hasNoArp: false,
  operState: "up",
  addresses: [address],
  subnets: [...subnets, "fe80::/64"],
});
const cards = [
  link("eth0", "10.1.0.9", "10.1.0.0/24"),
  link("eth1", "10.2.0.9", "10.2.0.0/24", "fd00:2::/64"),
  link("eth2", "10.3.0.9", "10.3.0.0/24"),
];
const elsewhere = { nodeSelectors: [inZone("b")] };
type Named = readonly [gateway: string, spec?: Parameters<typeof l2>[1]];

function plan(named: readonly Named[], servesBalanced = false): GatewayPlan {
  const { pools } = configOf({
    pools: [pool("dmz", { addresses: ["10.2.0.240/29", "fd00:2::240/125"] })],
    nodes: new Map([["n1", { zone: "a" }]]),
    l2Advertisements: named.map(([gateway, spec], at) =>
      withSettings(l2(`l${at}`, spec), { gateway }),
    ),
  });
  return planGateways(pools.values(), {
    name: "n1",
    interfaces: cards,
    servesBalanced: () => servesBalanced,
  });
}

describe("the gateways of a node", () => {
  const cases: readonly (readonly [string, readonly Named[], string, RegExp?])[] = [
    ["the subnet gives the interface", [["10.2.0.1"]], "10.2.0.1%eth1"],
    ["a link-local one is where the pool is", [["fe80::1"]], "fe80::1%eth1"],
    ["or on the named interface", [["fe80::1", { interfaces: ["eth2"] }]], "fe80::1%eth2"],
    ["two networks have one each", [["10.2.0.1"], ["10.3.0.1"]], "10.2.0.1%eth1 10.3.0.1%eth2"],
    [
      "on one interface the first counts",
      [["10.2.0.1"], ["10.2.0.2"]],
      "10.2.0.1%eth1",
      /l0 names 10.2.0.1 on eth1, which counts/,
    ],
    [
      "the node's own advertisement comes first",
      [["10.2.0.1", elsewhere], ["10.2.0.2"]],
      "10.2.0.2%eth1",
    ],
    [
      "that of other nodes is for handed-over packets",
      [["10.2.0.1", elsewhere]],
      "(10.2.0.1%eth1)",
    ],
    ["the network of other nodes is not missed", [["10.9.0.1", elsewhere]], ""],
    ["nor one on an interface that the node lacks", [["10.9.0.1", { interfaces: ["eth9"] }]], ""],
    ["a missing network is reported", [["10.9.0.1"]], "", /no interface is up and has an address/],
    [
      "so is one on another interface",
      [["10.2.0.1", { interfaces: ["eth2"] }]],
      "",
      /no interface of eth2/,
    ],
    ["and the node's own address", [["10.2.0.9"]], "", /an address of the node itself/],
  ];
  for (const [what, named, keys, problem = /^$/] of cases) {
    it(`GW-4, GW-6: ${what}`, () => {
      const { paths, unusable } = plan(named);
      assert.equal(paths.map(({ key, receives }) => (receives ? key : `(${key})`)).join(" "), keys);
      assert.match(unusable.map((status) => status.problem?.problem).join(), problem);
    });
  }

  it("GW-6: a node with a pod of a balanced Service needs one of the networks", () => {
    const far: Named = ["10.9.0.1", elsewhere];
    assert.match(plan([far], true).unusable[0]?.problem?.fix ?? "", /pod of a balanced Service/);
    assert.deepEqual(plan([far, ["10.2.0.1"]], true).unusable, []);
  });
});

describe("the routing rules of a speaker", () => {
  const [own, other] = [new RoutingPlan(""), new RoutingPlan("other")];
  const { paths } = plan([["10.2.0.1"], ["10.3.0.1"]]);
  const rulesOf = (of: RoutingPlan, present: Parameters<RoutingPlan["number"]>[1]) => [
    ...of.number(paths, present).flatMap((path) => of.rulesOf(path, true)),
    of.rpFilterRecord("eth1", 1),
  ];

  it("GW-7: a gateway keeps its mark when another one goes", () => {
    assert.deepEqual(own.number(paths.slice(1), rulesOf(own, [])), own.number(paths, []).slice(1));
  });

  it("GW-3: no mark of kube-router selects a gateway, and no gateway's mark is one of its own", () => {
    // The hash of direct server return, with the two bits of its network policies.
    const theirs = [0, 0x10000, 0x20000, 0x30000].flatMap((policy) =>
      Array.from({ length: 0x4000 }, (_, hash) => policy | hash),
    );
    for (const { value, mask } of rulesOf(own, []).flatMap(({ mark }) => mark ?? []))
      assert.equal(
        theirs.find((mark) => (mark & mask) === value),
        undefined,
      );
  });

  it("GW-7: the rules of an earlier release count as its own, or as those of their class", () => {
    const earlier = rulesOf(own, []).map((rule) =>
      rule.mark ? { ...rule, mark: { value: rule.mark.value & 0x103f, mask: 0x103f } } : rule,
    );
    assert.deepEqual([own.ownRules(earlier), other.ownRules(earlier)], [earlier, []]);
    assert.deepEqual(rulesOf(own, earlier), rulesOf(own, []));
    assert.deepEqual(rulesOf(other, earlier), rulesOf(other, rulesOf(own, [])));
  });

  it("GW-7: the speaker of another class takes other marks, and each knows its own rules", () => {
    const first = rulesOf(own, []);
    const second = rulesOf(other, first);
    const all = [{ priority: 105, table: 7, action: "lookup" } as const, ...first, ...second];
    assert.equal(new Set(all.flatMap(({ mark }) => mark?.value ?? [])).size, 4);
    assert.deepEqual([own.ownRules(all), other.ownRules(all)], [first, second]);
    assert.deepEqual([rulesOf(own, all), rulesOf(other, all)], [first, second]);
  });
});
