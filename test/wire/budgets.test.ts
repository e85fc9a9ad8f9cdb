/**
 * What the built programs cost at their start, in figures that need no clock (INS-70). A change that passes a budget
 * should load its code or open its watch when the feature is first used. If it cannot, raise the budget and say why.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { parse } from "yaml";
import { type RunningApiServer, startApiServer } from "../../sandbox/apiserver/index.ts";
import { KubeClient } from "../../src/platform/kube/index.ts";
import { openApiGate } from "../support/api-gate.ts";
import { eventually } from "../support/eventually.ts";
import { LineProgram } from "../support/line-program.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../support/index.ts";

const root = join(import.meta.dirname, "../..");
const namespace = "metallb-system";

/** The code includes 200 KiB of the YAML parser, which the kubeconfig needs, and 9 KiB of ip-bigint. */
const budgets = {
  controller: { codeKiB: 850, watches: 9, requests: 26, heapMiB: 12 },
  speaker: { codeKiB: 1550, watches: 17, requests: 43, heapMiB: 17 },
};
/** Each of these costs milliseconds and memory, and no program needs it with the default settings. */
const heavyModules = /undici|webstreams|webcrypto|inspector\/promises/;

interface Report {
  readonly scripts: readonly { bytes: number; hasBytecode: boolean }[];
  readonly heapBytes: number;
  readonly builtins: readonly string[];
}

describe("budgets of a start", { skip: whyNoNamespaces(), timeout: 300_000 }, () => {
  const directory = mkdtempSync(join(tmpdir(), "budgets-"));
  let api: RunningApiServer;

  before(async () => {
    enterPrivateNetwork();
    api = await startApiServer({ dataFile: ":memory:", host: "127.0.0.1", port: 0 });
    writeFileSync(join(directory, "admin"), api.kubeconfig);
    const client = KubeClient.fromEnvironment({ kubeconfig: join(directory, "admin"), env: {} });
    const create = (group: string, version: string, plural: string, object: object) => {
      const isGlobal = ["namespaces", "nodes", "customresourcedefinitions"].includes(plural);
      return client.create({ group, version, plural, ...(!isGlobal && { namespace }) }, object);
    };
    for (const file of readdirSync(join(root, "manifests/crds"))) {
      const definition = parse(readFileSync(join(root, "manifests/crds", file), "utf8"));
      await create("apiextensions.k8s.io", "v1", "customresourcedefinitions", definition);
    }
    await create("", "v1", "namespaces", { metadata: { name: namespace } });
    await create("", "v1", "nodes", { metadata: { name: "n1" } });
    const containers = [{ name: "program", image: "program" }];
    await create("", "v1", "pods", { metadata: { name: "program" }, spec: { containers } });
    const own = { apiVersion: "metallb.io/v1beta1", metadata: { name: "lan" } };
    const pool = { ...own, kind: "IPAddressPool", spec: { addresses: ["192.0.2.0/24"] } };
    await create("metallb.io", "v1beta1", "ipaddresspools", pool);
    await create("metallb.io", "v1beta1", "l2advertisements", { ...own, kind: "L2Advertisement" });
    await client.close();
  });

  after(async () => {
    await api.close();
    rmSync(directory, { recursive: true });
  });

  for (const [name, budget] of Object.entries(budgets)) {
    it(`INS-70: the ${name} keeps to its own`, async (context) => {
      const requests: string[] = [];
      const gate = await openApiGate(api.url, ({ method, url }) => {
        requests.push(`${method} ${url}`);
        return undefined;
      });
      context.after(() => gate.close());
      writeFileSync(join(directory, name), api.kubeconfig.replace(api.url, gate.url));
      const node = [process.execPath, `--import=${join(import.meta.dirname, "start-report.mjs")}`];
      const flags = [
        `--kubeconfig=${join(directory, name)}`,
        `--namespace=${namespace}`,
        "--pod-name=program",
        name === "speaker" ? "--node-name=n1" : "--webhook-mode=disabled",
      ];
      const program = new LineProgram([...node, join(root, "dist/metallb.mjs"), name, ...flags], {
        METALLB_ML_BIND_ADDR: "127.0.0.1",
        METALLB_ML_LABELS: "component=speaker",
      });
      context.after(() => program.stop("SIGKILL"));
      const watches = () => requests.filter((request) => request.includes("watch=true"));
      await eventually(async () => {
        assert.ok((await fetch("http://127.0.0.1:17472/readyz")).ok);
        assert.ok(watches().length >= budget.watches, requests.join("\n"));
      });
      program.signal("SIGUSR2");
      const report = await program.line((line) => line.includes('"heapBytes"'));
      const { scripts, heapBytes, builtins } = JSON.parse(report) as Report;
      const sum = (some: Report["scripts"]) =>
        some.reduce((all, sample) => all + sample.bytes, 0) / 1024;
      const spent = {
        codeKiB: Math.round(sum(scripts)),
        watches: watches().length,
        requests: requests.length,
        heapMiB: Math.round(heapBytes / 2 ** 20),
      };
      context.diagnostic(JSON.stringify(spent));
      for (const [what, most] of Object.entries(budget)) {
        const found = spent[what as keyof typeof spent];
        assert.ok(found <= most, `${what}: ${found}, at most ${most}\n${requests.join("\n")}`);
      }
      assert.ok(
        sum(scripts.filter((script) => !script.hasBytecode)) < 1,
        "the code comes as bytecode",
      );
      assert.deepEqual(
        builtins.filter((builtin) => heavyModules.test(builtin)),
        [],
      );
    });
  }
});
