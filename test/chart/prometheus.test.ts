/**
 * A real Prometheus reads the metrics of controller and speakers on a LAN with problems: alerts fire, and each query of
 * the dashboard has a result.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe } from "node:test";
import { parse, stringify } from "yaml";
import { eventually } from "../support/eventually.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../support/index.ts";
import { scenario } from "../support/scenario.ts";
import { goProgram, missing } from "../../tools/go-programs.ts";
import { startDaemon, type Daemon } from "../../tools/realkube/index.ts";
import type { UncheckedJson } from "../kube-api/api-client.ts";
import { LanCluster, servicesWith } from "../kube/lan-cluster.ts";
import { inSystem, systemNamespace, type TestCluster } from "../kube/cluster.ts";

const skip = missing("prometheus") || (whyNoNamespaces() ?? false);
if (skip === false) enterPrivateNetwork();

const monitoring = join(import.meta.dirname, "../../manifests/monitoring");
const nodes = ["node1", "node2"];
const controllerHost = "controller";
/** Another machine that uses the address of a Service. */
const printer = "printer";
const address = "192.168.1.240";
const prometheusUrl = "http://127.0.0.1:9090";

describe("Prometheus", { skip, timeout: 600_000 }, () => {
  let speakers: LanCluster;
  let cluster: TestCluster;
  let prometheus: Daemon | undefined;

  before(async () => {
    const others = [controllerHost, printer];
    const server = "embedded";
    const addresses = [address];
    speakers = await LanCluster.prepare({
      nodes,
      others,
      services: servicesWith(addresses),
      server,
    });
    ({ cluster } = speakers);
    await speakers.startAll();
    await speakers.settled();
    await cluster.addControllerPod();
    const launcher = speakers.lan.on(controllerHost);
    await cluster.startController(["--webhook-mode=disabled"], { launcher });
    prometheus = await startPrometheus();
  });

  after(async () => {
    await prometheus?.kill();
    await speakers?.remove();
  });

  /**
   * The configuration from the manifests' monitors, but with a scrape every second. Alerts fire after one second
   * instead of a minute.
   */
  async function startPrometheus(): Promise<Daemon> {
    const { groups } = parse(readFileSync(join(monitoring, "alerts.yaml"), "utf8")).spec;
    for (const rule of groups[0].rules) if (rule.for) rule.for = "1s";
    const target = (host: string, job: string): object => ({
      targets: [`${speakers.lan.managementAddress(host)}:9120`],
      labels: { job, pod: host, namespace: systemNamespace },
    });
    const config = {
      global: { scrape_interval: "1s", evaluation_interval: "1s" },
      rule_files: ["alerts.yaml"],
      scrape_configs: [
        {
          job_name: "metallb",
          scheme: "https",
          honor_labels: true,
          authorization: { credentials: await tokenOfReader() },
          tls_config: { insecure_skip_verify: true },
          static_configs: [
            ...nodes.map((node) => target(node, "speaker")),
            target(controllerHost, "controller"),
          ],
        },
      ],
    };
    const directory = cluster.scratch;
    writeFileSync(join(directory, "alerts.yaml"), stringify({ groups }));
    writeFileSync(join(directory, "prometheus.yaml"), stringify(config));
    const words = [
      `--config.file=${join(directory, "prometheus.yaml")}`,
      `--storage.tsdb.path=${join(directory, "prometheus")}`,
      `--web.listen-address=${new URL(prometheusUrl).host}`,
    ];
    const logFile = join(directory, "prometheus.log");
    return startDaemon(goProgram("prometheus"), words, { logFile });
  }

  /** The account in podmonitors.yaml, with its permissions. */
  async function tokenOfReader(): Promise<string> {
    const name = "metallb-metrics-reader";
    const rbac = "/apis/rbac.authorization.k8s.io/v1";
    const kinds = ["ServiceAccount", "ClusterRole", "ClusterRoleBinding"];
    const text = readFileSync(join(monitoring, "podmonitors.yaml"), "utf8");
    for (const document of text.split(/^---$/m)) {
      const object = parse(document);
      if (object.metadata.name !== name || !kinds.includes(object.kind)) continue;
      const place = object.kind === "ServiceAccount" ? inSystem : rbac;
      await cluster.create(`${place}/${object.kind.toLowerCase()}s`, object);
    }
    return cluster.token(name);
  }

  async function ask(path: string): Promise<UncheckedJson> {
    try {
      return await (await fetch(prometheusUrl + path)).json();
    } catch (error) {
      return { error: String(error) }; // not up yet
    }
  }

  const firing = async (): Promise<string[]> => {
    const { data } = await ask("/api/v1/alerts");
    const alerts = (data?.alerts ?? []) as UncheckedJson[];
    return alerts
      .filter(({ state }) => state === "firing")
      .map(({ labels }) => labels.alertname)
      .sort();
  };

  const query = async (expression: string): Promise<UncheckedJson[]> => {
    const { data, error } = await ask(`/api/v1/query?query=${encodeURIComponent(expression)}`);
    assert.equal(error, undefined, expression);
    return data.result;
  };

  const step = scenario("a full pool, and then a conflict and a refused configuration");

  step(
    "INS-43, INS-44: reaches all three programs with the token of podmonitors.yaml, and fires for a full pool alone",
    async () => {
      const up = await eventually(
        () => query("up == 1").catch(() => []),
        (found) => found.length === 3,
      );
      assert.deepEqual(up.map(({ metric }) => metric.pod).sort(), ["controller", ...nodes]);
      const ofFullPool = [
        "MetalLBAddressPoolExhausted",
        ...[75, 85, 95].map((percent) => `MetalLBAddressPoolUsage${percent}Percent`),
      ];
      await eventually(firing, (found) => found.join() === ofFullPool.join());
    },
  );

  step(
    "fires when another machine uses an address, and when a configuration is refused",
    async () => {
      speakers.lan.ip(printer, `addr add ${address}/24 dev eth0`);
      await speakers.cluster.configure("IPAddressPool", "overlap", {
        addresses: [`${address}/32`],
      });
      const expected = [
        "MetalLBAddressConflict",
        "MetalLBAddressNotAnswered",
        "MetalLBStaleConfig",
      ];
      await eventually(firing, (found) => expected.every((name) => found.includes(name)));
      const { data } = await ask("/api/v1/alerts");
      for (const { annotations, labels } of data.alerts) {
        const text = `${annotations.summary} ${annotations.description}`;
        assert.doesNotMatch(text, /<no value>|error expanding/, labels.alertname);
      }
    },
  );

  step(
    "knows each metric that alerts and dashboard ask for, but for those of frr-k8s and the control plane",
    async () => {
      const files = ["alerts.yaml", "dashboard.json"].map((name) =>
        readFileSync(join(monitoring, name), "utf8"),
      );
      const asked = new Set(files.join("").match(/\b(metallb_[a-z]|frrk8s_|process_)\w+/g));
      const { data: served } = await ask("/api/v1/metadata");
      assert.ok(asked.size > 15);
      assert.deepEqual(
        [...asked].filter(
          (name) => served[name] === undefined && !name.startsWith("metallb_control_plane_"),
        ),
        ["frrk8s_bgp_session_up"],
      );
    },
  );

  step("answers each query of the dashboard, with the labels of its legend", async () => {
    const { panels } = JSON.parse(readFileSync(join(monitoring, "dashboard.json"), "utf8"));
    assert.ok(panels.length >= 10);
    for (const { title, description, targets } of panels) {
      for (const { expr, legendFormat } of targets) {
        const expression = expr.replaceAll("$__rate_interval", "30s");
        // alerts.test.ts gives these panels the faults that they show.
        if (description.endsWith("Empty while all is well.")) {
          await query(expression);
          continue;
        }
        const result = await eventually(
          () => query(expression),
          (found) => found.length > 0,
        );
        const named = [...legendFormat.matchAll(/\{\{(\w+)\}\}/g)].map(([, label]) => label);
        for (const label of named) {
          assert.ok(result[0]!.metric[label], `${title}: no label ${label} in ${expression}`);
        }
      }
    }
  });
});
