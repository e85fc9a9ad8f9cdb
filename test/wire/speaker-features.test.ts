/** Whole speakers in a network of this process alone: what a new feature takes, and what is loaded of those that are off. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { type RunningApiServer, startApiServer } from "../../sandbox/apiserver/index.ts";
import { programs } from "../../sandbox/lab/own-files.ts";
import { KubeClient } from "../../src/platform/kube/index.ts";
import { bundle } from "../../tools/bundle.ts";
import { bundleDaemons } from "../../tools/bundle-daemons.ts";
import { sourcesOf } from "../../tools/bundled-sources.ts";
import { bundleFiles } from "../../tools/release/bundle-files.ts";
import { eventually } from "../support/eventually.ts";
import { LineProgram } from "../support/line-program.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../support/index.ts";

const root = join(import.meta.dirname, "../..");
const namespace = "metallb-system";
const gossip = { METALLB_ML_BIND_ADDR: "127.0.0.1", METALLB_ML_LABELS: "component=speaker" };

const nodeCounter = `
import { gauge } from "../../platform/metrics/index.ts";
import { textFlag } from "../../platform/process/index.ts";
import { defineFeature } from "../core/feature.ts";

export function nodeCounter() {
  return defineFeature({
    flags: { "count-prefix": textFlag("count the nodes whose names begin so") },
    metrics: { nodes: gauge("metallb_speaker_counted_nodes", "Nodes with the prefix") },
    checkFlags: (flags) => (flags["count-prefix"] === "" ? "--count-prefix is empty" : undefined),
    open({ flags, cluster, logger, addMetrics }) {
      const { nodes } = addMetrics();
      const names = () => [...cluster.nodes.keys()].filter((name) => name.startsWith(flags["count-prefix"]));
      return {
        on: (change) => change.kind === "node" && nodes.set(names().length),
        endpoints: { "/counted": names },
        close: () => logger.info({ msg: "counted enough" }),
      };
    },
  });
}`;

/** By the code that a speaker can do without: the files that every speaker loads of it, to know its flags and metrics. */
const optional = {
  "bgp/native": [],
  "bgp/bfd": [],
  "bgp/frr": [],
  "bgp/frr-k8s": [],
  "node-failover": ["index", "metrics"],
  forwarding: ["index", "flags", "metrics"],
  gateways: ["index", "metrics"],
  "port-checks": ["index", "metrics"],
  "wire-checks": ["index", "metrics"],
  probes: ["index", "metrics"],
  ping: ["index", "metrics"],
  dhcp: ["index"],
  "api-servers": ["index"],
  ring: [
    "index",
    "metrics",
    "flags",
    "gossip-secrets",
    "gossip-settings",
    "known-secrets",
    "memberlist-secret",
    "timings-file",
  ],
} as const;

describe("features of the speaker", { skip: whyNoNamespaces(), timeout: 300_000 }, () => {
  const directory = mkdtempSync(join(tmpdir(), "features-"));
  const kubeconfig = join(directory, "kubeconfig");
  const mains = {
    sources: join(root, "src/cli/main.ts"),
    "the files of an image": join(directory, "image/metallb.mjs"),
  };
  let api: RunningApiServer;

  before(async () => {
    enterPrivateNetwork();
    api = await startApiServer({ dataFile: ":memory:", host: "127.0.0.1", port: 0 });
    writeFileSync(kubeconfig, api.kubeconfig);
    const client = KubeClient.fromEnvironment({ kubeconfig, env: {} });
    const create = (kind: string, name: string, more = {}) => {
      const ref = {
        group: "",
        version: "v1",
        plural: `${kind.toLowerCase()}s`,
        ...(kind === "Pod" && { namespace }),
      };
      return client.create(ref, { apiVersion: "v1", kind, metadata: { name }, ...more });
    };
    await create("Namespace", namespace);
    await create("Pod", "speaker", {
      spec: { containers: [{ name: "speaker", image: "speaker" }] },
    });
    for (const name of ["n1", "n2", "other"]) await create("Node", name);
    await client.close();
    symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
    await bundle(programs, join(directory, "dist"));
    await bundleDaemons(join(directory, "dist"));
    for (const name of bundleFiles(join(directory, "dist")).names) {
      cpSync(join(directory, "dist", name), join(directory, "image", name));
    }
  });

  after(async () => {
    await api.close();
    rmSync(directory, { recursive: true });
  });

  function spawnSpeaker(context: TestContext, main: string, argv: string[], env = {}): LineProgram {
    const place = [
      `--kubeconfig=${kubeconfig}`,
      `--namespace=${namespace}`,
      "--node-name=n1",
      "--pod-name=speaker",
    ];
    const node = [process.execPath, `--import=${join(root, "test/support/load-log.ts")}`];
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    const speaker = new LineProgram([...node, main, "speaker", ...place, ...argv], {
      PATH,
      NODE_COMPILE_CACHE,
      ...env,
    });
    context.after(() => speaker.stop("SIGKILL"));
    return speaker;
  }

  it("takes a feature with a flag, a metric and an HTTP endpoint in one new directory and one line", async (context) => {
    const copy = join(directory, "copy");
    for (const name of ["src", "package.json"])
      cpSync(join(root, name), join(copy, name), { recursive: true });
    mkdirSync(join(copy, "src/speaker/node-counter"));
    writeFileSync(join(copy, "src/speaker/node-counter/index.ts"), nodeCounter);
    const list = join(copy, "src/speaker/main.ts");
    const line = `  (await import("./node-counter/index.ts")).nodeCounter(),\n`;
    writeFileSync(list, readFileSync(list, "utf8").replace("] as const;", `${line}$&`));
    const main = join(copy, "src/cli/main.ts");

    const usage = execFileSync(process.execPath, [main, "speaker", "-h"], { encoding: "utf8" });
    assert.match(usage, /-count-prefix string\n\s+count the nodes/);
    const refused = spawnSpeaker(context, main, []);
    assert.equal(await refused.ended(), 1);
    await refused.log.expect({ error: "--count-prefix is empty" });

    const speaker = spawnSpeaker(context, main, [
      "--count-prefix=n",
      "--config=config",
      "--port=7472",
    ]);
    await speaker.log.expect({ msg: "serving" });
    const get = async (path: string) => (await fetch(`http://127.0.0.1:7472${path}`)).text();
    await eventually(async () =>
      assert.match(await get("/metrics"), /^metallb_speaker_counted_nodes 2$/m),
    );
    assert.deepEqual(JSON.parse(await get("/counted")), ["n1", "n2"]);
    assert.equal(await speaker.stop(), 0);
    await speaker.log.expect({ msg: "counted enough" });
  });

  const [checks, native] = [
    ["port-checks", "wire-checks"],
    ["bgp/bfd", "bgp/native"],
  ];
  const cases: readonly (readonly [name: string, argv: string[], env: object, loads: string[]])[] =
    [
      ["the defaults", [], gossip, [...native, ...checks, "probes", "ring"]],
      [
        "--wire-check=false and --keep-connections",
        ["--wire-check=false", "--keep-connections"],
        gossip,
        [...native, "forwarding", "probes", "ring"],
      ],
      [
        "--config and no gossip",
        ["--config=config", "--port-check=false", "--node-failover"],
        {},
        [...native, "wire-checks"],
      ],
      [
        "FRR and node failover",
        ["--node-failover"],
        { ...gossip, METALLB_BGP_TYPE: "frr", FRR_CONFIG_FILE: join(directory, "frr.conf") },
        ["bgp/frr", "node-failover", ...checks, "probes", "ring"],
      ],
      ["frr-k8s", [], { METALLB_BGP_TYPE: "frr-k8s" }, ["bgp/frr-k8s", ...checks, "probes"]],
    ];
  for (const [kind, main] of Object.entries(mains)) {
    for (const [name, argv, env, loads] of cases) {
      it(`loads of ${kind} only the features that are on, with ${name}`, async (context) => {
        const speaker = spawnSpeaker(context, main, argv, env);
        await speaker.log.expect({ msg: "serving" });
        assert.equal(await speaker.stop(), 0);
        const sources = speaker.log
          .all((record) => "loaded" in record)
          .map(({ loaded }) => loaded as string)
          .flatMap((path) =>
            path.startsWith(join(directory, "image")) ? sourcesOf(path) : relative(root, path),
          );
        const loaded = Object.entries<readonly string[]>(optional).filter(
          ([feature, declaration]) =>
            sources.some((path) => {
              const [, file] = path.split(new RegExp(`src/(?:speaker|announce)/${feature}/`));
              return file !== undefined && !declaration.includes(file.replace(/\.ts$/, ""));
            }),
        );
        assert.deepEqual(loaded.map(([feature]) => feature).sort(), loads.toSorted());
      });
    }
  }

  it("INS-7: stops in order at a signal that comes while a feature loads", async (context) => {
    const speaker = spawnSpeaker(context, mains.sources, [], {
      ...gossip,
      SIGNAL_AT: "/port-checker.ts",
    });
    assert.equal(await speaker.ended(), 0);
    await speaker.log.expect({ op: "shutdown", signal: "SIGTERM" });
  });
});
