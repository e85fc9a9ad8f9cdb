/** What a real kube-apiserver lets the speaker of one node write, with manifests/speaker-policy.yaml. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { parseAllDocuments } from "yaml";
import { sliceOf } from "../../src/announce/api-servers/index.ts";
import { KubeClient } from "../../src/platform/kube/index.ts";
import { markPodsNotReady, restorePods } from "../../src/speaker/node-failover/dead-node-pods.ts";
import { setEndpointsServing } from "../../src/speaker/node-failover/dead-node-slices.ts";
import {
  type ApiClient,
  type UncheckedJson,
  type ApiReply,
  succeeded,
} from "../kube-api/api-client.ts";
import { eventually } from "../support/eventually.ts";
import { reasonToSkip, slices, systemNamespace, TestCluster } from "./cluster.ts";

const skip = (await reasonToSkip()) ?? false;

const pods = "/api/v1/namespaces/default/pods";
const resources = (plural: string, namespace = systemNamespace): string =>
  `/apis/metallb.io/v1beta1/namespaces/${namespace}/${plural}`;
const frrConfigurations = `/apis/frrk8s.metallb.io/v1beta1/namespaces/${systemNamespace}/frrconfigurations`;
const optOut = { "metallb-ts/node-failover": "false" };

const conditions = (status: string, reason?: string) => [
  { type: "Ready", status, reason },
  { type: "ContainersReady", status },
];
const readyPatch = (status: string, reason = "NodeDead") => ({
  status: { conditions: [{ type: "Ready", status, reason }] },
});

function isRefused({ status, body }: ApiReply, why: RegExp): void {
  assert.match(`${status} ${body.message}`, /^403 .*ValidatingAdmissionPolicy/);
  assert.match(body.message, why);
}

describe("NODE-11: the policy for speakers", { skip, timeout: 600_000 }, () => {
  let cluster: TestCluster;
  let speaker: ApiClient;
  let client: KubeClient;

  async function addPod(
    name: string,
    status: object,
    more: UncheckedJson = {},
  ): Promise<UncheckedJson> {
    const { at = pods, metadata, spec } = more;
    const containers = [{ name: "c", image: "none" }];
    const pod = await cluster.create(at, {
      metadata: { name, labels: { app: name }, ...metadata },
      spec: { nodeName: "n3", containers, ...spec },
    });
    await cluster.merge(`${at}/${name}/status`, { status: { podIP: "10.244.0.5", ...status } });
    return pod;
  }

  const addSlice = (name: string, manager: string, endpoint: object): Promise<UncheckedJson> =>
    cluster.create(slices, {
      metadata: { name, labels: { "endpointslice.kubernetes.io/managed-by": manager } },
      addressType: "IPv4",
      ports: [{ port: 80 }],
      endpoints: [{ addresses: ["10.244.0.5"], ...endpoint }],
    });

  /** The kind of frr-k8s, and the permission that the chart grants for it. */
  async function addFrrKind(): Promise<void> {
    const group = "frrk8s.metallb.io";
    const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
    await cluster.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
      metadata: { name: `frrconfigurations.${group}` },
      spec: {
        group,
        scope: "Namespaced",
        names: { kind: "FRRConfiguration", plural: "frrconfigurations" },
        versions: [{ name: "v1beta1", served: true, storage: true, schema: { openAPIV3Schema } }],
      },
    });
    const value = { apiGroups: [group], resources: ["frrconfigurations"], verbs: ["create"] };
    const role = "/apis/rbac.authorization.k8s.io/v1/clusterroles/metallb-system:speaker";
    succeeded(await cluster.api.patch(role, "json", [{ op: "add", path: "/rules/-", value }]));
  }

  before(async () => {
    const manifests = ["metallb-native.yaml", "node-failover.yaml", "api-server-address.yaml"];
    const without = ["DaemonSet", "Deployment", "ValidatingWebhookConfiguration"];
    cluster = await TestCluster.start({ manifests, without });
    await addFrrKind();
    const text = readFileSync(
      new URL("../../manifests/speaker-policy.yaml", import.meta.url),
      "utf8",
    );
    for (const object of parseAllDocuments(text).map((document) => document.toJS())) {
      const plural = `${object.kind.toLowerCase()}s`.replace(/ys$/, "ies");
      await cluster.create(`/apis/admissionregistration.k8s.io/v1/${plural}`, object);
    }
    await cluster.create("/api/v1/namespaces", { metadata: { name: "db", annotations: optOut } });
    for (const namespace of ["default", "db"]) {
      await cluster.api.post(`/api/v1/namespaces/${namespace}/serviceaccounts`, {
        metadata: { name: "default" },
      });
    }
    await cluster.addSpeakerNode("n1", ["192.0.2.1"]);
    const account = `/api/v1/namespaces/${systemNamespace}/serviceaccounts/speaker`;
    const boundObjectRef = { apiVersion: "v1", kind: "Pod", name: "speaker-n1" };
    const { status } = await cluster.create(`${account}/token`, { spec: { boundObjectRef } });
    speaker = cluster.api.as(status.token);
    client = new KubeClient({
      server: cluster.url,
      origin: "the test",
      token: () => status.token,
      certificates: () => ({ ca: readFileSync(cluster.caFile, "utf8") }),
    });
    await addPod("shop", { conditions: conditions("True") });
    const change = { metadata: { labels: { app: "other" } } };
    await eventually(async () =>
      isRefused(
        await speaker.patch(`${pods}/shop/status?dryRun=All`, "merge", change),
        /nothing of a pod/,
      ),
    );
  });
  after(async () => {
    await client?.close();
    await cluster?.stop();
  });

  it("CP-3: lets a speaker write the slices of the API servers, and no others", async () => {
    const own = slices.replace("default", systemNamespace);
    const service = { name: "api", namespace: systemNamespace, uid: "1", ports: [{ port: 6443 }] };
    const listing = (address: string) => sliceOf(service, [{ address, port: 6443 }]);
    const slice = listing("192.0.2.1");
    const other = { ...slice, metadata: { name: "other" } };
    isRefused(await speaker.post(own, other), /only the EndpointSlices with the API servers/);
    await cluster.create(own, other);
    isRefused(await speaker.delete(`${own}/other`), /only the EndpointSlices with the API servers/);
    const { labels } = slice.metadata;
    isRefused(
      await speaker.patch(`${own}/other`, "merge", { metadata: { labels } }),
      /nothing of an EndpointSlice/,
    );
    succeeded(await speaker.post(own, slice), 201);
    succeeded(await speaker.patch(`${own}/api-api-servers`, "merge", listing("192.0.2.2")));
    succeeded(await speaker.delete(`${own}/api-api-servers`));
  });

  it("EGR-13: lets a speaker claim source ports for its own node, and touch no other Lease", async () => {
    const leases = `/apis/coordination.k8s.io/v1/namespaces/${systemNamespace}/leases`;
    const lease = (name: string, holderIdentity: string) => ({
      metadata: { name },
      spec: { holderIdentity },
    });
    for (const other of [
      lease("metallb-ts-egress-ports-0", "n2"),
      lease("metallb-controller", "n1"),
    ]) {
      isRefused(await speaker.post(leases, other), /only the Leases of its own node/);
      await cluster.create(leases, other);
      isRefused(
        await speaker.delete(`${leases}/${other.metadata.name}`),
        /only the Leases of its own node/,
      );
    }
    succeeded(await speaker.post(leases, lease("metallb-ts-egress-ports-1", "n1")), 201);
    succeeded(await speaker.delete(`${leases}/metallb-ts-egress-ports-1`));
  });

  it("NODE-9: lets a speaker mark pods and endpoints, and restore them as they were", async () => {
    const spec = { nodeName: "n2" };
    const { uid } = (await addPod("web", { conditions: conditions("True") }, { spec })).metadata;
    await addPod(
      "primary",
      { conditions: conditions("True") },
      { spec, at: pods.replace("default", "db") },
    );
    await cluster.create("/api/v1/namespaces/default/services", {
      metadata: { name: "web" },
      spec: { ports: [{ port: 80 }] },
    });
    const serves = { ready: true, serving: true, terminating: false };
    await addSlice("web", "endpointslice-controller.k8s.io", {
      targetRef: { uid },
      nodeName: "n2",
      conditions: serves,
    });
    const state = async (): Promise<unknown[]> => {
      const { status } = succeeded(await cluster.api.get(`${pods}/web`));
      const { endpoints } = succeeded(await cluster.api.get(`${slices}/web`));
      const ready = status.conditions.find(({ type }: UncheckedJson) => type === "Ready");
      return [ready.status, ready.reason, endpoints[0].conditions];
    };
    const marked = await markPodsNotReady(
      { client, logger: { warn: ({ msg }) => assert.fail(String(msg)) } },
      "n2",
      () => true,
    );
    assert.deepEqual(marked, { pods: new Set([uid]), optedOut: 1, spared: 0 });
    await setEndpointsServing(client, ["default/web"], { pods: marked.pods, serving: false });
    assert.deepEqual(await state(), [
      "False",
      "NodeDead",
      { ...serves, ready: false, serving: false },
    ]);
    const restored = await restorePods(client, "n2", () => true);
    await setEndpointsServing(client, ["default/web"], { pods: restored, serving: true });
    assert.deepEqual(await state(), ["True", undefined, serves]);
  });

  it("refuses any other change of a pod", async () => {
    for (const change of [
      { status: { podIP: "10.244.9.9", podIPs: null } },
      { status: { podIP: null, podIPs: null } },
      { status: { phase: "Failed" } },
      { status: { conditions: [{ type: "ContainersReady", status: "False" }] } },
      { metadata: { annotations: { a: "b" } } },
      { metadata: { finalizers: ["example.com/stay"] } },
    ]) {
      isRefused(
        await speaker.patch(`${pods}/shop/status`, "strategic", change),
        /nothing of a pod/,
      );
    }
  });

  it("refuses to make a pod ready that the kubelet or a readiness gate holds back", async () => {
    const [mark] = readyPatch("False").status.conditions;
    const spec = { readinessGates: [{ conditionType: "example.com/gate" }] };
    await addPod("unready", { conditions: conditions("False", "ContainersNotReady") });
    await addPod("crashed", { conditions: conditions("False", "NodeDead") });
    await addPod("gated", { conditions: [mark] }, { spec });
    await addPod("finished", { conditions: [mark], phase: "Succeeded" });
    const container = { name: "c", image: "none", imageID: "", ready: false, restartCount: 0 };
    await addPod("starting", { conditions: [mark], containerStatuses: [container] });
    await addPod("pending", {});
    for (const name of ["unready", "crashed", "gated", "finished", "starting", "pending"]) {
      isRefused(
        await speaker.patch(`${pods}/${name}/status`, "strategic", readyPatch("True")),
        /makes ready only/,
      );
    }
    for (const [name, reason] of [["unready"], ["pending"], ["shop", "Other"]]) {
      isRefused(
        await speaker.patch(`${pods}/${name}/status`, "strategic", readyPatch("False", reason)),
        /marks only a ready pod/,
      );
    }
  });

  it("NODE-10: refuses to mark a pod that opted out, also by its namespace", async () => {
    const [status, at] = [{ conditions: conditions("True") }, pods.replace("default", "db")];
    await addPod("own", status, { metadata: { annotations: optOut } });
    await addPod("replica", status, { at });
    await addPod("pooler", status, {
      at,
      metadata: { annotations: { "metallb-ts/node-failover": "true" } },
    });
    const mark = (path: string) =>
      speaker.patch(`${path}/status`, "strategic", readyPatch("False"));
    for (const path of [`${pods}/own`, `${at}/replica`]) isRefused(await mark(path), /opted out/);
    assert.equal((await mark(`${at}/pooler`)).status, 200);
  });

  it("refuses any other change of an EndpointSlice", async () => {
    await addSlice("mesh", "mesh.example", { conditions: { ready: true } });
    const change = (body: object) => speaker.patch(`${slices}/mesh`, "merge", body);
    const endpoints = (ip: string, ready: boolean) => ({
      endpoints: [{ addresses: [ip], conditions: { ready } }],
    });
    for (const body of [
      endpoints("10.244.9.9", false),
      { endpoints: [] },
      { ports: [{ port: 81 }] },
      { metadata: { labels: { "kubernetes.io/service-name": "bank" } } },
    ]) {
      isRefused(await change(body), /nothing of an EndpointSlice/);
    }
  });

  it("refuses to take an endpoint out of a slice that no controller would correct", async () => {
    const out = { endpoints: [{ addresses: ["10.244.0.5"], conditions: { ready: false } }] };
    for (const manager of ["", "staff", "endpointslicemirroring-controller.k8s.io"]) {
      const { name } = (await addSlice(`by-${manager.length}`, manager, {})).metadata;
      isRefused(await speaker.patch(`${slices}/${name}`, "merge", out), /only in slices of/);
    }
  });

  it("HIST-7: lets no user of one namespace write or change an event of our programs", async () => {
    const rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";
    await cluster.create(`${rbac}/rolebindings`, {
      metadata: { name: "edit" },
      roleRef: { kind: "ClusterRole", name: "system:aggregate-to-edit" },
      subjects: [{ kind: "Group", name: "system:authenticated" }],
    });
    const user = cluster.api.as(cluster.nobodyToken);
    const events = "/api/v1/namespaces/default/events";
    const about = { kind: "Service", namespace: "default", name: "web" };
    const event = (component: string, involvedObject: object = about) => ({
      metadata: { generateName: "e" },
      involvedObject,
      source: { component },
    });
    await eventually(async () => succeeded(await user.post(events, event("team")), 201));
    const why = /events in all namespaces/;
    await eventually(async () => isRefused(await user.post(events, event("metallb-speaker")), why));
    isRefused(await user.post(events, event("metallb-speaker", { kind: "Node", name: "n1" })), why);
    isRefused(
      await user.post("/apis/events.k8s.io/v1/namespaces/default/events", {
        metadata: { generateName: "e" },
        regarding: about,
        type: "Normal",
        reason: "a",
        eventTime: "2026-01-01T00:00:00.000000Z",
        action: "a",
        reportingInstance: "a",
        reportingController: "metallb-controller",
      }),
      why,
    );
    const { metadata } = succeeded(await speaker.post(events, event("metallb-speaker")), 201);
    const path = `${events}/${metadata.name}`;
    isRefused(await user.patch(path, "merge", { message: "invented" }), why);
    succeeded(await speaker.patch(path, "merge", { count: 2 }));
  });

  for (const [kind, plural] of [
    ["ServiceL2Status", "servicel2statuses"],
    ["ServiceBGPStatus", "servicebgpstatuses"],
  ] as const) {
    const objectOf = (name: string, node: string) => ({
      apiVersion: "metallb.io/v1beta1",
      kind,
      metadata: { name, labels: { "metallb.io/node": node } },
    });

    it(`lets a speaker keep a ${kind} only for its own node`, async () => {
      const at = resources(plural);
      const report = (name: string, status: object) =>
        speaker.patch(`${at}/${name}/status`, "merge", { status });
      succeeded(await speaker.post(at, objectOf("own", "n1")), 201);
      isRefused(await report("own", { node: "n2" }), /its own node/);
      succeeded(await report("own", { node: "n1", serviceName: "web" }));
      succeeded(await speaker.delete(`${at}/own`));
      isRefused(await speaker.post(at, objectOf("other", "n2")), /its own node/);
      await cluster.create(at, objectOf("other", "n2"));
      await cluster.merge(`${at}/other/status`, { status: { node: "n2" } });
      isRefused(await report("other", { serviceName: "web" }), /its own node/);
      isRefused(
        await speaker.patch(`${at}/other`, "merge", objectOf("other", "n1")),
        /its own node/,
      );
      if (kind === "ServiceBGPStatus")
        return isRefused(await speaker.delete(`${at}/other`), /its own node/);
      const seen = {
        type: "Seen",
        status: "True",
        reason: "OwnerAnswers",
        message: "",
        lastTransitionTime: "2026-01-01T00:00:00Z",
      };
      succeeded(await report("other", { conditions: [seen] }));
      succeeded(await speaker.delete(`${at}/other`));
      isRefused(
        await speaker.post(resources(plural, "default"), objectOf("own", "n1")),
        /its own namespace/,
      );
    });
  }

  it("lets a speaker write only the ConfigurationState and the FRRConfiguration of its own node", async () => {
    const states = resources("configurationstates");
    const state = (name: string) =>
      speaker.post(states, {
        apiVersion: "metallb.io/v1beta1",
        kind: "ConfigurationState",
        metadata: { name },
      });
    succeeded(await state("speaker-n1"), 201);
    succeeded(
      await speaker.patch(`${states}/speaker-n1/status`, "merge", { status: { result: "Valid" } }),
    );
    for (const name of ["speaker-n2", "controller"])
      isRefused(await state(name), /ConfigurationState/);
    const frr = (name: string, matchLabels: object) =>
      speaker.post(frrConfigurations, {
        apiVersion: "frrk8s.metallb.io/v1beta1",
        kind: "FRRConfiguration",
        metadata: { name },
        spec: { nodeSelector: { matchLabels } },
      });
    const own = { "kubernetes.io/hostname": "n1" };
    isRefused(await frr("metallb-n2", own), /configures FRR/);
    isRefused(await frr("metallb-n1", {}), /configures FRR/);
    succeeded(await frr("metallb-n1", own), 201);
  });
});
