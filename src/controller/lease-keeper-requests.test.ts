/** One LeaseKeeper in this process, behind a gate that can put its requests off. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { startApiServer } from "../../sandbox/apiserver/index.ts";
import { type GateAnswer, openApiGate } from "../../test/support/api-gate.ts";
import { eventually } from "../../test/support/eventually.ts";
import type { Lease } from "../ipam/assignment/index.ts";
import { KubeClient } from "../platform/kube/index.ts";
import { silentLogger } from "../platform/process/index.ts";
import { LeaseKeeper, type Term } from "./lease-keeper.ts";

const namespace = "default";
const leases = { group: "coordination.k8s.io", version: "v1", plural: "leases", namespace };
const configMaps = { group: "", version: "v1", plural: "configmaps", namespace };

async function startHolder(context: TestContext) {
  const server = await startApiServer({ dataFile: ":memory:", host: "127.0.0.1", port: 0 });
  /** `onNextPut` counts once. */
  const faults: { answer?: GateAnswer | undefined; onNextPut?: Promise<GateAnswer> } = {};
  const gate = await openApiGate(server.url, ({ method }) => {
    const { answer, onNextPut } = faults;
    if (method !== "PUT" || onNextPut === undefined) return answer;
    delete faults.onNextPut;
    return onNextPut;
  });
  const client = new KubeClient({ server: gate.url, origin: "the test" });
  const term = Promise.withResolvers<Term>();
  const keeper = new LeaseKeeper({
    client,
    logger: silentLogger,
    namespace,
    loadBalancerClass: "",
    identity: "only",
    deployment: "",
    onTerm: term.resolve,
  });
  context.after(async () => {
    await keeper.release({ stop: async () => {}, isSettled: false });
    await client.close();
    gate.close();
    await server.close();
  });
  keeper.start();
  const holder = async () =>
    (await client.get<Lease>(leases, "metallb-controller")).spec?.holderIdentity;
  return { keeper, faults, holder, term: await term.promise };
}

describe("the holder of the Lease", { timeout: 60_000 }, () => {
  it("MET-31: does not count as allocating while it cannot renew", async (context) => {
    const { keeper, faults } = await startHolder(context);
    assert.equal(keeper.isAllocating, true);
    faults.answer = { status: 503 };
    await eventually(() => (void keeper.untilWritable(), assert.equal(keeper.isAllocating, false)));
    faults.answer = undefined;
    await eventually(() => (void keeper.untilWritable(), assert.equal(keeper.isAllocating, true)));
  });

  it("K8S-11: makes its last writes before it releases the Lease, and none after it", async (context) => {
    const { keeper, term, holder } = await startHolder(context);
    const write = (name: string) => term.client.create(configMaps, { metadata: { name } });
    let holderAtLastWrite;
    const stop = async () => void (holderAtLastWrite = await write("last").then(holder));
    await keeper.release({ stop, isSettled: true });
    assert.deepEqual([holderAtLastWrite, (await holder()) ?? ""], ["only", ""]);
    await assert.rejects(write("late"), /no longer holds the Lease/);
  });

  it("K8S-11: releases the Lease also if a standby has just changed it", async (context) => {
    const { keeper, faults, holder } = await startHolder(context);
    faults.onNextPut = Promise.resolve({ status: 409 });
    await keeper.release({ stop: async () => {}, isSettled: true });
    assert.equal((await holder()) ?? "", "");
  });

  it("K8S-11: ends although its last writes and the release get no answer", async (context) => {
    const { keeper, faults, holder } = await startHolder(context);
    faults.onNextPut = new Promise(() => {});
    await keeper.release({ stop: () => new Promise(() => {}), isSettled: true });
    assert.equal(await holder(), "only");
  });

  it("K8S-11: lets the Lease expire if a write may still arrive", async (context) => {
    const { keeper, holder } = await startHolder(context);
    await keeper.release({ stop: async () => {}, isSettled: false });
    assert.equal(await holder(), "only");
  });
});
