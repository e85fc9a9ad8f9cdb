/** Functions stand in for the API server here. test/kube/speaker-policy.test.ts has a real one. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KubeApiError } from "../../platform/kube/index.ts";
import { markPodsNotReady, restorePods } from "./dead-node-pods.ts";

const named = (name: string, choice?: string, namespace?: string) => ({
  name,
  uid: name,
  namespace,
  annotations: choice === undefined ? {} : { "metallb-ts/node-failover": choice },
});

describe("NODE-10: pods that opted out", () => {
  const status = { conditions: [{ type: "Ready", status: "True" }] };
  const pods = [
    named("plain", undefined, "shop"),
    named("out", "false", "shop"),
    named("typo", "no", "shop"),
    named("primary", undefined, "db"),
    named("pooler", "true", "db"),
  ].map((metadata) => ({ metadata, status }));

  async function mark(namespaces: () => object[]) {
    const warnings: string[] = [];
    const list = async ({ plural }: { plural: string }) => ({
      items: plural === "pods" ? pods : namespaces(),
    });
    const logger = { warn: ({ msg }: { msg: string }) => warnings.push(msg) };
    const access = { client: { list, patch: async () => undefined }, logger };
    const result = await markPodsNotReady(access as never, "n1", () => true);
    return { marked: [...result.pods], warnings: warnings.join("\n") };
  }

  it("are not marked, and the pod's choice counts before its namespace's", async () => {
    const { marked, warnings } = await mark(() => [{ metadata: named("db", "false") }]);
    assert.deepEqual(marked, ["plain", "pooler"]);
    assert.match(warnings, /^Pod shop\/typo: .* is "no", which counts as "false"/);
  });

  it("are only those with their own annotation if the role may not read namespaces, and the log says so", async () => {
    const { marked, warnings } = await mark(() => {
      throw new KubeApiError("", { code: "ERR_KUBE_FORBIDDEN", status: 403, reason: "" });
    });
    assert.deepEqual(marked, ["plain", "primary", "pooler"]);
    assert.match(warnings, /may not list namespaces/);
  });
});

describe("NODE-9: the pods of a node that answers again", () => {
  const mark = { type: "Ready", status: "False", reason: "NodeDead" };
  const pod = (name: string, status: object, spec = {}) => ({
    metadata: named(name),
    spec,
    status: { conditions: [mark], ...status },
  });
  const gated = { readinessGates: [{ conditionType: "gate" }] };
  const items = [
    pod("marked", { conditions: [mark, { type: "ContainersReady", status: "True" }] }),
    pod("kubelet", { conditions: [{ ...mark, reason: "ContainersNotReady" }] }),
    pod("kubernetes", { conditions: [{ type: "Ready", status: "False" }] }),
    pod("containers", { conditions: [mark, { type: "ContainersReady", status: "False" }] }),
    pod("container", { containerStatuses: [{ ready: true }, { ready: false }] }),
    pod("ended", { phase: "Failed" }),
    pod("gate-closed", {}, gated),
    pod("gate-open", { conditions: [mark, { type: "gate", status: "True" }] }, gated),
  ];
  const client = { list: async () => ({ items }), patch: async () => undefined } as never;

  it("are ready again only if nothing but the mark speaks against it", async () => {
    assert.deepEqual([...(await restorePods(client, "n1", () => true))], ["marked", "gate-open"]);
  });

  it("stay marked if the node is silent again when they have been read", async () => {
    assert.deepEqual([...(await restorePods(client, "n1", () => false))], []);
  });
});
