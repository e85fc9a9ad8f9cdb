import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { describe, it } from "node:test";
import { isShuttingDown } from "./node-shutdown.ts";

function shutsDown(node: object, pod: object = {}): Promise<boolean> {
  const list = () => Promise.resolve({ items: [{ metadata: pod }] });
  return isShuttingDown({
    node: { metadata: { name: "n1" }, ...node },
    client: { list } as never,
    namespace: "metallb-system",
    labels: "app=metallb",
  });
}

describe("a speaker that is stopped", () => {
  const deleted = { deletionTimestamp: "2026-01-01T00:00:00Z" };

  it("L2-232: expects a successor on a healthy node, and on a cordoned one if its pod was deleted", async () => {
    assert.equal(await shutsDown({}), false);
    assert.equal(await shutsDown({ spec: { unschedulable: true } }, deleted), false);
    assert.equal(await shutsDown({ spec: { unschedulable: true } }), true);
  });

  it("L2-232: expects none on a node that is not ready or is to be removed", async () => {
    const conditions = [{ type: "Ready", status: "False" }];
    assert.equal(await shutsDown({ status: { conditions } }, deleted), true);
    const taints = [{ key: "ToBeDeletedByClusterAutoscaler", effect: "NoSchedule" }];
    assert.equal(await shutsDown({ spec: { taints } }, deleted), true);
  });

  it("L2-232: expects none if the kubelet has ended", async () => {
    const kubelet = createServer().listen(0, "127.0.0.1");
    await once(kubelet, "listening");
    const status = {
      addresses: [{ type: "InternalIP", address: "127.0.0.1" }],
      daemonEndpoints: { kubeletEndpoint: { Port: (kubelet.address() as AddressInfo).port } },
    };
    assert.equal(await shutsDown({ status }), false);
    await new Promise((closed) => kubelet.close(closed));
    assert.equal(await shutsDown({ status }), true);
  });
});
