/** Both live views on the embedded API server, behind a proxy that records and refuses requests. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, beforeEach, describe, it } from "node:test";
import { eventually } from "../../../test/support/eventually.ts";
import {
  type ApiGate,
  type MetallbCluster,
  openApiGate,
  spawnMetallb,
  startMetallbCluster,
} from "../../../test/support/index.ts";
import { runTop } from "../top/top.ts";
import { runUi } from "../ui/ui.ts";
import { withLiveView, type LiveView } from "./live-view.ts";
import { watchedKinds } from "./watched-kinds.ts";
import { resourceOf } from "../../model/kube/index.ts";
import { historyName } from "../../model/history/index.ts";
import { runDoctor } from "../doctor/doctor.ts";
import { runExplain } from "../explain/explain.ts";
import { runPlan } from "../plan/plan.ts";

const own = "/apis/metallb.io/v1beta1/namespaces/metallb-system";
const services = "/api/v1/namespaces/default/services";
const patience = { withinMs: 100_000 };
const password = "hunter2-of-the-router";
const hostile = "</script><img src=x>\u001b[2J";

describe("the live views", { timeout: 240_000 }, () => {
  const dir = mkdtempSync(join(tmpdir(), "live-"));
  const kubeconfig = join(dir, "kubeconfig");
  const place = { kubeconfig, context: undefined, namespace: "metallb-system" };
  const env = { PATH: process.env["PATH"], NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] };
  let cluster: MetallbCluster;
  let gate: ApiGate;
  let methods = new Set<string | undefined>();
  let urls: string[] = [];
  let refusal: { readonly paths: RegExp; readonly status: number } | undefined;

  async function create(path: string, body: object): Promise<void> {
    const answer = await cluster.request("POST", path, body);
    assert.equal(answer.status, 201, answer.body.message);
  }
  const addService = (name: string, annotations = {}) =>
    create(services, {
      metadata: { name, annotations },
      spec: { type: "LoadBalancer", ports: [{ port: 80 }] },
    });

  /** The paths of the lists so far that are of a whole kind, once for each request. */
  const wholeLists = (): string[] =>
    urls.filter((url) => !/watch=|Selector=/.test(url)).map((url) => url.replace(/\?.*/, ""));
  const timesListed = (plural: string): number =>
    wholeLists().filter((path) => path.endsWith(`/${plural}`)).length;

  /** Resolves with the findings of a run of the doctor that begins now. */
  async function examined(view: LiveView) {
    await eventually(
      () => view.overview,
      ({ doctor }) => doctor.atMs !== undefined && !doctor.isRunning,
      patience,
    );
    const { atMs } = view.overview.doctor;
    view.examine();
    const { doctor } = await eventually(
      () => view.overview,
      (now) => now.doctor.atMs !== atMs,
      patience,
    );
    return doctor.findings;
  }

  async function run(program: typeof runTop, ...words: string[]) {
    const printed = { out: "", err: "" };
    const output = {
      out: (text: string) => (printed.out += text),
      err: (text: string) => (printed.err += text),
      hasColours: false,
    };
    return {
      status: await program([`--kubeconfig=${kubeconfig}`, ...words], env, output),
      ...printed,
    };
  }

  before(async () => {
    cluster = await startMetallbCluster();
    gate = await openApiGate(cluster.url, ({ method, url = "" }) => {
      methods.add(method);
      urls.push(url);
      return refusal?.paths.test(url) ? { status: refusal.status } : undefined;
    });
    const config = {
      "current-context": "c",
      contexts: [{ name: "c", context: { cluster: "c", user: "u" } }],
      clusters: [{ name: "c", cluster: { server: gate.url } }],
      users: [{ name: "u", user: { token: cluster.tokens.admin } }],
    };
    writeFileSync(kubeconfig, JSON.stringify(config));
    const pool = {
      apiVersion: "metallb.io/v1beta1",
      kind: "IPAddressPool",
      metadata: { name: "lan" },
    };
    await create(`${own}/ipaddresspools`, { ...pool, spec: { addresses: ["192.0.2.8/30"] } });
    const spec = { myASN: 1, peerASN: 2, peerAddress: "192.0.2.1", password };
    const annotations = {
      "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify({ spec }),
    };
    const peer = {
      apiVersion: "metallb.io/v1beta2",
      kind: "BGPPeer",
      metadata: { name: "edge", annotations },
      spec,
    };
    await create(`${own.replace("v1beta1", "v1beta2")}/bgppeers`, peer);
    await addService("web", { "metallb.io/address-pool": hostile });
  });
  beforeEach(() => {
    [methods, urls, refusal] = [new Set(), [], undefined];
  });
  after(async () => {
    gate.close();
    await cluster.close();
    rmSync(dir, { recursive: true });
  });

  it("VIEW-5, VIEW-6: top prints one plain snapshot to a pipe, names missing permissions, and only reads", async () => {
    refusal = { paths: /\/events/, status: 403 };
    const { status, out } = await run(runTop);
    assert.equal(status, 0);
    assert.match(
      out,
      /^You lack permission to list and watch events in the whole cluster, so moves/m,
    );
    assert.match(out, /^default\/web +- +- +- +pending\n {2}default\/web: .*<img src=x>\\x1b\[2J/m);
    assert.match(out, /^lan +░{10} +0\/4 +not advertised +192\.0\.2\.8-192\.0\.2\.11$/m);
    assert.match(out, /^DOC-21 +default\/web .*\n {2}found: .*\n {2}fix: /m);
    assert.doesNotMatch(out.replaceAll("\n", ""), /\p{Cc}/u);
    assert.deepEqual([...methods], ["GET"]);
  });

  it("VIEW-1, VIEW-4: follows changes, keeps the last state while the API server is away, and catches up", () =>
    withLiveView(place, env, async (view) => {
      const names = () => view.overview.services.map(({ name }) => name).join();
      await addService("more");
      await eventually(names, (found) => found === "default/more,default/web");
      refusal = { paths: /./, status: 503 };
      gate.cut();
      await eventually(() => assert.equal(view.overview.verdict.text, "The API server is away"));
      assert.match(view.overview.notices[0]?.text ?? "", /^This is the last known state: .*503/);
      await cluster.request("DELETE", `${services}/more`);
      assert.equal(names(), "default/more,default/web");
      refusal = undefined;
      await eventually(() =>
        assert.deepEqual([view.overview.connection, names()], ["live", "default/web"]),
      );
    }));

  it("VIEW-5: the doctor and explain list no kind again that the view watches", () =>
    withLiveView(place, env, async (view) => {
      await examined(view);
      assert.match((await view.explain(["default/web"]))["default/web"] ?? "", /has no address/);
      const plurals = watchedKinds.flatMap(({ kind }) =>
        kind === "Event" ? [] : resourceOf(kind).plural,
      );
      assert.equal(plurals.length, 14);
      assert.deepEqual(
        plurals.filter((plural) => timesListed(plural) !== 1),
        [],
      );
      assert.deepEqual(
        urls.filter((url) => url.includes(historyName)),
        [],
      );
    }));

  it("VIEW-5: the doctor gets whole objects as they are now, and in the order of a list", (t) =>
    withLiveView(place, env, async (view) => {
      const added = ["zebra", "gone", "aardvark"];
      t.after(() =>
        Promise.all(added.map((name) => cluster.request("DELETE", `${services}/${name}`))),
      );
      await eventually(() => assert.equal(view.overview.connection, "live"));
      for (const name of added) await addService(name, { "metallb.io/address-pool": `no-${name}` });
      await cluster.request("DELETE", `${services}/gone`);
      const names = () => view.overview.services.map(({ name }) => name).join();
      await eventually(names, (found) => found === "default/aardvark,default/web,default/zebra");
      const pending = (await examined(view)).filter(({ code }) => code === "DOC-21");
      assert.deepEqual(
        pending.map(({ object }) => object),
        ["aardvark", "web", "zebra"].map((name) => `Service default/${name}`),
      );
      assert.match(pending[0]?.evidence ?? "", /no-aardvark/);
    }));

  for (const status of [403, 500]) {
    it(`VIEW-5: the doctor lists a kind whose watch fails with ${status}, and does not use its last state`, (t) => {
      refusal = { paths: /\/ipaddresspools\?.*watch=/, status };
      return withLiveView(place, env, async (view) => {
        await eventually(() =>
          assert.match(view.overview.notices[0]?.text ?? "", /ipaddresspools/),
        );
        t.after(() => cluster.request("DELETE", `${own}/ipaddresspools/late`));
        await create(`${own}/ipaddresspools`, {
          apiVersion: "metallb.io/v1beta1",
          kind: "IPAddressPool",
          metadata: { name: "late", annotations: { "metallb-ts/misspelt": "true" } },
          spec: { addresses: ["192.0.2.16/30"] },
        });
        const objects = (await examined(view)).map(({ object }) => object);
        assert.ok(objects.includes("IPAddressPool metallb-system/late"), objects.join());
      });
    });
  }

  it("VIEW-5: doctor, explain and plan repeat no request", async () => {
    for (const [verb, ...words] of [
      [runDoctor, "-n", "metallb-system"],
      [runExplain, "svc/web", "--metallb-namespace", "metallb-system"],
      [runPlan, "-n", "metallb-system", "-f", "cluster", "--against", "cluster"],
    ] as const) {
      urls = [];
      await run(verb, ...words);
      assert.equal(timesListed("services"), 1);
      assert.deepEqual(
        urls.filter((url, at) => urls.indexOf(url) !== at),
        [],
      );
    }
  });

  it("VIEW-4: one kind that fails costs only what it would show", () => {
    refusal = { paths: /bgppeers/, status: 500 };
    return withLiveView(place, env, async (view) => {
      const { notices, services: rows } = await eventually(
        () => view.overview,
        ({ connection }) => connection === "live",
      );
      assert.match(
        notices[0]?.text ?? "",
        /^The bgppeers cannot be watched, so the configuration is not known: .*500/,
      );
      assert.equal(rows.length, 1);
    });
  });

  it("VIEW-4: a snapshot of a cluster that is away is an error", async () => {
    refusal = { paths: /./, status: 503 };
    const { status, out, err } = await run(runTop, "-n", "metallb-system");
    assert.deepEqual([status, out], [2, ""]);
    assert.match(err, /^metallb top: GET .*503/);
  });

  it("VIEW-7: ui --out writes one file with explanations, without secrets and without markup of users", async () => {
    const path = join(dir, "snapshot.html");
    assert.equal((await run(runUi, "--out", path)).status, 0);
    const file = readFileSync(path, "utf8");
    const { explanations } = JSON.parse(/id="snapshot">(.*?)<\/script>/.exec(file)?.[1] ?? "");
    assert.match(
      explanations["default/web"],
      /^default\/web has no address[^]*<\/script><img src=x>/,
    );
    for (const text of [password, btoa(password), cluster.tokens.admin, "<img"])
      assert.ok(!file.includes(text), text);
    assert.match(
      file,
      /content="default-src 'none'; script-src 'sha256-[^']+'; img-src data:; base-uri 'none'; form-action 'none'"/,
    );
    assert.deepEqual([...methods], ["GET"]);
  });

  it("VIEW-8: ui answers only with the secret of its URL and under its own name", async (t) => {
    const ui = spawnMetallb(["ui", `--kubeconfig=${kubeconfig}`]);
    t.after(() => ui.stop("SIGKILL"));
    const url = new URL(await ui.line((line) => line.startsWith("http://127.0.0.1:")));
    const statusOf = async (path: string, host = url.host) => {
      const request = get({
        host: url.hostname,
        port: url.port,
        path,
        headers: { host },
        agent: false,
      });
      const [response] = (await once(request, "response")) as [IncomingMessage];
      response.destroy();
      return response.statusCode;
    };
    const secret = url.pathname;
    const paths = [
      secret,
      `${secret}updates`,
      secret.slice(0, -1),
      `${secret}other`,
      "/",
      "/updates",
      `/x${secret.slice(1)}`,
    ];
    assert.deepEqual(
      await Promise.all(paths.map((path) => statusOf(path))),
      [200, 200, 308, 404, 403, 403, 403],
    );
    const hosts = ["localhost:8080", "example.org", `127.0.0.1.example.org:${url.port}`];
    assert.deepEqual(
      await Promise.all(hosts.map((host) => statusOf(secret, host))),
      [200, 403, 403],
    );
    const second = await run(runUi, "--port", url.port);
    assert.deepEqual(
      [second.status, second.err],
      [
        2,
        `metallb ui: cannot listen on port ${url.port} (another program has it); give another --port, or none\n`,
      ],
    );
  });
});
