import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import { type RunningApiServer, startApiServer } from "../../../sandbox/apiserver/index.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { clientMetrics } from "../../daemon/index.ts";
import { KubeClient } from "../../platform/kube/index.ts";
import { Metrics } from "../../platform/metrics/index.ts";
import { createLogger } from "../../platform/process/index.ts";
import { speakerCommandLine } from "./command-line.ts";
import type { OpenFeature } from "./feature.ts";
import { speakerMetrics } from "./metrics.ts";
import { SpeakerLoop } from "./speaker-loop.ts";

const serviceCount = 100;
const namespace = "default";
const core = (plural: string) => ({ group: "", version: "v1", plural, namespace });
const slices = { ...core("endpointslices"), group: "discovery.k8s.io" };
const config = "address-pools: [{name: lan, protocol: layer2, addresses: [192.0.2.0/24]}]";

describe("the speaker's loop in a pass over many Services", () => {
  let server: RunningApiServer;
  let client: KubeClient;
  let loop: SpeakerLoop;
  let announced: string[];
  let logged: string[];

  beforeEach(async () => {
    server = await startApiServer({ dataFile: ":memory:", host: "127.0.0.1", port: 0 });
    client = new KubeClient({ server: server.url, origin: "the test" });
    [announced, logged] = [[], []];
    await client.create(core("configmaps"), { metadata: { name: "config" }, data: { config } });
    for (let at = 1; at <= serviceCount; at++) await createService(`web-${at}`, `192.0.2.${at}`);
  });
  afterEach(async () => {
    loop?.stop();
    await client.close();
    await server.close();
  });

  async function createService(name: string, ip: string): Promise<void> {
    const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
    const created = await client.create(core("services"), { metadata: { name }, spec });
    const status = { loadBalancer: { ingress: [{ ip }] } };
    await client.update(core("services"), name, { ...created, status }, "status");
    await client.create(slices, {
      metadata: { name, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.1.0.1"], nodeName: "n1" }],
    });
  }

  /** Starts a loop whose one protocol announces every Service. */
  function start(onAnnounced: () => void, others: readonly OpenFeature[] = []): void {
    const parsed = speakerCommandLine([]).parse(["--config=config"], {});
    assert.ok(parsed.ok);
    const logger = createLogger({
      form: "legacy",
      write(line) {
        const { event, service } = JSON.parse(line);
        if (event === "serviceAnnounced") logged.push(service);
      },
    });
    const setup = {
      flags: parsed.values,
      env: {},
      logger,
      isModern: false,
      configOptions: { bgpType: "native" },
    };
    const node = { nodeName: "n1", ignoresExcludeLabel: false, exclusion: undefined };
    const metrics = new Metrics().add({ ...clientMetrics, ...speakerMetrics });
    loop = new SpeakerLoop({ ...setup, ...node, client, namespace, pod: undefined }, metrics);
    const announce = (service: string): void => {
      announced.push(service);
      onAnnounced();
    };
    loop.add({
      announces: {
        protocol: { name: "layer2", decide: () => ({ kind: "announce", payload: undefined }) },
        edge: { announce, withdraw: () => undefined },
      },
    });
    for (const feature of others) loop.add(feature);
    loop.start();
  }

  it("L2-59: writes only the first 20 log lines before all are announced, and then the rest in order", async () => {
    let loggedBeforeLast = 0;
    start(() => (loggedBeforeLast = logged.length));
    await eventually(() => assert.equal(logged.length, serviceCount));
    assert.equal(loggedBeforeLast, 20);
    assert.deepEqual(logged, announced);
  });

  it("DHCP-7: withdraws a Service while a feature vetoes it, and no other", async () => {
    const vetoed = new Set(["default/web-1"]);
    start(() => undefined, [{ veto: ({ key }) => (vetoed.has(key) ? "noLease" : undefined) }]);
    await eventually(() => assert.equal(logged.length, serviceCount - 1));
    const isAnnounced = (key: string): boolean => loop.view.announcedServices().includes(key);
    assert.equal(isAnnounced("default/web-1"), false);
    vetoed.clear();
    vetoed.add("default/web-2");
    for (const key of ["default/web-1", "default/web-2"]) loop.take({ kind: "veto-changed", key });
    assert.deepEqual([isAnnounced("default/web-1"), isAnnounced("default/web-2")], [true, false]);
  });

  it("L2-59: writes the waiting lines if the speaker stops in the middle", async () => {
    let atStop: { before: number; after: string[] } | undefined;
    const stop = (): void => {
      const before = logged.length;
      loop.stop();
      atStop = { before, after: [...logged] };
    };
    start(() => announced.length === 50 && queueMicrotask(stop));
    await eventually(() => assert.ok(atStop));
    assert.ok(announced.length < serviceCount);
    assert.deepEqual(atStop, { before: 20, after: announced });
  });
});
