import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { KubeObject } from "../../model/kube/index.ts";
import { explainService, type Explanation, type PlanOptions, viewCluster } from "./index.ts";

const namespace = "metallb-system";
const v1 = (kind: string, name: string, more: object) => ({
  apiVersion: "v1",
  kind,
  metadata: { name, namespace: "default" },
  ...more,
});
const ours = (kind: string, spec: object = {}) => ({
  apiVersion: `metallb.io/${kind === "BGPPeer" ? "v1beta2" : "v1beta1"}`,
  kind,
  metadata: { name: "lan", namespace },
  spec,
});
const labels = { component: "speaker" };
const speaker = (nodeName: string, status: object = { phase: "Running" }, more: object = {}) => ({
  kind: "Pod",
  metadata: { name: `speaker-${nodeName}`, namespace, labels, ...more },
  spec: { nodeName },
  status,
});
const daemonSet = (status?: object) => ({
  kind: "DaemonSet",
  metadata: { name: "speaker", namespace, labels },
  ...(status && { status }),
});
const failing = { containerStatuses: [{ name: "speaker", state: { waiting: {} } }] };

/** Service web on nodes n1 and n2, with a pod on n2. */
function explained(
  speakers: readonly object[],
  policy = "Cluster",
  more: Partial<PlanOptions> = {},
): Explanation {
  const objects = [
    ours("IPAddressPool", { addresses: ["192.0.2.0/28"] }),
    ours("L2Advertisement"),
    ours("BGPAdvertisement"),
    ours("BGPPeer", { myASN: 64512, peerASN: 64513, peerAddress: "192.0.2.254" }),
    v1("Node", "n1", {}),
    v1("Node", "n2", {}),
    v1("Service", "web", {
      spec: { type: "LoadBalancer", clusterIP: "10.96.0.1", externalTrafficPolicy: policy },
    }),
    v1("Endpoints", "web", { subsets: [{ addresses: [{ ip: "10.0.0.1", nodeName: "n2" }] }] }),
    ...speakers,
  ];
  const { view } = viewCluster(objects as unknown as KubeObject[], { namespace });
  return explainService(view, "default/web", { namespace, bgpType: "native", ...more })!;
}

const reasonsOf = ({ l2 }: Explanation) =>
  Object.values(l2)[0]?.candidates.map(({ node, reason }) => `${node}: ${reason}`);

describe("the owner if speakers run on some nodes only", () => {
  for (const [title, speakers, expected] of [
    ["files, which do not tell", [daemonSet()], ["n1", "n2"]],
    ["a speaker on each node", [speaker("n1"), speaker("n2")], ["n1", "n2"]],
    ["one of them starting", [speaker("n1"), speaker("n2", { phase: "Pending" })], ["n1"]],
    [
      "one of them failing",
      [speaker("n1"), speaker("n2", { phase: "Running", ...failing })],
      ["n1"],
    ],
    [
      "one of them ending",
      [speaker("n1", undefined, { deletionTimestamp: "now" }), speaker("n2")],
      ["n2"],
    ],
    [
      "a pod of another namespace",
      [speaker("n1"), speaker("n2", undefined, { namespace: "x" })],
      ["n1"],
    ],
    ["speakers on no node", [daemonSet({ desiredNumberScheduled: 0, observedGeneration: 1 })], []],
  ] as const) {
    it(title, () => {
      const { l2, bgpNodes } = explained(speakers);
      const [plan] = Object.values(l2);
      const able = plan?.candidates.filter(({ eligible }) => eligible).map(({ node }) => node);
      assert.deepEqual(able?.sort(), expected);
      const advertising = bgpNodes.filter(({ advertises }) => advertises).map(({ node }) => node);
      assert.deepEqual(advertising, expected);
      assert.equal(plan?.node === null, expected.length === 0);
    });
  }

  it("is missing if the pods are on other nodes and externalTrafficPolicy is Local", () => {
    const found = explained([speaker("n1")], "Local");
    assert.equal(Object.values(found.l2)[0]?.node, null);
    assert.deepEqual(reasonsOf(found), [
      "n1: externalTrafficPolicy is Local and no endpoint on the node can serve",
      "n2: no speaker runs on the node",
    ]);
  });

  it("the ring knows better than the pods", () => {
    const ring = {
      alive: new Set(["n2"]),
      metallbSpeakers: new Set<string>(),
      abilities: new Map(),
    };
    const found = explained([speaker("n1")], "Local", { ring });
    assert.equal(Object.values(found.l2)[0]?.node, "n2");
  });
});

describe("a node whose speaker has crashed", () => {
  const report = (node: string) => ({
    apiVersion: "metallb.io/v1beta1",
    kind: "ServiceL2Status",
    metadata: {
      name: `l2-${node}`,
      namespace,
      labels: {
        "metallb.io/node": node,
        "metallb.io/service-name": "web",
        "metallb.io/service-namespace": "default",
      },
    },
  });
  const planOf = (...objects: object[]) => Object.values(explained(objects).l2)[0]!;
  const owner = planOf(speaker("n1"), speaker("n2")).node!;
  const other = owner === "n1" ? "n2" : "n1";
  const pods = [speaker(other), speaker(owner, { phase: "Running", ...failing })];

  it("L2-230: stays the owner while no other node reports its Services, and the reason says so", () => {
    const { node, candidates } = planOf(...pods, report(owner));
    assert.equal(node, owner);
    assert.match(candidates[0]!.reason, /speaker does not run.*restart grace/);
  });

  it("L2-230: is no longer the owner when another node reports one", () => {
    assert.equal(planOf(...pods, report(other), report(owner)).node, other);
  });
});

describe("ping in an explanation", () => {
  const running = (value: string) => ({
    ...daemonSet(),
    spec: {
      template: { spec: { containers: [{ env: [{ name: "METALLB_ANSWER_PING", value }] }] } },
    },
  });
  const pingWith = (...objects: object[]) => explained(objects).ping;

  it("PING-9: says whether the address answers, and nothing if the speakers are not known", () => {
    assert.equal(pingWith(), undefined);
    assert.match(pingWith(running("false"))!.reason, /run without --answer-ping/);
    assert.equal(pingWith(running("true"))!.answers, true);
  });

  it("PING-9: names the cause if it does not", () => {
    const slice = (serving: boolean) => ({
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: { name: "web", labels: { "kubernetes.io/service-name": "web" } },
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.0.0.1"], conditions: { ready: false, serving } }],
    });
    assert.deepEqual(
      [true, false].map((serving) => pingWith(running("true"), slice(serving))),
      ["it has no ready endpoint", "no node announces it"].map((reason) => ({
        answers: false,
        reason,
      })),
    );
  });
});

describe("a Local Service in a roll-out", () => {
  const slice = {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { name: "web", labels: { "kubernetes.io/service-name": "web" } },
    addressType: "IPv4",
    endpoints: [
      { addresses: ["10.0.0.1"], nodeName: "n1", conditions: { ready: false, serving: true } },
      { addresses: ["10.0.0.2"], nodeName: "n2" },
    ],
  };

  it("FWD-14: is explained as the speakers decide it", () => {
    const alive = new Set(["n1", "n2"]);
    const all = (text: string) => new Map(alive.values().map((node) => [node, text]));
    const says = { abilities: new Map(), forwarding: all("400000"), podRules: all("ut") };
    const ring = { alive, metallbSpeakers: new Set<string>(), ...says };
    const found = explained([slice], "Local", { ring });
    assert.deepEqual(reasonsOf(found), [
      "n2: runs a ready pod, while those of another node are terminating; first in the order",
      "n1: comes after n2",
    ]);
    assert.deepEqual(
      found.bgpNodes.map(({ reason }) => reason),
      [
        "advertises to lan; as the last resort: its pods are terminating, and another node has a ready one",
        "advertises to lan",
      ],
    );
  });
});
