import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it, type TestContext } from "node:test";
import { startApiServer, type RunningApiServer } from "../../sandbox/apiserver/index.ts";
import {
  Reconciler,
  type EvaluateService,
  type ReconcilerCommand,
} from "../ipam/assignment/index.ts";
import { createLogger, type Logger } from "../platform/process/index.ts";
import { KubeClient } from "../platform/kube/index.ts";
import { Metrics } from "../platform/metrics/index.ts";
import { ControllerLoop, untilStopped } from "./controller-loop.ts";
import { DhcpRecords } from "./dhcp/dhcp-records.ts";
import { clientMetrics } from "../daemon/index.ts";

describe("ControllerLoop", { timeout: 60_000 }, () => {
  let server: RunningApiServer;
  let client: KubeClient;
  let lines: string[];
  let logger: Logger;

  beforeEach(async () => {
    lines = [];
    logger = createLogger({ form: "legacy", write: (line) => lines.push(line) });
    server = await startApiServer({ dataFile: ":memory:", host: "127.0.0.1", port: 0 });
    client = new KubeClient({ server: server.url, origin: "the test" });
  });

  afterEach(async () => {
    await client.close();
    await server.close();
  });

  function loopWith(judge: EvaluateService): ControllerLoop {
    const metrics = new Metrics().add(clientMetrics);
    const config = { namespace: "default", configName: "config", bgpType: "native" };
    const rules = { legacy: judge, modern: judge };
    return new ControllerLoop(new Reconciler({ rules }), { client, logger, metrics, ...config });
  }

  /** Resolves when a started loop has been given these commands by its state machine. */
  async function loopAfter(
    context: TestContext,
    commands: ReconcilerCommand[],
    dhcpRecords?: DhcpRecords,
  ): Promise<ControllerLoop> {
    const machine = new Reconciler();
    const stepped = Promise.withResolvers<void>();
    context.mock.method(machine, "step", () => (stepped.resolve(), commands.splice(0)));
    const metrics = new Metrics().add(clientMetrics);
    const config = { namespace: "default", configName: "config", bgpType: "native" };
    const options = { client, logger, metrics, ...config, ...(dhcpRecords && { dhcpRecords }) };
    const loop = new ControllerLoop(machine, options);
    context.after(() => loop.stop());
    loop.start();
    await stepped.promise;
    return loop;
  }

  it("K8S-11: the writes that wait at the stop are not sent", async (context) => {
    const answer = Promise.withResolvers<object>();
    const update = context.mock.method(client, "update", () => answer.promise);
    const writes = Array.from({ length: 20 }, (_, index): ReconcilerCommand => {
      const service = { metadata: { name: `s${index}`, namespace: "shop" }, spec: {} };
      return { kind: "writeStatus", key: `shop/s${index}`, service, isAwaited: true };
    });
    const loop = await loopAfter(context, writes);
    loop.stop();
    answer.resolve({ metadata: {} });
    await loop.writesEnded();
    assert.equal(update.mock.callCount(), 16);
  });

  it("DHCP-14: the list of leases reaches its ConfigMap", async (context) => {
    const place = { namespace: "default", deployment: "", loadBalancerClass: "" };
    const records = new DhcpRecords({ client, logger, ...place });
    const created = Promise.withResolvers<{ data: object }>();
    context.mock.method(client, "create", async (_: unknown, body: { data: object }) =>
      created.resolve(body),
    );
    const leases = [{ address: "192.0.2.7", mac: "02:00:00:00:00:07", server: "192.0.2.1" }];
    await loopAfter(context, [{ kind: "storeLeases", leases }], records);
    assert.deepEqual((await created.promise).data, {
      leases: "192.0.2.7 02:00:00:00:00:07 192.0.2.1",
    });
  });

  it("LC-43, FL-2: a failure of the main loop is logged; v0.9.5 ends with status 0, v0.16 with 1", async () => {
    const place = { group: "", version: "v1", namespace: "default" };
    const config = "address-pools: [{name: a, protocol: layer2, addresses: [192.0.2.0/24]}]";
    const metadata = { name: "config" };
    await client.create({ ...place, plural: "configmaps" }, { metadata, data: { config } });
    const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
    await client.create<object>({ ...place, plural: "services" }, { metadata, spec });
    const loop = loopWith(() => {
      throw new Error("a bug in the rules");
    });
    loop.start();
    const never = new Promise<string>(() => undefined);
    const form = { logger, processInterface: "legacy" } as const;
    assert.equal(await untilStopped(loop, never, form), 0);
    assert.equal(await untilStopped(loop, never, { logger, processInterface: "modern" }), 1);
    const last = JSON.parse(lines.at(-1) ?? "") as Record<string, string>;
    assert.deepEqual([last["op"], last["error"]], ["run", "a bug in the rules"]);
  });

  it("LC-43: a signal is a clean end", async () => {
    const loop = loopWith(() => assert.fail("no service is there"));
    loop.start();
    const form = { logger, processInterface: "modern" } as const;
    assert.equal(await untilStopped(loop, Promise.resolve("SIGTERM"), form), 0);
    loop.stop();
    assert.match(lines.at(-1) ?? "", /stopped by SIGTERM/);
  });
});
