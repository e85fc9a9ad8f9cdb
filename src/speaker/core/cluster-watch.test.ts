import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it, type TestContext } from "node:test";
import { type RunningApiServer, startApiServer } from "../../../sandbox/apiserver/index.ts";
import { isNotReady } from "../../announce/election/index.ts";
import type { KubeObject, Labels } from "../../model/kube/index.ts";
import { KubeClient, type ResourceRef } from "../../platform/kube/index.ts";
import { silentLogger } from "../../platform/process/index.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { type ApiGate, openApiGate } from "../../../test/support/index.ts";
import { InMemoryClient } from "../../../test/support/in-memory-client.ts";
import { SpeakerOutputs } from "../../../test/support/speaker-outputs.ts";
import { turns, VirtualTime } from "../../../test/support/virtual-time.ts";
import { apiRefusal } from "../../../test/support/rig-api.ts";
import { atEachAwait, failEachRequest, type Run } from "../../../test/support/interruptions.ts";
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
      namespace: "metallb-system",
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
    const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
    await admin.create(core("services", "default"), { metadata: { name: "api" }, spec });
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

  it("K8S-26, K8S-27: lists not a byte of other Services, and has the endpoints of one that changes its type", async (context) => {
    const list = context.mock.method(KubeClient.prototype, "list");
    const services = core("services", "default");
    const slices = { ...services, group: "discovery.k8s.io", plural: "endpointslices" };
    const metadata = { name: "inner", labels: { "kubernetes.io/service-name": "inner" } };
    await admin.create(services, { metadata, spec: { ports: [{ port: 80 }] } });
    await admin.create(slices, { metadata, addressType: "IPv4", endpoints: [] });
    start();
    await event(({ kind }) => kind === "synced");
    const lists = await Promise.all(list.mock.calls.map(async ({ result }) => result));
    assert.equal(lists.length, 4);
    assert.doesNotMatch(JSON.stringify(lists), /inner/);
    await admin.patch(services, "inner", { spec: { type: "LoadBalancer" } }, { type: "merge" });
    await event((received) => received.kind === "endpoints" && received.key === "default/inner");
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

/** A watch on a cluster in memory, in which the Services `web` and `db` have Endpoints objects. */
function watchInMemory(context: TestContext, config: object = {}) {
  context.after(() => watch.stop());
  const time = new VirtualTime(context);
  const client = new InMemoryClient();
  const outputs = new SpeakerOutputs();
  const events: SpeakerEvent[] = [];
  const labels: [string, Labels | undefined][] = [];
  const watch = new ClusterWatch({
    namespace: "metallb-system",
    client,
    logger: outputs.logger,
    config: {
      ...config,
      setNode: (...node) => void labels.push(node),
      nodesListed: () => undefined,
    },
    onEvent: (event) => void events.push(event),
  });
  for (const name of ["web", "db"])
    client.put("endpoints", { metadata: { name, namespace: "shop" } });
  return { time, client, outputs, events, labels, watch };
}

const withoutSlices = (request: string) => (request.includes("endpointslices") ? 404 : undefined);
const withoutDiscovery = (request: string) =>
  request.startsWith("get /") ? 404 : withoutSlices(request);
const webSlice = {
  metadata: { name: "web-1", namespace: "shop", labels: { "kubernetes.io/service-name": "web" } },
  addressType: "IPv4",
};

describe("K8S-33: the cluster watch lists the slices of a Service in a burst", () => {
  const status = { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } };
  const [selector, local] = [{ selector: { app: "web" } }, { externalTrafficPolicy: "Local" }];
  const endpoints = [{ addresses: ["10.0.0.1"] }];
  for (const [when, { ageMs = 0, spec = {}, first = {}, slice = {} }, lists] of [
    ["not at once, if it has a selector", { spec: selector }, [0, 0]],
    ["later, if a new slice lets it be announced", { slice: { endpoints } }, [0, 0]],
    ["at once, if it has changed its type", { ageMs: 3000 }, [1, 0]],
    ["at once, if the clock is behind", { ageMs: -3000 }, [1, 0]],
    ["at once, if it has an address already", { first: { status } }, [1, 0]],
    ["with its address, if it has neither selector nor endpoints", {}, [0, 1]],
    [
      "with its address, if older slices may name other nodes",
      { spec: local, slice: { endpoints } },
      [0, 1],
    ],
  ] as [string, { ageMs?: number; spec?: object; first?: object; slice?: object }, number[]][]) {
    it(when, async (context) => {
      const { client, watch } = watchInMemory(context);
      const listed = () => turns().then(() => client.takeRequests("endpointslices").length);
      const creationTimestamp = new Date(Date.now() - ageMs).toISOString();
      const service = { metadata: { name: "web", namespace: "shop", creationTimestamp }, spec };
      watch.start();
      await turns();
      client.put("services", { metadata: { name: "before", namespace: "shop" }, spec: {} });
      await listed();
      client.put("services", { ...service, ...first });
      client.put("endpointslices", { ...webSlice, ...slice });
      const atFirst = await listed();
      client.put("services", { ...service, status });
      assert.deepEqual([atFirst, await listed()], lists);
    });
  }
});

describe("K8S-33: a slice that is older than a burst", () => {
  const ready = { endpoints: [{ addresses: ["10.0.0.1"] }] };
  const unready = { endpoints: [{ addresses: ["10.0.0.1"], conditions: { ready: false } }] };
  const local = { externalTrafficPolicy: "Local" };

  async function inBurst(context: TestContext, config?: object) {
    const { time, client, watch } = watchInMemory(context, config);
    const created = () => ({ namespace: "shop", creationTimestamp: new Date().toISOString() });
    const putSlice = (service: string, fields: object, name = service) => {
      const labels = { "kubernetes.io/service-name": service };
      client.put("endpointslices", {
        ...webSlice,
        metadata: { name, namespace: "shop", labels },
        ...fields,
      });
    };
    const putService = (name: string, spec = {}, annotations = {}) =>
      void client.put("services", {
        metadata: { ...created(), name, annotations },
        spec: { selector: { a: "b" }, ...spec },
      });
    putSlice("web", ready, "old");
    watch.start();
    await turns();
    putService("before");
    await turns();
    client.takeRequests();
    return { time, client, watch, putSlice, putService };
  }

  const cases: Record<
    string,
    Partial<
      Record<"slice" | "spec" | "annotations" | "config" | "laterSlice" | "laterSpec", object>
    >
  > = {
    "no new endpoint is ready": { slice: unready },
    "the new endpoint is ready no more": { laterSlice: unready },
    "a family has no ready endpoint": { spec: { ipFamilies: ["IPv4", "IPv6"] } },
    "the policy is Local": { spec: local },
    "the policy becomes Local": { laterSpec: local },
    "the Service has egress": { annotations: { "metallb-ts/egress": "true" } },
    "the configuration is a ConfigMap": { config: { configMap: {} } },
  };
  for (const [
    when,
    { slice = ready, spec, annotations, config, laterSlice, laterSpec },
  ] of Object.entries(cases)) {
    it(`is listed within a second if ${when}`, async (context) => {
      const { time, watch, putSlice, putService } = await inBurst(context, config);
      putService("web", spec, annotations);
      putSlice("web", slice);
      await turns();
      if (laterSlice) putSlice("web", laterSlice);
      if (laterSpec) putService("web", laterSpec);
      await time.pass(1000);
      assert.equal(watch.endpoints.slicesOf("shop/web").length, 2);
    });
  }

  it("costs ordinary Services no list, and the others one in a second together", async (context) => {
    const { time, client, putSlice, putService } = await inBurst(context);
    const lists = [];
    for (const [prefix, spec] of Object.entries({ plain: { ipFamilies: ["IPv4"] }, local })) {
      for (let at = 0; at < 8; at++) {
        putService(prefix + at, spec);
        await time.pass(50);
        putSlice(prefix + at, ready);
        await time.pass(200);
      }
      lists.push(client.takeRequests("endpointslices").length);
    }
    assert.deepEqual(lists, [0, 2]);
  });
});

describe("the cluster watch over time", () => {
  for (const plural of ["services", "nodes", "endpointslices"]) {
    it(`is not synced before it has listed the ${plural}`, async (context) => {
      const { client, events, watch } = watchInMemory(context);
      const answer = Promise.withResolvers<void>();
      client.intercept = (request) =>
        request.startsWith(`list ${plural}`) ? answer.promise : undefined;
      watch.start();
      await turns();
      assert.deepEqual(events, []);
      answer.resolve();
      await turns();
      assert.deepEqual(events, [{ kind: "synced" }]);
    });
  }

  it("K8S-26: selects load balancers and their slices", async (context) => {
    const { client, watch } = watchInMemory(context);
    client.put("services", { metadata: { name: "web", namespace: "shop" }, spec: {} });
    watch.start();
    await turns();
    assert.deepEqual(client.takeRequests("="), ["list services spec.type=LoadBalancer"]);
    client.put("services", { metadata: { name: "db", namespace: "shop" }, spec: {} });
    await turns();
    assert.deepEqual(client.takeRequests(), [
      "list endpointslices kubernetes.io/service-name in (db)",
    ]);
  });

  it("K8S-26: takes all from a server that cannot select by type, without a warning", async (context) => {
    const { client, events, outputs, watch } = watchInMemory(context);
    client.intercept = (request) => (request.includes("spec.type") ? 400 : undefined);
    watch.start();
    await turns();
    assert.deepEqual([events, outputs.lines], [[{ kind: "synced" }], []]);
    assert.deepEqual(client.takeRequests("slices"), ["list endpointslices"]);
  });

  it("K8S-3: tells a node without labels from a deleted one", async (context) => {
    const { client, labels, watch } = watchInMemory(context);
    client.put("nodes", { metadata: { name: "n1" } });
    watch.start();
    await turns();
    client.remove("nodes", "n1");
    await turns();
    assert.deepEqual(labels, [
      ["n1", {}],
      ["n1", undefined],
    ]);
  });

  it("logs a list that fails, and its recovery", async (context) => {
    const { client, time, outputs, watch } = watchInMemory(context);
    client.intercept = (request) => (request === "list services" ? 403 : undefined);
    watch.start();
    await turns();
    client.intercept = () => undefined;
    await time.pass(10_000);
    const [{ error, ...warning } = {}, ...others] = outputs.lines;
    assert.match(String(error), /^list services: 403/);
    const about = { op: "watch", resource: "services" };
    const msg = "cannot list or watch, trying again; announcements stay as they are";
    assert.deepEqual(warning, { level: "warn", ...about, msg });
    assert.deepEqual(others, [{ level: "info", ...about, msg: "watching again" }]);
  });

  it("INS-13: looks for EndpointSlices after 30 s, and then at doubled pauses of up to ten minutes", async (context) => {
    const { client, time, outputs, watch } = watchInMemory(context);
    const lookedAtSeconds: number[] = [];
    client.intercept = (request) => {
      if (request.startsWith("get /")) lookedAtSeconds.push(time.nowMs / 1000);
      return withoutDiscovery(request);
    };
    watch.start();
    await time.pass(2_200_000);
    assert.deepEqual(lookedAtSeconds, [30, 90, 210, 450, 930, 1530, 2130]);
    const msg = "endpointslices are not readable for this service account, watching endpoints";
    assert.deepEqual(outputs.lines[0], { level: "info", op: "watch", msg });
  });

  it("INS-13: changes over to slices without a gap, and drops only the endpoints that no slice has", async (context) => {
    const { client, time, events, watch } = watchInMemory(context);
    client.intercept = withoutSlices;
    client.put("endpointslices", webSlice);
    client.put("services", { metadata: { name: "web", namespace: "shop" }, spec: {} });
    watch.start();
    await turns();
    events.length = 0;
    client.intercept = () => undefined;
    await time.pass(30_000);
    assert.deepEqual(events, [
      { kind: "endpoints", key: "shop/web", endpoints: [] },
      { kind: "endpoints", key: "shop/db", endpoints: undefined },
    ]);
    assert.deepEqual(client.watched.toSorted(), [
      "endpointslices",
      "nodes",
      "services",
      "services",
    ]);
    client.takeRequests();
    await time.pass(120_000);
    assert.deepEqual(client.takeRequests("get /"), []);
  });

  for (const [when, stopMs] of [
    ["before", 1000],
    ["during", 30_000],
  ] as const) {
    it(`leaves no watch and no timer if it stops ${when} a look for slices`, async (context) => {
      const { client, time, watch } = watchInMemory(context);
      const answer = Promise.withResolvers<void>();
      client.intercept = withoutSlices;
      watch.start();
      await turns();
      client.intercept = () => answer.promise;
      await time.pass(stopMs);
      watch.stop();
      answer.resolve();
      await turns();
      assert.deepEqual([client.watched, time.pending], [[], 0]);
    });
  }
});

describe("the cluster watch, when it is interrupted", () => {
  const listed = ["shop/web", "shop/web2", "metallb-system/a", "metallb-system2/b"];

  function serve(client: InMemoryClient, key: string): void {
    const [namespace = "", name = ""] = key.split("/");
    const labels = { "kubernetes.io/service-name": name };
    client.put("services", { metadata: { name, namespace }, spec: {} });
    client.put("endpointslices", { metadata: { name, namespace, labels }, addressType: "IPv4" });
  }

  function cluster(run: Run) {
    const bench = watchInMemory(run.context);
    for (const key of listed) serve(bench.client, key);
    run.intercept(bench.client, "list");
    const sync = async () => {
      bench.watch.start();
      await turns(10);
      await run.calm();
      await bench.time.pass(5000);
      return bench.events.map((event) => `${event.kind} ${"key" in event ? event.key : ""}`);
    };
    return { ...bench, sync };
  }
  const told = (...keys: string[]) =>
    ["endpoints", "service"].flatMap((kind) => keys.map((key) => `${kind} ${key}`)).sort();

  it("K8S-27: tells each Service once, with its endpoints, also one that comes during a list", async (context) => {
    const events = await atEachAwait(context, async (run) => {
      const { client, sync } = cluster(run);
      run.interruptWith(() => serve(client, "shop/we"));
      return (await sync()).sort();
    });
    assert.deepEqual(events, [...told(...listed, "shop/we"), "synced "]);
  });

  it("L2-160: is synced only after all else, whichever list fails", async (context) => {
    const events = await failEachRequest(context, async (run) => {
      run.failure = () => apiRefusal(500);
      const all = await cluster(run).sync();
      return [...all.slice(0, -1).sort(), all.at(-1)];
    });
    assert.deepEqual(events, [...told(...listed), "synced "]);
  });

  it("leaves no watch and no timer if it stops during a list", async (context) => {
    const left = await atEachAwait(context, async (run) => {
      const { client, time, watch, sync } = cluster(run);
      // The first lists begin within `start`, which nothing can interrupt.
      run.interruptWith(() => Promise.resolve().then(() => watch.stop()));
      await sync();
      return [client.watched, time.pending];
    });
    assert.deepEqual(left, [[], 0]);
  });

  it("INS-13: keeps the endpoints of a Service whose Endpoints change while its slice is listed", async (context) => {
    const { client, time, events, watch } = watchInMemory(context);
    client.intercept = withoutSlices;
    // A long list is passed on in several turns.
    for (const name of ["web", ...Array(60).keys()]) serve(client, `shop/${name}`);
    watch.start();
    await turns(10);
    client.intercept = (request) => {
      const change = () =>
        client.put("endpoints", { metadata: { name: "web", namespace: "shop" } });
      if (request.startsWith("list endpointslices")) setImmediate(change);
      return undefined;
    };
    await time.pass(30_000);
    await turns(10);
    const last = events.findLast((event) => "key" in event && event.key === "shop/web");
    assert.deepEqual(last, { kind: "endpoints", key: "shop/web", endpoints: [] });
  });
});
