/** Several controllers as processes, on an API server with the permissions of the manifest. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { eventually } from "../../test/support/eventually.ts";
import {
  type LineProgram,
  startMetallb,
  startMetallbCluster,
  type MetallbCluster,
} from "../../test/support/index.ts";
import type { Service } from "../model/kube/index.ts";

const system = "namespaces/metallb-system";
const lease = `/apis/coordination.k8s.io/v1/${system}/leases/metallb-controller`;
const services = "/api/v1/namespaces/default/services";

describe("controllers and their Lease", { timeout: 120_000 }, () => {
  let cluster: MetallbCluster;
  let dir: string;
  let started: LineProgram[];

  beforeEach(async () => {
    cluster = await startMetallbCluster();
    started = [];
    dir = mkdtempSync(join(tmpdir(), "controller-"));
    const config = {
      "current-context": "c",
      contexts: [{ name: "c", context: { cluster: "c", user: "u" } }],
      clusters: [{ name: "c", cluster: { server: cluster.url } }],
      users: [{ name: "u", user: { token: cluster.tokens.controller } }],
    };
    writeFileSync(join(dir, "kubeconfig"), JSON.stringify(config));
  });
  afterEach(async () => {
    for (const program of started.splice(0)) await program.stop("SIGKILL");
    await cluster.close();
    rmSync(dir, { recursive: true });
  });

  async function create(path: string, body: object): Promise<void> {
    const answer = await cluster.request("POST", path, body);
    assert.equal(answer.status, 201, String(answer.body.message));
  }

  /** Starts a controller in a new pod, and waits until it has the role. */
  async function start(name: string, role: string, ...argv: string[]): Promise<LineProgram> {
    const spec = { containers: [{ name: "c", image: "i" }] };
    await create(`/api/v1/${system}/pods`, { metadata: { name }, spec });
    const place = [`--kubeconfig=${join(dir, "kubeconfig")}`, "--namespace=metallb-system"];
    const quiet = ["--port=0", "--health-probe-port=0", "--webhook-mode=disabled"];
    const controller = await startMetallb([
      "controller",
      ...place,
      ...quiet,
      `--pod-name=${name}`,
      ...argv,
    ]);
    started.push(controller);
    await controller.log.expect({ op: "leaderElection", role });
    return controller;
  }

  const createPool = (): Promise<void> =>
    create(`/apis/metallb.io/v1beta1/${system}/ipaddresspools`, {
      apiVersion: "metallb.io/v1beta1",
      kind: "IPAddressPool",
      metadata: { name: "lan" },
      spec: { addresses: ["192.0.2.0/24"] },
    });

  async function createServices(...names: string[]): Promise<void> {
    const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
    for (const name of names) await create(services, { metadata: { name }, spec });
  }

  /** Waits until every Service has an address, and checks that none has that of another. */
  async function allServed(): Promise<void> {
    const addresses = await eventually(
      async () => {
        const { items } = (await cluster.request("GET", services)).body as { items: Service[] };
        const wanting = items.filter(({ spec }) => spec.type === "LoadBalancer");
        return wanting.map(({ status }) => status?.loadBalancer?.ingress?.[0]?.ip);
      },
      (all) => all.every(Boolean),
    );
    assert.equal(new Set(addresses).size, addresses.length);
  }

  /** The Services that a controller has written to, or has tried to. */
  const writtenBy = ({ log }: LineProgram): unknown[] =>
    log
      .all()
      .filter(({ event, op }) => event === "serviceUpdated" || op === "updateServiceStatus")
      .map(({ service }) => service);

  it("K8S-7, K8S-11: during a roll-out one controller allocates, and it releases the Lease at its end", async () => {
    const old = await start("old", "leader", "--deployment=controller");
    await createServices("d", "c", "b", "a");
    const next = await start("next", "standby");
    await createPool();
    await allServed();
    await next.log.expect({ event: "stateSynced", role: "standby" });
    assert.equal(await old.stop(), 0);
    await next.log.expect({ op: "leaderElection", role: "leader" });
    await createServices("e");
    await allServed();
    assert.equal(await next.stop(), 0);
    assert.deepEqual(
      writtenBy(next).filter((key) => key !== "default/e"),
      [],
    );
    const { metadata, spec } = (await cluster.request("GET", lease)).body;
    assert.equal(spec.holderIdentity ?? "", "");
    assert.equal(metadata.ownerReferences[0].kind, "Deployment");
  });

  it("K8S-9, K8S-10: a standby takes over from a paused holder, which writes nothing when it runs again", async () => {
    await createPool();
    const first = await start("first", "leader");
    await first.log.expect({ event: "stateSynced" });
    const second = await start("second", "standby");
    first.signal("SIGSTOP");
    await createServices("b", "a");
    await allServed();
    first.signal("SIGCONT");
    await first.log.expect({ op: "leaderElection", role: "standby" });
    assert.deepEqual(writtenBy(first), []);
    assert.equal(await second.stop(), 0);
    await createServices("c");
    await first.log.expect({ event: "serviceUpdated", service: "default/c" });
    await allServed();
  });

  it("K8S-7, K8S-10: controllers of two classes both allocate, and a write renews the Lease", async () => {
    await start("plain", "leader");
    await createPool();
    await createServices("a");
    await allServed();
    await eventually(
      () => cluster.request("GET", lease),
      ({ body: { spec } }) => spec.renewTime !== spec.acquireTime,
    );
    await start("other", "leader", "--lb-class=example.com/Other");
    const { items } = (await cluster.request("GET", lease.replace(/\/[^/]+$/, ""))).body;
    assert.equal(items.length, 2);
  });

  it("K8S-12: allocates with a Role that has no permission to Leases", async () => {
    const path = `/apis/rbac.authorization.k8s.io/v1/${system}/roles/controller`;
    const { rules } = (await cluster.request("GET", path)).body as {
      rules: { resources: string[] }[];
    };
    const older = rules.filter(({ resources }) => !resources.includes("leases"));
    await cluster.request("PATCH", path, { rules: older });
    const controller = await start("only", "unguarded");
    await createPool();
    await createServices("a");
    await allServed();
    await cluster.request("PATCH", path, { rules });
    await controller.log.expect({ op: "leaderElection", role: "leader" });
    assert.equal(controller.log.all().filter(({ role }) => role === "unguarded").length, 1);
  });
});
