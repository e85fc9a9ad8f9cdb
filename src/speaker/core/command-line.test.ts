import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Metrics } from "../../platform/metrics/index.ts";
import type { FlagSpecs } from "../../platform/process/index.ts";
import { speakerCommand, speakerFeatures } from "../main.ts";
import { durationOf } from "../ring/flags.ts";
import { coreFlags } from "./flags.ts";
import { speakerMetrics } from "./metrics.ts";

function values(argv: string[], env: Record<string, string> = {}) {
  const parsed = speakerCommand.parse(argv, env);
  assert.ok(parsed.ok);
  return parsed.values;
}

describe("speaker flags", () => {
  it("L2-235: the failover time and the restart grace are durations within limits", () => {
    const time = (text: string) =>
      durationOf(values([], { METALLB_FAILOVER_TIME: text }), "failover-time");
    assert.deepEqual([time("1.5s"), durationOf(values([]), "restart-grace")], [1500, 120_000]);
    assert.throws(() => time("3"), /--failover-time=3 .*is no duration: write 3s$/);
    assert.throws(() => time("100ms"), /METALLB_FAILOVER_TIME\): it must be from 0.25s to 1m0s$/);
  });

  it("INS-12 LC-40 L2-221: the port is 80 unless given, the ConfigMap is named config", () => {
    const { port, config } = values(["--config=config"]);
    assert.deepEqual([port, config], [80, "config"]);
    assert.equal(values([]).config, "config");
    assert.equal(values(["--port=7472", "-config", "other"]).port, 7472);
  });

  it("INS-14 LC-42: the environment of the v0.9.5 manifest is understood", () => {
    const env = {
      METALLB_NODE_NAME: "n1",
      METALLB_HOST: "10.0.0.1",
      METALLB_ML_BIND_ADDR: "10.0.0.1",
      METALLB_ML_BIND_PORT: "7946",
      METALLB_ML_LABELS: "app=metallb,component=speaker",
      METALLB_ML_NAMESPACE: "metallb-system",
      METALLB_ML_SECRET_KEY: "s3cret",
    };
    const flags = values(["--port=7472", "--config=config"], env);
    assert.equal(flags["node-name"], "n1");
    assert.equal(flags.host, "10.0.0.1");
    assert.equal(flags["ml-bindaddr"], "10.0.0.1");
    assert.equal(flags["ml-bindport"], "7946");
    assert.equal(flags["ml-labels"], "app=metallb,component=speaker");
    assert.equal(flags["ml-namespace"], "metallb-system");
    assert.equal(flags["ml-secret-key"], "s3cret");
    assert.equal(speakerCommand.check(flags, { METALLB_BGP_TYPE: "native" }), undefined);
  });

  it("wire checks are on unless a flag or variable switches them off", () => {
    assert.equal(values([])["wire-check"], true);
    assert.equal(values(["--wire-check=false"])["wire-check"], false);
    assert.equal(values([], { METALLB_WIRE_CHECK: "false" })["wire-check"], false);
  });

  it("INS-36 FL-1: without --config the metrics are on v0.16's port, unless another is given", () => {
    assert.equal(values([]).port, 9120);
    assert.equal(values(["--port=0"]).port, 0);
  });

  it("BGP-1: an unknown METALLB_BGP_TYPE stops the speaker, also an empty one", () => {
    const flags = values(["--node-name=n1"]);
    assert.match(
      speakerCommand.check(flags, { METALLB_BGP_TYPE: "bird" }) ?? "",
      /METALLB_BGP_TYPE="bird".*native, frr, frr-k8s/,
    );
    assert.match(
      speakerCommand.check(flags, { METALLB_BGP_TYPE: "" }) ?? "",
      /METALLB_BGP_TYPE=""/,
    );
    assert.equal(speakerCommand.check(flags, { METALLB_BGP_TYPE: "frr" }), undefined);
  });

  it("FL-2: passing secrets through needs frr-k8s and its namespace", () => {
    const argv = ["--node-name=n1", "--frrk8s-secret-passthrough"];
    assert.match(
      speakerCommand.check(values(argv), { METALLB_BGP_TYPE: "native" }) ?? "",
      /METALLB_BGP_TYPE=frr-k8s/,
    );
    assert.match(
      speakerCommand.check(values(argv), { METALLB_BGP_TYPE: "frr-k8s" }) ?? "",
      /--frrk8s-namespace/,
    );
    const whole = values([...argv, "--frrk8s-namespace=frr"]);
    assert.equal(speakerCommand.check(whole, { METALLB_BGP_TYPE: "frr-k8s" }), undefined);
  });

  it("FL-2: the responder is auto, kernel or packet, and the error names any other value", () => {
    assert.equal(values([])["layer2-responder"], "auto");
    const env = { METALLB_LAYER2_RESPONDER: "packet" };
    assert.equal(values([], env)["layer2-responder"], "packet");
    const found = (value: string) =>
      speakerCommand.check(values(["--node-name=n1", `--layer2-responder=${value}`]), {
        METALLB_BGP_TYPE: "native",
      });
    for (const value of ["auto", "kernel", "packet"]) assert.equal(found(value), undefined);
    assert.match(found("xdp") ?? "", /^--layer2-responder=xdp: .*one of auto, kernel, packet$/);
    assert.match(found("") ?? "", /^--layer2-responder=: /);
  });

  it("FL-1: a flag beats its environment variable", () => {
    assert.equal(values(["--node-name=a"], { METALLB_NODE_NAME: "b" })["node-name"], "a");
  });

  it("LC-41: --kubeconfig, --namespace and --config-ns are extensions", () => {
    const flags = values(["--kubeconfig=/k", "--namespace=a", "--config-ns=b"]);
    assert.deepEqual([flags.kubeconfig, flags.namespace, flags["config-ns"]], ["/k", "a", "b"]);
  });

  it("L2-220 LC-43: without a node name the speaker does not start, and the error says how to set it", () => {
    assert.match(
      speakerCommand.check(values([]), { METALLB_BGP_TYPE: "native" }) ?? "",
      /METALLB_NODE_NAME.*--node-name/,
    );
  });

  it("FL-2 FL-4: bad values of v0.16's flags are found", () => {
    const node = "--node-name=n1";
    assert.match(
      speakerCommand.check(values([node, "--bgp-debounce-timeout=0"]), {
        METALLB_BGP_TYPE: "native",
      }) ?? "",
      /positive/,
    );
    assert.match(
      speakerCommand.check(values([node, "--tls-min-version=TLS9"]), {
        METALLB_BGP_TYPE: "native",
      }) ?? "",
      /TLS9/,
    );
  });

  it("has each flag declared once, by the core or by one feature", () => {
    const names = [coreFlags, ...speakerFeatures.map(({ flags }) => flags ?? {})].flatMap(
      Object.keys,
    );
    assert.deepEqual(names, Object.keys(speakerCommand.flags));
  });

  it("LC-40: an unknown flag is refused with status 2", () => {
    const parsed = speakerCommand.parse(["--no-such-flag"], {});
    assert.ok(!parsed.ok);
    assert.equal(parsed.exitCode, 2);
  });
});

describe("what the core and the features declare", () => {
  it("gives each flag a line of help, and a variable of MetalLB's form if it has one", () => {
    for (const [name, flag] of Object.entries<FlagSpecs[string]>(speakerCommand.flags)) {
      assert.match(flag.usage ?? "", /\w/, name);
      if (flag.env !== undefined) assert.match(flag.env, /^[A-Z][A-Z\d_]+$/, name);
    }
  });

  it("gives each metric a name of its own, a line of help, and labels that Prometheus accepts", () => {
    const metrics = new Metrics();
    for (const table of [speakerMetrics, ...speakerFeatures.map((feature) => feature.metrics)]) {
      metrics.add(table ?? {});
    }
    const declared = metrics.describe();
    assert.equal(new Set(declared.map(({ name }) => name)).size, declared.length);
    for (const { name, help, labelNames = [] } of declared) {
      for (const word of [name, ...labelNames]) assert.match(word, /^[a-z][a-z\d_]*$/, name);
      assert.match(help, /\w/, name);
    }
  });

  it("shows the pages to other hosts only if a flag or a variable asks for it", () => {
    assert.equal(values([])["remote-pages"], false);
    assert.equal(values([], { METALLB_REMOTE_PAGES: "true" })["remote-pages"], true);
    assert.equal(values(["--remote-pages"])["remote-pages"], true);
  });
});
