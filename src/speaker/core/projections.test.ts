import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { projectNode } from "./projections.ts";

describe("projectNode", () => {
  it("K8S-3: drops the images and the conditions that no election reads", () => {
    const conditions = [
      { type: "Ready", status: "True" },
      { type: "NetworkUnavailable", status: "False" },
    ];
    const kept = {
      metadata: { name: "n1", labels: { rack: "r1" } },
      spec: { unschedulable: true },
      status: {
        addresses: [{ type: "InternalIP", address: "10.0.0.1" }],
        daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } },
        conditions,
      },
    };
    const status = {
      ...kept.status,
      conditions: [{ type: "DiskPressure", status: "True" }, ...conditions],
      images: [{ names: ["example.com/web:1"] }],
    };
    assert.deepEqual(projectNode({ ...kept, status }), kept);
  });
});
