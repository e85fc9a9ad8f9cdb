import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import type { ServiceL2Status } from "../../model/kube/index.ts";
import { createLogger, silentLogger } from "../../platform/process/index.ts";
import { KubeClient } from "../../platform/kube/index.ts";
import { serviceL2Statuses } from "../../model/status/index.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { type MetallbCluster, startMetallbCluster } from "../../../test/support/index.ts";
import { seen } from "../../../test/support/wire-conditions.ts";
import { ConditionWriter } from "./condition-writer.ts";
import { ServiceStatusWriter } from "../core/service-status-writer.ts";

const statuses = "/apis/metallb.io/v1beta1/namespaces/metallb-system/servicel2statuses";
const definitionPath =
  "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/servicel2statuses.metallb.io";
const pod = { metadata: { name: "speaker-x", namespace: "metallb-system", uid: "pod-1" } };
describe("condition writer", () => {
  let cluster: MetallbCluster;
  let client: KubeClient;
  let owner: ServiceStatusWriter;
  let writer: ConditionWriter;
  const lines: string[] = [];

  const items = async (): Promise<ServiceL2Status[]> =>
    (await cluster.request("GET", statuses)).body.items;
  async function until(fits: (object: ServiceL2Status) => boolean): Promise<ServiceL2Status> {
    return eventually(
      async () => (await items())[0],
      (object): object is ServiceL2Status => object !== undefined && fits(object),
    );
  }
  const reported = ({ status }: ServiceL2Status): string[] =>
    (status?.conditions ?? []).map(
      (condition) => `${condition.type} ${condition.status} ${condition.message}`,
    );

  beforeEach(async () => {
    lines.length = 0;
    cluster = await startMetallbCluster();
    const token = (): string => cluster.tokens.speaker;
    client = new KubeClient({ server: cluster.url, origin: "the test", token });
    const whose = { node: "n1", namespace: "metallb-system", pod };
    const kind = serviceL2Statuses;
    owner = new ServiceStatusWriter({ client, logger: silentLogger, kind, writer: whose });
    owner.start();
    const logger = createLogger({ form: "legacy", write: (line) => lines.push(line) });
    writer = new ConditionWriter({ client, logger, namespace: "metallb-system" });
  });
  afterEach(async () => {
    owner.stop();
    writer.stop();
    await client.close();
    await cluster.close();
  });

  it("writes the result into the owner's object, also if it is created later, and the owner keeps it", async () => {
    writer.set("shop/web", "n1", seen("True"));
    owner.set("shop/web", { interfaces: undefined });
    const first = await until((object) => reported(object).length > 0);
    assert.deepEqual(reported(first), ["Seen True told"]);
    owner.set("shop/web", { interfaces: ["eth0"] });
    const second = await until(({ status }) => status?.interfaces?.[0]?.name === "eth0");
    assert.deepEqual(reported(second), ["Seen True told"]);
  });

  it("writes nothing that is already there, and keeps the conditions of other writers", async () => {
    owner.set("shop/web", { interfaces: undefined });
    writer.set("shop/web", "n1", seen("True"));
    writer.set("shop/web", "n1", { ...seen("True"), type: "Announced" });
    const first = await until((object) => reported(object).length === 2);
    const other = new ConditionWriter({
      client,
      logger: silentLogger,
      namespace: "metallb-system",
    });
    other.set("shop/web", "n1", seen("True"));
    other.set("shop/web", "n1", { ...seen("True", "a b"), type: "Conflict" });
    const second = await until((object) => reported(object).length === 3);
    assert.deepEqual(reported(second), [...reported(first), "Conflict True a b"]);
    other.stop();
  });

  it("clears a conflict from before the restart", async () => {
    owner.set("shop/web", { interfaces: undefined });
    writer.set("shop/web", "n1", { ...seen("True"), type: "Conflict" });
    await until((object) => reported(object).length === 1);
    const next = new ConditionWriter({ client, logger: silentLogger, namespace: "metallb-system" });
    next.readEarlier("n1");
    await until(({ status }) => status?.conditions?.[0]?.status === "False");
    next.stop();
  });

  it("goes on with MetalLB's CRD, which has no conditions, and logs that once", async () => {
    const { body: definition } = await cluster.request("GET", definitionPath);
    const { schema } = definition.spec.versions[0];
    delete schema.openAPIV3Schema.properties.status.properties.conditions;
    const { status } = await cluster.request("PUT", definitionPath, definition);
    assert.equal(status, 200);
    for (const name of ["a", "b"]) {
      owner.set(`shop/${name}`, { interfaces: undefined });
      writer.set(`shop/${name}`, "n1", seen("True"));
    }
    await until(() => lines.length > 0);
    const objects = await items();
    assert.deepEqual(objects.map(reported), [[], []]);
    owner.set("shop/c", { interfaces: undefined });
    writer.set("shop/c", "n1", seen("False"));
    await eventually(items, ({ length }) => length >= 3);
    assert.equal(lines.length, 1);
    assert.match(lines[0] ?? "", /has no conditions/);
  });
});
