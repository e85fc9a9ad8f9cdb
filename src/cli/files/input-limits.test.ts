/** Each input of the command line at its limit. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { after, describe, it, type TestContext } from "node:test";
import { KubeClient } from "../../platform/kube/index.ts";
import { collectBounded, readBounded } from "../../platform/process/index.ts";
import { listPages } from "../cluster/read-cluster.ts";
import { privateAuthorities } from "../images/registry-http.ts";
import { runLint } from "../lint.ts";
import { runMigrate } from "../migrate/migrate.ts";
import { runPlan } from "../plan/plan.ts";

const directory = mkdtempSync(join(tmpdir(), "metallb-limits-"));
after(() => rmSync(directory, { recursive: true }));

function file(name: string, text: string, size = text.length): string {
  const path = join(directory, name);
  mkdirSync(join(path, ".."), { recursive: true });
  writeFileSync(path, text);
  truncateSync(path, size);
  return path;
}

async function said(verb: typeof runLint, ...argv: string[]): Promise<string> {
  let text = "";
  const write = (more: string): void => void (text += more);
  const status = await verb(argv, {}, { out: write, err: write, hasColours: false });
  return `${status} ${text.replaceAll(`${directory}/`, "")}`;
}

const limit = { bytes: 100_000, of: "a test", fix: "shorten it" };

describe("the limits of input", { timeout: 60_000 }, () => {
  it("REPO-14: a file, a device or a stream is read up to its limit, and no further", async () => {
    assert.equal(readBounded(file("full", "a", 100_000), limit).length, 100_000);
    const over = /has 100001 bytes, and the limit for a test is 97\.7 KiB: shorten it$/;
    assert.throws(() => readBounded(file("over", "a", 100_001), limit), over);
    assert.throws(() => readBounded("/dev/zero", limit), /\/dev\/zero has more than 97\.7 KiB/);
    const endless = new Readable({ read: () => endless.push(Buffer.alloc(30_000)) });
    await assert.rejects(collectBounded(endless, "it", limit), /it has more than 97\.7 KiB/);
    assert.ok(endless.destroyed);
  });

  it("REPO-14: a file is refused if it is named, found, or listed by a kustomization", async () => {
    const large = file("dump/all.json", "", 2 ** 30);
    const listing = file("app/kustomization.yaml", "resources: [../dump/all.json]\n");
    for (const path of [large, join(directory, "dump"), listing])
      assert.match(
        await said(runLint, path),
        /^2 metallb lint: dump\/all\.json has 1 GiB, and the limit .*: split it/,
      );
  });

  it("REPO-14: a pipe in a directory is not read", async () => {
    file("piped/a.yaml", "a: 1\n");
    execFileSync("mkfifo", [join(directory, "piped/b.yaml")]);
    assert.match(await said(runLint, join(directory, "piped")), /^0 .* in 1 file\n$/s);
  });

  it("REPO-14: a kubeconfig, its files and the output of its plugin are refused", async () => {
    const withUser = (user: object): string =>
      JSON.stringify({
        "current-context": "a",
        contexts: [{ name: "a", context: { cluster: "a", user: "a" } }],
        clusters: [{ name: "a", cluster: { server: "https://127.0.0.1:1" } }],
        users: [{ name: "a", user }],
      });
    const exec = {
      apiVersion: "client.authentication.k8s.io/v1",
      command: "cat",
      args: ["/dev/zero"],
    };
    for (const [path, refusal] of [
      ["/dev/zero", /\/dev\/zero has more than 16 MiB, and the limit for a kubeconfig/],
      [file("dense", `[${"1,".repeat(100_001)}]`), /dense has more than 100000 lines and commas/],
      [file("deep", `x: ${"[".repeat(600)}`), /deep is not valid YAML: it is nested too deeply/],
      [file("signs", "[]".repeat(500_001)), /signs has more than \d+ words and signs/],
      [file("token", withUser({ tokenFile: "/dev/zero" })), /tokenFile .* has more than 4 MiB/],
      [file("exec", withUser({ exec })), /exec plugin "cat" .* has more than 1 MiB/],
    ] as const)
      assert.match(await said(runPlan, "-f", "cluster", "--kubeconfig", path), refusal);
    assert.throws(() => privateAuthorities("a", "/dev/zero", {}), /has more than 4 MiB/);
  });

  it("REPO-14: a list of the API server is refused by a page, and by all pages", async () => {
    let pages = 0;
    await using server = createServer((_, response) => {
      const items = [{ metadata: { name: "x".repeat(30_000) } }];
      response.end(JSON.stringify({ items, metadata: { continue: String((pages += 1)) } }));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const client = new KubeClient({ server: url, origin: "the test" });
    const list = () => listPages(client, { group: "", version: "v1", plural: "nodes" });
    try {
      client.listLimits = { page: limit, all: limit };
      await assert.rejects(list, /KubeApiError: the list http.*\/nodes has more than 97\.7 KiB/);
      client.listLimits = { page: { ...limit, bytes: 1024 }, all: limit };
      await assert.rejects(list, /has more than 1 KiB/);
      assert.equal(pages, 5);
    } finally {
      await client.close();
    }
  });

  it("REPO-14: a flag is refused with too many values", async () => {
    assert.match(
      await said(runPlan, "-f", "a,".repeat(10_000)),
      /^2 .*--file has 10001 values, and the limit is 10000/,
    );
  });
});

describe("files that are not read", () => {
  const object = (apiVersion: string, kind: string, rest: string): string =>
    `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {name: a}\n${rest}\n`;
  const pool = file(
    "pool.yaml",
    object("metallb.io/v1beta1", "IPAddressPool", "spec: {addresses: [10.0.0.0/24]}"),
  );
  const cilium = file(
    "cilium/pool.yaml",
    object("cilium.io/v2", "CiliumLoadBalancerIPPool", "spec: {blocks: [{cidr: 10.0.0.0/24}]}"),
  );
  const old = file(
    "old.yaml",
    object(
      "v1",
      "ConfigMap",
      `data: {config: "address-pools: [{name: a, protocol: layer2, addresses: [10.0.0.0/24]}]"}`,
    ),
  );
  const comparisons = (path: string) => [
    () => said(runPlan, "-f", pool, "--against", path),
    () => said(runMigrate, cilium, "--against", path),
    () => said(runMigrate, old, "--against", path),
  ];
  const padding = `# ${"x".repeat(600_000)}`;

  /** The limit for a document is then 524 KiB. */
  function withLittleMemory(context: TestContext): void {
    context.mock.property(process, "execArgv", ["--max-old-space-size=256"]);
  }

  it("REPO-14: an object past the limit ends each verb, named or found", async (context) => {
    withLittleMemory(context);
    const node = file("nodes/a.yaml", object("v1", "Node", padding));
    for (const path of [node, join(node, "..")]) {
      const others = [
        () => said(runLint, path),
        () => said(runPlan, "-f", path),
        () => said(runMigrate, cilium, path),
      ];
      for (const run of [...comparisons(path), ...others])
        assert.match(
          await run(),
          /^2 .*nodes\/a\.yaml.* has 586 KiB, and the limit is .*split it/s,
        );
    }
  });

  it("REPO-14: so do values of a chart, but not its template", async (context) => {
    withLittleMemory(context);
    file(
      "chart/templates/a.yaml",
      `{{ if .Values.a }}\n${object("v1", "Service", padding)}{{ end }}`,
    );
    const chart = join(file("chart/Chart.yaml", "name: a\ndependencies: [{name: b}]\n"), "..");
    assert.match(await said(runPlan, "-f", pool, "--against", chart), /^0 /);
    file("chart/values.yaml", `b: {service: {type: LoadBalancer}}\n${padding}`);
    assert.match(await said(runPlan, "-f", chart), /^2 .*values\.yaml:1: not read/);
  });

  it("REPO-14: a kubeconfig has a lower limit with little memory", async (context) => {
    withLittleMemory(context);
    const text = await said(runPlan, "-f", "cluster", "--kubeconfig", "/dev/zero");
    assert.match(text, /^2 .*the limit for a kubeconfig is 4 MiB.*--max-old-space-size/);
  });

  it("REPO-15: a broken file of --against is refused if named, and noted if found", async () => {
    const broken = file("broken/a.yaml", object("v1", "Service", "spec: ["));
    for (const run of comparisons(broken))
      assert.match(await run(), /^2 metallb \w+: broken\/a\.yaml:\d+: not valid YAML/);
    for (const run of comparisons(join(broken, ".."))) {
      const text = await run();
      assert.match(text, /^0 .*note: left out.*broken\/a\.yaml:\d+: not valid YAML/s);
      assert.doesNotMatch(text, /Nothing changes/);
    }
    assert.match(
      await said(runPlan, "-f", broken, "--against", pool),
      /^1 .*not all files could be read/s,
    );
  });

  it("REPO-13: migrate reads a file once that is also in --against", async () => {
    const both = join(file("cilium/other.yaml", object("a.example/v1", "Other", padding)), "..");
    assert.match(
      await said(runMigrate, both, "--against", both),
      /objects in: cilium\/other\.yaml\n/,
    );
  });
});
