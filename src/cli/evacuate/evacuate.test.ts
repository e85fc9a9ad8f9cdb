import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { startMetallbCluster, type MetallbCluster } from "../../../test/support/index.ts";
import type { OwnerCheck } from "../../model/speaker-api/index.ts";
import { runEvacuate, runRestore } from "./evacuate.ts";
import { announcementsIn } from "./evacuation-progress.ts";

const label = "node.kubernetes.io/exclude-from-external-load-balancers";
const metallb = "/apis/metallb.io/v1beta1/namespaces/metallb-system";

describe("metallb evacuate and metallb restore", () => {
  let cluster: MetallbCluster;
  let directory: string;
  let kubeconfig: string;
  afterEach(async () => {
    rmSync(directory, { recursive: true });
    await cluster?.close();
  });

  const run = async (verb: typeof runEvacuate, ...words: string[]) => {
    let [out, err] = ["", ""];
    const status = await verb(
      words,
      { KUBECONFIG: kubeconfig, PATH: [directory, process.env["PATH"]].join(delimiter) },
      {
        out: (text) => void (out += text),
        err: (text) => void (err += text),
        hasColours: false,
      },
    );
    return { status, out, err };
  };
  const create = async (path: string, body: object): Promise<void> => {
    const { status, body: answer } = await cluster.request("POST", path, body);
    assert.ok(status < 300, answer.message);
  };
  const nodeOf = async (name: string) =>
    (await cluster.request("GET", `/api/v1/nodes/${name}`)).body.metadata;

  /** A Service whose only endpoint is on n1. Its speakers do not run: this test looks at the command alone. */
  const serve = async (name: string, ip: string, externalTrafficPolicy: string): Promise<void> => {
    const services = "/api/v1/namespaces/default/services";
    const spec = { type: "LoadBalancer", externalTrafficPolicy, ports: [{ port: 80 }] };
    await create(services, { metadata: { name }, spec });
    const status = { loadBalancer: { ingress: [{ ip }] } };
    await cluster.request("PATCH", `${services}/${name}/status`, { status });
    await create("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
      metadata: { name, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.1.0.1"], nodeName: "n1", conditions: { ready: true } }],
      ports: [{ port: 80 }],
    });
  };

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), "metallb-evacuate-"));
    kubeconfig = join(directory, "config");
    cluster = await startMetallbCluster();
    const config = {
      apiVersion: "v1",
      kind: "Config",
      "current-context": "it",
      contexts: [{ name: "it", context: { cluster: "it", user: "it" } }],
      clusters: [{ name: "it", cluster: { server: cluster.url } }],
      users: [{ name: "it", user: { token: cluster.tokens.admin } }],
    };
    writeFileSync(kubeconfig, JSON.stringify(config));
    for (const name of ["n1", "n2"]) await create("/api/v1/nodes", { metadata: { name } });
    const apiVersion = "metallb.io/v1beta1";
    await create(`${metallb}/ipaddresspools`, {
      apiVersion,
      kind: "IPAddressPool",
      metadata: { name: "lan" },
      spec: { addresses: ["192.0.2.0/28"] },
    });
    await create(`${metallb}/l2advertisements`, {
      apiVersion,
      kind: "L2Advertisement",
      metadata: { name: "lan" },
      spec: {},
    });
    await serve("web", "192.0.2.1", "Cluster");
  });

  it("says what is wrong with the command line, or with the node's name", async () => {
    assert.match((await run(runEvacuate)).err, /name one node/);
    assert.match((await run(runEvacuate, "n1", "--timeout", "soon")).err, /no number of seconds/);
    const unknown = await run(runEvacuate, "n3");
    assert.deepEqual(unknown, {
      status: 2,
      out: "",
      err: 'metallb evacuate: there is no node "n3" (nodes: n1, n2)\n',
    });
    assert.match((await run(runRestore, "n3")).err, /there is no node "n3" \(nodes: n1, n2\)/);
  });

  it("shows where addresses go, and excludes the node until it is restored", async () => {
    const owner = (await run(runEvacuate, "n1", "--dry-run")).out.includes("web") ? "n1" : "n2";
    const other = owner === "n1" ? "n2" : "n1";
    const preview = await run(runEvacuate, owner, "--dry-run");
    assert.match(preview.out, new RegExp(`default/web +192\\.0\\.2\\.1 +layer2 +${other}\n`));
    assert.equal((await nodeOf(owner)).labels?.[label], undefined);
    // No speaker runs here, so nobody announces it in the end.
    const waited = await run(runEvacuate, owner, "--timeout", "1");
    assert.equal(waited.status, 1);
    assert.match(waited.err, /do not switch n\d off yet.*\n {2}no node announces default\/web yet/);
    const { labels, annotations } = await nodeOf(owner);
    assert.deepEqual([labels[label], typeof annotations["metallb-ts/evacuated"]], ["", "string"]);
    assert.deepEqual(await run(runRestore, owner), {
      status: 0,
      out: `${owner} may announce addresses.\n`,
      err: "",
    });
    const restored = await nodeOf(owner);
    assert.equal(restored.labels?.[label], undefined);
    assert.equal(restored.annotations?.["metallb-ts/evacuated"], undefined);
  });

  it("waits until another speaker has seen the new owner", async () => {
    const [owner, node] = (await run(runEvacuate, "n1", "--dry-run")).out.includes("web")
      ? (["n1", "n2"] as const)
      : (["n2", "n1"] as const);
    const path = `${metallb}/servicel2statuses`;
    const labels = { "metallb.io/service-name": "web", "metallb.io/service-namespace": "default" };
    await create(path, {
      apiVersion: "metallb.io/v1beta1",
      kind: "ServiceL2Status",
      metadata: { name: "web", labels },
    });
    const evacuateWith = async (...types: string[]) => {
      const conditions = types.map((type) => ({
        type,
        status: "True",
        reason: type,
        message: "",
        lastTransitionTime: "2026-01-01T00:00:00Z",
      }));
      await cluster.request("PATCH", `${path}/web/status`, { status: { node, conditions } });
      return run(runEvacuate, owner, "--timeout", "1");
    };
    assert.match((await evacuateWith("Announced")).err, /no speaker has seen the new owner/);
    await run(runRestore, owner);
    assert.match((await evacuateWith("Announced", "Seen")).out, /may be switched off/);
  });

  it("changes nothing if an address would be announced by no node, unless that is accepted", async () => {
    await serve("local", "192.0.2.2", "Local");
    const refused = await run(runEvacuate, "n1");
    assert.equal(refused.status, 1);
    assert.match(refused.out, /default\/local .* nobody \(n2: externalTrafficPolicy is Local/);
    assert.match(refused.err, /1 address\. Nothing was changed\.\nfix: .*kubectl drain n1/);
    assert.equal((await nodeOf("n1")).labels?.[label], undefined);
    await run(runEvacuate, "n1", "--force", "--timeout", "1");
    assert.equal((await nodeOf("n1")).labels[label], "");
  });

  it("EVAC-7: ends an evacuation that was interrupted before it excluded the node", async () => {
    const annotations = { "metallb-ts/evacuating": "2026-01-01T00:00:00Z" };
    await cluster.request("PATCH", "/api/v1/nodes/n1", { metadata: { annotations } });
    assert.equal((await run(runRestore, "n1")).status, 0);
    assert.deepEqual((await nodeOf("n1")).annotations ?? {}, {});
  });

  it("leaves a node alone that somebody else has excluded", async () => {
    await cluster.request("PATCH", "/api/v1/nodes/n2", { metadata: { labels: { [label]: "" } } });
    const { status, err } = await run(runRestore, "n2");
    assert.equal(status, 1);
    assert.match(err, /not excluded by metallb evacuate\nfix: .* kubectl label node n2 /);
    assert.equal((await nodeOf("n2")).labels[label], "");
  });

  it("EVAC-4: leaves a node the label that it had before its evacuation", async () => {
    await cluster.request("PATCH", "/api/v1/nodes/n2", { metadata: { labels: { [label]: "" } } });
    assert.equal((await run(runEvacuate, "n2")).status, 0);
    assert.match((await run(runRestore, "n2")).out, /it keeps the label/);
    const { labels, annotations = {} } = await nodeOf("n2");
    assert.deepEqual([labels[label], annotations], ["", {}]);
  });

  describe("where the label alone has no effect", () => {
    /** There is no kubelet for `kubectl exec`, so a script prints what the pod would. */
    const show = (self: string, page: string, fields: object): void =>
      writeFileSync(join(directory, `${self}.${page}`), JSON.stringify([{ self, ...fields }]));
    const showRing = (isOurs: boolean): void =>
      show("n1", "members", {
        members: [
          { name: "n1", state: "alive", isOurs: true },
          { name: "n2", state: "alive", isOurs },
        ],
      });

    beforeEach(async () => {
      await serve("local", "192.0.2.2", "Local");
      const containers = [{ name: "speaker", image: "x", args: ["--ignore-exclude-lb"] }];
      const path = "/apis/apps/v1/namespaces/metallb-system/daemonsets/speaker";
      await cluster.request("PATCH", path, { spec: { template: { spec: { containers } } } });
      const pods = "/api/v1/namespaces/metallb-system/pods";
      for (const name of ["n1", "n2"]) {
        const metadata = { name, labels: { component: "speaker" } };
        await create(pods, { metadata, spec: { nodeName: name, containers } });
        await cluster.request("PATCH", `${pods}/${name}/status`, { status: { phase: "Running" } });
      }
      writeFileSync(join(directory, "kubectl"), `#!/bin/sh\ncat "${directory}/$4.$9"\n`, {
        mode: 0o755,
      });
    });

    it("EVAC-3: changes nothing unless the speakers that must follow can do so", async () => {
      const refusal = async (): Promise<string> => {
        const { status, err } = await run(runEvacuate, "n1", "--force");
        assert.deepEqual([status, (await nodeOf("n1")).labels?.[label]], [2, undefined]);
        return err;
      };
      assert.match(await refusal(), /none answers/);
      show("n1", "status", { services: ["default/local"] });
      showRing(false);
      assert.match(await refusal(), /on n2 is MetalLB's own.*: remove --ignore-exclude-lb/);
      showRing(true);
      assert.match(await refusal(), /on n2 does not say what it announces.* this version/);
    });

    it("asks the speakers whether the node still announces", async () => {
      showRing(true);
      show("n1", "status", { services: ["default/local"] });
      show("n2", "status", { services: ["default/web"] });
      const { err } = await run(runEvacuate, "n1", "--force", "--timeout=1");
      assert.match(err, /n1 still announces default\/local/);
      show("n1", "status", { services: [] });
      assert.match((await run(runEvacuate, "n1")).out, /may be switched off/);
    });

    it("EVAC-5: counts for BGP only nodes that live, and whose router gets the route", async () => {
      showRing(true);
      show("n1", "status", { services: [] });
      const metadata = { name: "tor" };
      await create(`${metallb.replace("v1beta1", "v1beta2")}/bgppeers`, {
        apiVersion: "metallb.io/v1beta2",
        kind: "BGPPeer",
        metadata,
        spec: { myASN: 1, peerASN: 2, peerAddress: "198.51.100.1" },
      });
      await create(`${metallb}/bgpadvertisements`, {
        apiVersion: "metallb.io/v1beta1",
        kind: "BGPAdvertisement",
        metadata,
        spec: {},
      });
      const afterwards = async (tor?: object) => {
        show("n2", "status", { services: [], sessions: { tor } });
        return /default\/web .* bgp +(.*)/.exec(
          (await run(runEvacuate, "n1", "--dry-run")).out,
        )?.[1];
      };
      const up = { state: "established", sent: ["192.0.2.1/32"], taken: [] };
      assert.equal(await afterwards(up), "n2");
      assert.equal(await afterwards(), "n2 (not confirmed: check the router)");
      assert.equal(
        await afterwards({ ...up, state: "idle", lastError: "refused" }),
        "nobody (n2: refused)",
      );
      assert.equal(await afterwards({ ...up, sent: [] }), "nobody (n2: no router gets its route)");
      show("n1", "members", { members: [{ name: "n1", state: "alive", isOurs: true }] });
      assert.equal(await afterwards(), "nobody (no other node announces it to a BGP peer)");
    });
  });
});

describe("the progress of an evacuation by the pages of speakers", () => {
  it("counts only a check of the node that announces now", () => {
    const problem = (...checks: OwnerCheck[]) =>
      announcementsIn([
        { self: "old", services: [], checks },
        { self: "new", services: ["a/b"], checks: [] },
      ]).problemOf("a/b");
    assert.match(problem() ?? "", /no speaker has seen/);
    assert.match(problem({ service: "a/b", owner: "old" }) ?? "", /no speaker has seen/);
    assert.equal(problem({ service: "a/b", owner: "new", problem: "silent" }), "a/b: silent");
    assert.equal(problem({ service: "a/b", owner: "new" }), undefined);
  });
});
