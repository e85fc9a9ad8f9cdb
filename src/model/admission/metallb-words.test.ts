import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { emptyResourceSet } from "../config/index.ts";
import { reviewAdmission } from "./review-admission.ts";
import { validatingWebhooks } from "./validating-webhooks.ts";

const namespace = "metallb-system";
const named = <Spec extends object>(name: string, spec: Spec) => ({
  metadata: { name, namespace },
  spec,
});
const peer = { myASN: 64_600, peerASN: 64_601, peerAddress: "192.0.2.1" };
const existing = {
  ...emptyResourceSet,
  pools: [named("lan", { addresses: ["198.51.100.0/28"] })],
  peers: [named("first", { ...peer, peerAddress: "192.0.2.9", routerID: "192.0.2.7" })],
  bgpAdvertisements: [named("first", { localPref: 100 })],
  communities: [named("first", { communities: [{ name: "far", value: "1:1" }] })],
  nodes: new Map([["one", {}]]),
};

function refusalOf(kind: string, spec: object, bgpType: string): string {
  const webhook = validatingWebhooks.find((webhook) => webhook.kind === kind)!;
  const request = { uid: "u", kind, operation: "CREATE", namespace, object: named("new", spec) };
  return reviewAdmission(webhook, request, existing, { namespace, bgpType }).status?.message ?? "";
}

const twice = <T>(item: T): T[] => [item, item];
const labels = { matchLabels: { a: "b" } };
const wrong = [{ matchLabels: { "a b": "c" } }];
const expression = { key: "a", operator: "In", values: ["b"] };
const pool = (serviceAllocation: object) => ({ addresses: ["192.0.2.0/28"], serviceAllocation });
const alias = (value: string, name = "near") => ({ communities: [{ name, value }] });

/** For each kind: a spec, the words with which its refusal begins, and the BGP type if it is not native. */
const faults: Record<string, [spec: object, words: string, bgpType?: string][]> = {
  IPAddressPool: [
    [{ addresses: [] }, "pool has no prefixes defined"],
    [{ addresses: ["192.0.2.1"] }, 'invalid CIDR "192.0.2.1" in pool "new"'],
    [
      { addresses: ["192.0.2.9-192.0.2.1"] },
      'invalid CIDR "192.0.2.9-192.0.2.1" in pool "new": invalid IP range',
    ],
    [
      { addresses: ["198.51.100.8/30"] },
      'CIDR "198.51.100.8/30" in pool "new" overlaps with already defined CIDR "198.51.100.0/28"',
    ],
    [pool({ namespaces: twice("a") }), "duplicate definition in namespaces field"],
    [pool({ namespaceSelectors: twice(labels) }), "duplicate definition of namespaceSelectors"],
    [pool({ namespaceSelectors: wrong }), "invalid namespace label selector"],
    [pool({ serviceSelectors: wrong }), "invalid service label selector"],
  ],
  L2Advertisement: [
    [{ ipAddressPools: twice("lan") }, 'duplicate definition of ipAddressPools "lan"'],
    [{ nodeSelectors: twice(labels) }, "duplicate definition of nodeSelectors"],
    [
      { nodeSelectors: [{ matchExpressions: twice(expression) }] },
      "duplicate definition of match expressions",
    ],
    [
      { nodeSelectors: [{ matchExpressions: [{ ...expression, values: twice("b") }] }] },
      "duplicate definition of match expression value in label selector",
    ],
    [{ ipAddressPoolSelectors: wrong }, "invalid label selector"],
    [{ serviceSelectors: wrong }, "invalid service selector"],
  ],
  BGPAdvertisement: [
    [
      { localPref: 100, aggregationLength: 26 },
      "invalid aggregation length 26: prefix 28 in this pool is more specific than the aggregation length for addresses 198.51.100.0/28",
    ],
    [{ localPref: 100, aggregationLength: 33 }, "invalid aggregation length"],
    [{ localPref: 200 }, "invalid local preference 200"],
    [
      { aggregationLengthV6: 64, serviceSelectors: [labels] },
      "serviceSelectors and aggregationLengthV6 are mutually exclusive",
    ],
    [{ peers: twice("first") }, 'duplicate definition of peers "first"'],
    [{ communities: twice("1:2") }, 'duplicate definition of community "1:2"'],
    [{ communities: ["70000:1"] }, "invalid community value: invalid section"],
  ],
  Community: [
    [alias("99999999:1"), "invalid community value: invalid section"],
    [alias("large:1:x:3"), "invalid community value: invalid section"],
    [
      alias("big:1:2:3"),
      "invalid community value: invalid marker for large community, expected community to be of format large",
    ],
    [alias("1"), "invalid community format"],
    [alias("1:2", "far"), 'duplicate definition of community "far"'],
  ],
  BGPPeer: [
    [{ ...peer, myASN: 0 }, "missing local ASN"],
    [{ ...peer, peerASN: 0 }, "missing peer ASN and dynamicASN"],
    [{ ...peer, dynamicASN: "external" }, "both peer ASN and dynamicASN specified"],
    [{ ...peer, peerASN: 0, dynamicASN: "any" }, "invalid dynamicASN"],
    [
      { ...peer, peerASN: 64_600, ebgpMultiHop: true },
      "invalid ebgp-multihop parameter set for an ibgp peer",
    ],
    [{ ...peer, holdTime: "1s" }, "invalid BGPPeer timers: invalid hold time"],
    [
      { ...peer, holdTime: "9s", keepaliveTime: "10s" },
      "invalid BGPPeer timers: invalid keepaliveTime",
    ],
    [{ ...peer, peerAddress: "" }, "peer has no Address or Interface specified"],
    [{ ...peer, interface: "eth0" }, "peer has both Address and Interface specified"],
    [{ ...peer, peerAddress: "1.1.1" }, 'invalid BGPPeer address "1.1.1"'],
    [{ ...peer, routerID: "$1" }, 'invalid router ID "$1"'],
    [{ ...peer, sourceAddress: "x" }, 'invalid source IP "x"'],
    [{ ...peer, disableMP: true }, "has disable MP flag set on native bgp mode"],
    [{ ...peer, routerID: "192.0.2.8" }, "has RouterID different from another peer", "frr"],
    [{ ...peer, routerID: "192.0.2.7", myASN: 1 }, "has myAsn different from another peer", "frr"],
    [
      { ...existing.peers[0]!.spec, peerASN: 1 },
      "peer new already exists, FRR mode doesn't support duplicate BGPPeers",
      "frr",
    ],
  ],
};

describe("refusals of the webhooks", () => {
  for (const [kind, rows] of Object.entries(faults)) {
    it(`WH-23: of a ${kind} begin with MetalLB's words, and go on with object, reason and fix`, () => {
      for (const [spec, words, bgpType = "native"] of rows) {
        const refusal = refusalOf(kind, spec, bgpType);
        assert.ok(refusal.startsWith(`${words}: ${kind} ${namespace}/new`), `${words}\n${refusal}`);
        assert.match(refusal, /; \w/);
      }
    });
  }
});
