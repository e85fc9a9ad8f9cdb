import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { parseAddress } from "../../protocols/ip/index.ts";
import { parseAbility } from "../../protocols/layer2/index.ts";
import { electAnswering, notReadyBy } from "./advertised-readiness.ts";
import { answeringOwner, type Readiness, readinessFor } from "./answering-owner.ts";

const v4 = parseAddress("192.168.1.240")!;
const v6 = parseAddress("2001:db8::240")!;

/** The readiness of a node with this report for the address. */
function readiness(
  text: string,
  { ip = v4, on, aware = false }: { ip?: typeof v4; on?: string[]; aware?: boolean } = {},
): Readiness {
  const interfaces = on && new Set(on);
  return readinessFor(parseAbility(text), { ip, interfaces, isSubnetAware: aware });
}

describe("the owner that can answer", () => {
  const node = fc.constantFrom<Readiness | "stock">("ready", "settling", "unable", "stock");

  it("is the first of the order if it is ready or a MetalLB speaker, and otherwise the best metallb-ts speaker", () => {
    fc.assert(
      fc.property(fc.array(node, { maxLength: 9 }), (kinds) => {
        const order = kinds.map((_, index) => `n${index}`);
        const kindOf = (name: string) => kinds[order.indexOf(name)]!;
        const { owner, isAble } = answeringOwner(order, (name) => {
          const kind = kindOf(name);
          return kind === "stock" ? undefined : kind;
        });
        if (kinds.length === 0) return assert.equal(owner, undefined);
        const first = kinds[0]!;
        const best = (["ready", "settling"] as const).find((kind) => kinds.includes(kind));
        const expected = first === "stock" ? 0 : best === undefined ? 0 : kinds.indexOf(best);
        assert.equal(owner, `n${expected}`);
        assert.equal(isAble, first === "stock" || best !== undefined);
      }),
    );
  });

  it("is the one that MetalLB elects if all speakers are MetalLB's, or if all can answer", () => {
    const order = ["b", "a", "c"];
    assert.equal(answeringOwner(order, () => undefined).owner, "b");
    assert.equal(answeringOwner(order, () => "ready").owner, "b");
    assert.equal(answeringOwner(order, () => "unable").owner, "b");
  });

  it("is found without looking at further nodes than needed", () => {
    const asked: string[] = [];
    answeringOwner(["a", "b", "c"], (name) => {
      asked.push(name);
      return name === "a" ? "unable" : "ready";
    });
    assert.deepEqual(asked, ["a", "b"]);
  });
});

describe("the readiness of a node", () => {
  it("depends on all its interfaces if the address may be announced on all, in both families", () => {
    for (const ip of [v4, v6]) {
      assert.equal(readiness("eth0;eth1", { ip }), "ready");
      assert.equal(readiness("eth0!carrier;eth1", { ip }), "ready");
      assert.equal(readiness("eth0!carrier;eth1!down", { ip }), "unable");
      assert.equal(readiness("eth0?;eth1!down", { ip }), "settling");
      assert.equal(readiness("", { ip }), "unable");
    }
  });

  it("depends on the interfaces that the advertisement names, even if one does not exist", () => {
    assert.equal(readiness("eth0!carrier;eth1", { on: ["eth0"] }), "unable");
    assert.equal(readiness("eth0!carrier;eth1", { on: ["eth0", "eth1"] }), "ready");
    assert.equal(readiness("eth1", { on: ["eth0"] }), "unable");
  });

  it("depends only on the interface in the subnet of the address, if there is one", () => {
    const failed = "eth0!carrier:192.168.1.0/24,2001:db8::/64;mgmt:10.0.0.0/8";
    for (const ip of [v4, v6]) assert.equal(readiness(failed, { ip }), "unable");
    assert.equal(readiness(failed, { ip: parseAddress("10.1.1.1")! }), "ready");
    assert.equal(readiness(failed, { ip: parseAddress("203.0.113.9")! }), "ready");
    const twice = "eth0!carrier:192.168.1.0/24;eth1?:192.168.1.0/24;mgmt:10.0.0.0/8";
    assert.equal(readiness(twice), "settling");
  });

  it("depends on the family: an interface without a link-local address answers no NDP", () => {
    assert.equal(readiness("eth0/4", { ip: v4 }), "ready");
    assert.equal(readiness("eth0/4", { ip: v6 }), "unable");
    assert.equal(readiness("eth0/6", { ip: v6 }), "ready");
  });

  it("is assumed if the report leaves interfaces out, unless the one in the subnet failed", () => {
    assert.equal(readiness("*"), "ready");
    assert.equal(readiness("eth0!down;*", { on: ["eth1"] }), "ready");
    assert.equal(readiness("eth0!down;*", { on: ["eth0"] }), "unable");
    assert.equal(readiness("eth0!carrier:192.168.1.0/24;*"), "unable");
    assert.equal(readiness("*", { aware: true }), "unable");
    assert.equal(readiness("*:*", { aware: true }), "ready");
  });

  it("does not depend on links if the operator wants MetalLB's behaviour", () => {
    assert.equal(readiness("+eth0!carrier:192.168.1.0/24"), "ready");
    assert.equal(readiness("+", { on: ["eth0"] }), "ready");
    assert.equal(readiness("+eth0!carrier:192.168.1.0/24", { aware: true }), "ready");
    assert.equal(readiness("+eth0:10.0.0.0/8", { aware: true }), "unable");
  });

  it("depends on an address in the subnet if the advertisement demands that, in both families", () => {
    const node = "eth0:192.168.1.0/24,2001:db8::/64;eth1:10.0.0.0/8";
    for (const ip of [v4, v6]) {
      assert.equal(readiness(node, { ip, aware: true }), "ready");
      assert.equal(readiness(node, { ip, aware: true, on: ["eth1"] }), "unable");
    }
    assert.equal(readiness("eth1:10.0.0.0/8,2001:db8:1::/64", { aware: true }), "unable");
    assert.equal(readiness("eth1:10.0.0.0/8", { ip: v6, aware: true }), "unable");
  });
});

describe("the election among nodes that can answer", () => {
  const ad = { name: "ad", nodes: undefined, interfaces: undefined, serviceSelectors: [] };
  const aware = [{ ...ad, preference: new Map<string, number>(), isSubnetAware: true }];
  const abilities = new Map(
    [
      ["a", "eth0:10.0.0.0/8"],
      ["b", "eth0:192.168.1.0/24"],
      ["c", "eth0!carrier:10.0.0.0/8"],
    ].map(([name = "", text = ""]) => [name, parseAbility(text)]),
  );
  const elect = (ip: string, ...order: string[]) => {
    const advertised = { ip: parseAddress(ip)!, advertisements: aware };
    return electAnswering(
      () => order,
      advertised,
      (name) => abilities.get(name),
    );
  };

  it("excludes nodes outside the subnet, as a cluster with two segments needs it", () => {
    assert.equal(elect("192.168.1.240", "a", "b", "c").owner, "b");
    assert.equal(elect("10.1.1.1", "b", "a", "c").owner, "a");
    assert.equal(elect("10.1.1.1", "b", "c", "a").owner, "a");
  });

  it("excludes no node if none is in the subnet, and reports that; links still count", () => {
    const isOutsideSubnets = true;
    const ofFirst = elect("203.0.113.9", "a", "b", "c");
    assert.deepEqual(ofFirst, { owner: "a", isFirst: true, isOutsideSubnets });
    const ofSecond = elect("203.0.113.9", "c", "b", "a");
    assert.deepEqual(ofSecond, { owner: "b", isFirst: false, isOutsideSubnets });
    assert.equal(elect("10.1.1.1", "b", "c").owner, "b");
  });

  it("reports nothing about subnets if no node can answer and the first of the order is in the subnet", () => {
    const isOutsideSubnets = false;
    assert.deepEqual(elect("10.1.1.1", "c"), { owner: "c", isFirst: true, isOutsideSubnets });
    assert.equal(elect("192.168.1.240", "c").isOutsideSubnets, true);
  });

  it("has a MetalLB speaker as owner if it is first, and never as a replacement", () => {
    assert.equal(elect("192.168.1.240", "stock", "b").owner, "stock");
    assert.equal(elect("192.168.1.240", "c", "stock", "b").owner, "b");
    assert.equal(elect("192.168.1.240", "c", "stock").owner, "c");
  });

  it("reports why a node was skipped", () => {
    const why = (text: string, ip = v4, names?: string[], isSubnetAware = false) => {
      const interfaces = names && new Set(names);
      const advertisements = [{ ...aware[0]!, interfaces, isSubnetAware }];
      return notReadyBy(parseAbility(text), { ip, advertisements }, "n");
    };
    assert.equal(why("eth0"), undefined);
    assert.equal(why("eth0!carrier:192.168.1.0/24;mgmt"), "its interface eth0 has no carrier");
    assert.equal(why("eth0!down"), "its interface eth0 is down");
    assert.equal(why("eth0!gone"), "its interface eth0 is gone");
    assert.equal(why("eth0?"), "its interface eth0 came back a moment ago");
    assert.equal(why("eth0/4", v6), "its interface eth0 cannot answer for IPv6");
    assert.equal(why("eth0", v4, ["eth1"]), "it has no interface eth1");
    assert.equal(why("eth0", v4, ["eth2", "eth1"]), "it has none of the interfaces eth1, eth2");
    assert.equal(why(""), "it has no interface that could answer");
    assert.equal(
      why("eth0:10.0.0.0/8", v4, undefined, true),
      "none of its interfaces has an address in the subnet of 192.168.1.240",
    );
    const two = "eth0:192.168.1.0/24;eth1:10.0.0.0/8;eth2";
    const in240 = "address in the subnet of 192.168.1.240";
    assert.equal(why(two, v4, ["eth1"], true), `its interface eth1 has no ${in240}`);
    assert.equal(
      why(two, v4, ["eth2", "eth1"], true),
      `none of its interfaces eth1, eth2 has an ${in240}`,
    );
    assert.equal(why(two, v4, ["eth9"], true), "it has no interface eth9");
  });
});

describe("a node whose kube-proxy is down", () => {
  it("PORT-10: owns an address only if no other node can, and the reason is named", () => {
    const down = parseAbility("eth0?:192.168.1.0/24;kube-proxy!down");
    const advertised = { ip: v4, advertisements: [{} as never] };
    const ownerBeside = (other: string) =>
      electAnswering(
        () => ["a", "b"],
        advertised,
        (node) => (node === "a" ? down : parseAbility(other)),
      ).owner;
    assert.deepEqual(["eth0", "eth0!carrier", "eth0?;kube-proxy!down"].map(ownerBeside), [
      "b",
      "a",
      "a",
    ]);
    assert.equal(notReadyBy(down, advertised, "a"), "its kube-proxy does not work");
  });
});
