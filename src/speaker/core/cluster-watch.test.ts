import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import { type RunningApiServer, startApiServer } from "../../../sandbox/apiserver/index.ts";
import { isNotReady } from "../../announce/election/index.ts";
import type { KubeObject, Labels } from "../../model/kube/index.ts";
import { KubeClient, type ResourceRef } from "../../platform/kube/index.ts";
import { silentLogger } from "../../platform/process/index.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { type ApiGate, openApiGate } from "../../../test/support/index.ts";
import { ClusterWatch } from "./cluster-watch.ts";
import type { SpeakerEvent } from "../../announce/announcing/index.ts";

const core = (plural: string, namespace?: string): ResourceRef => ({
  group: "",
  version: "v1",
  plural,
  ...(namespace !== undefined && { namespace }),
});
/** Refuses endpointslices while `forbids` says so. */
function forbidSlices(
  url: string,
  forbids: (what: "list" | "review") => boolean,
): Promise<ApiGate> {
  return openApiGate(url, ({ url: path = "" }) => {
    if (path.endsWith("/selfsubjectaccessreviews")) {
      return { status: 201, body: { status: { allowed: !forbids("review") } } };
    }
    return path.includes("/endpointslices") && forbids("list") ? { status: 403 } : undefined;
  });
}

describe("cluster watch", () => {
  let server: RunningApiServer;
  let admin: KubeClient;
  let client: KubeClient;
  let watch: ClusterWatch;
  let events: SpeakerEvent[];
  let labelsOf: Record<string, Labels | undefined>;
  let areNodesListed: boolean;
  let wake: () => void = () => undefined;

  /** Resolves with the first event that the test accepts. */
  async function event(accepts: (event: SpeakerEvent) => boolean): Promise<SpeakerEvent> {
    const wakeOn = (lookAgain: () => void): unknown => (wake = lookAgain);
    const received = await eventually(
      () => events,
      (all) => all.some(accepts),
      { wakeOn },
    );
    return received.find(accepts) as SpeakerEvent;
  }

  function start(url = server.url): void {
    client = new KubeClient({ server: url, origin: "the test" });
    watch = new ClusterWatch({
      client,
      logger: silentLogger,
      slicesAgainMs: 20,
      config: {
        setNode: (name, labels) => (labelsOf[name] = labels),
        nodesListed: () => (areNodesListed = true),
      },
      onEvent: (received) => {
        events.push(received);
        wake();
      },
    });
    watch.start();
  }

  beforeEach(async () => {
    events = [];
    labelsOf = {};
    areNodesListed = false;
    server = await startApiServer({ dataFile: ":memory:", host: "127.0.0.1", port: 0 });
    admin = new KubeClient({ server: server.url, origin: "the test" });
    await admin.create(core("namespaces"), { metadata: { name: "metallb-system" } });
    await admin.create(core("nodes"), { metadata: { name: "n1" } });
    await admin.create(core("endpoints", "default"), {
      metadata: { name: "web", namespace: "default" },
      subsets: [{ addresses: [{ ip: "10.0.0.1", nodeName: "n1" }], ports: [{ port: 80 }] }],
    } as KubeObject);
  });

  afterEach(async () => {
    watch.stop();
    await client.close();
    await admin.close();
    await server.close();
  });

  it("INS-13 INS-14: with v0.9.5's permissions the speaker falls back to Endpoints, until it may read slices", async () => {
    let isForbidden = true;
    const gate = await forbidSlices(server.url, () => isForbidden);
    start(gate.url);
    await event(({ kind }) => kind === "synced");
    const found = events.find(
      (received) => received.kind === "endpoints" && received.key === "default/web",
    );
    assert.deepEqual(found, {
      kind: "endpoints",
      key: "default/web",
      endpoints: [{ nodeName: "n1", isReady: true, canServe: true }],
    });
    isForbidden = false;
    await event((received) => received.kind === "endpoints" && received.endpoints === undefined);
    gate.close();
  });

  it("one early 403 on endpointslices, which the role allows, does not turn it to Endpoints", async () => {
    let refusals = 1;
    const gate = await forbidSlices(server.url, (what) => what === "list" && refusals-- > 0);
    start(gate.url);
    await event(({ kind }) => kind === "synced");
    assert.deepEqual(
      events.filter(({ kind }) => kind === "endpoints"),
      [],
    );
    gate.close();
  });

  it("INS-13: with permissions on endpointslices it reads only those", async () => {
    await admin.create(
      { group: "discovery.k8s.io", version: "v1", plural: "endpointslices", namespace: "default" },
      {
        metadata: {
          name: "api-1",
          namespace: "default",
          labels: { "kubernetes.io/service-name": "api" },
        },
        addressType: "IPv4",
        endpoints: [{ addresses: ["10.0.0.2"], nodeName: "n2" }],
      } as KubeObject,
    );
    start();
    await event(({ kind }) => kind === "synced");
    const keys = events.flatMap((received) =>
      received.kind === "endpoints" ? [received.key] : [],
    );
    assert.deepEqual(keys, ["default/api"]);
  });

  it("K8S-3: reports nodes with conditions and labels, and their deletion; the configuration gets the labels too", async () => {
    start();
    await event(({ kind }) => kind === "synced");
    assert.ok(areNodesListed);
    const nodes = core("nodes");
    const conditions = [
      { type: "DiskPressure", status: "True" },
      { type: "Ready", status: "Unknown", reason: "Silent" },
    ];
    await admin.create(nodes, { metadata: { name: "n2", labels: { rack: "r1" } } });
    const patch = { status: { conditions } };
    await admin.patch(nodes, "n2", patch, { type: "merge", subresource: "status" });
    const received = await event(
      (event) => event.kind === "node" && event.node !== undefined && isNotReady(event.node),
    );
    assert.ok(received.kind === "node" && received.name === "n2");
    assert.equal(received.node?.metadata.labels?.["rack"], "r1");
    assert.equal(labelsOf["n2"]?.["rack"], "r1");
    await admin.delete(nodes, "n2");
    await event((event) => event.kind === "node" && event.node === undefined);
    assert.equal(labelsOf["n2"], undefined);
  });

  it("K8S-2: keeps only the fields of a Service that the rules read", async () => {
    const annotations = { "metallb.io/allow-shared-ip": "k", "example.com/long": "x" };
    const ports = [{ port: 80, protocol: "TCP", targetPort: 80, nodePort: 30080 }];
    const read = {
      type: "LoadBalancer",
      externalTrafficPolicy: "Local",
      healthCheckNodePort: 30081,
      ports,
    };
    await admin.create(core("services", "default"), {
      metadata: { name: "web", namespace: "default", labels: { tier: "web" }, annotations },
      spec: { ...read, selector: { app: "web" } },
    } as KubeObject);
    start();
    const received = await event(
      (event) => event.kind === "service" && event.key === "default/web",
    );
    assert.ok(received.kind === "service");
    const { metadata, spec } = received.service ?? {};
    assert.deepEqual(metadata?.labels, { tier: "web" });
    assert.deepEqual(metadata?.annotations, { "metallb.io/allow-shared-ip": "k" });
    assert.deepEqual(spec, read);
  });
});
