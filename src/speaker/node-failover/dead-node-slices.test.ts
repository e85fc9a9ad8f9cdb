/** Functions stand in for the API server here. test/cluster has the same with a real one. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { InMemoryClient } from "../../../test/support/in-memory-client.ts";
import { KubeApiError } from "../../platform/kube/index.ts";
import { setEndpointsServing, slicesServing } from "./dead-node-slices.ts";

const conflict = new KubeApiError("", { code: "ERR_KUBE_CONFLICT", status: 409, reason: "" });
const endpoint = (uid: string, ready = true) => ({
  addresses: ["10.244.0.7"],
  targetRef: { uid },
  conditions: { ready, serving: ready, terminating: false },
});

/** The patches for a slice in which the pod `dead` was marked. */
async function patchesOf({
  endpoints = [endpoint("dead"), endpoint("alive")],
  manager = "endpointslice-controller.k8s.io",
  spec = {},
  conflicts = 0,
  serving = false,
}) {
  const patches: object[] = [];
  const labels = { "endpointslice.kubernetes.io/managed-by": manager };
  const client = {
    get: async ({ plural }: { plural: string }) =>
      plural === "services"
        ? { spec }
        : { metadata: { labels, resourceVersion: String(patches.length) }, endpoints },
    patch: async (_: unknown, __: string, patch: object) => {
      if (patches.push(patch) <= conflicts) throw conflict;
    },
  };
  await setEndpointsServing(client as never, ["shop/web-x"], { pods: new Set(["dead"]), serving });
  return patches;
}

describe("the endpoints of a dead node", () => {
  const endpoints = [endpoint("dead", false), endpoint("alive")];

  it("NODE-6: are marked in the version that was read, which is read again after a conflict", async () => {
    assert.deepEqual(await patchesOf({ conflicts: 1 }), [
      { metadata: { resourceVersion: "0" }, endpoints },
      { metadata: { resourceVersion: "1" }, endpoints },
    ]);
    assert.equal((await patchesOf({ conflicts: 9 })).length, 3);
  });

  it("NODE-6: are found in the slices of all Services, which the speaker does not watch", async () => {
    const client = new InMemoryClient();
    const labels = { "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io" };
    for (const [name, only] of Object.entries({
      db: endpoint("dead"),
      marked: endpoint("dead", false),
      other: endpoint("alive"),
    }))
      client.put("endpointslices", {
        metadata: { name, namespace: "shop", labels },
        endpoints: [only],
      });
    assert.deepEqual(await slicesServing(client, new Set(["dead"])), ["shop/db"]);
  });

  it("NODE-9: serve again with their pods, and a terminating one is not ready by that", async () => {
    const ending = (serving: boolean) => ({
      ...endpoint("dead"),
      conditions: { ready: false, serving, terminating: true },
    });
    const unready = endpoint("other", false);
    const marked = [endpoint("dead", false), ending(false), unready];
    assert.deepEqual(await patchesOf({ endpoints: marked, serving: true }), [
      { metadata: { resourceVersion: "0" }, endpoints: [endpoint("dead"), ending(true), unready] },
    ]);
  });

  it("NODE-6: stay where the controller has marked them, or would not do so", async () => {
    assert.deepEqual(await patchesOf({ endpoints }), []);
    assert.deepEqual(await patchesOf({ manager: "mesh.example" }), []);
    assert.deepEqual(await patchesOf({ spec: { publishNotReadyAddresses: true } }), []);
  });
});
