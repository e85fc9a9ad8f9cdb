/** Each alert is silent without a problem, and fires with one. promtool runs both cases. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { parse, stringify } from "yaml";
import { goProgram, missing } from "../../tools/go-programs.ts";

interface Case {
  readonly alert: string;
  /** Series with their labels -> the value without a problem, and the one with it. */
  readonly series: Readonly<Record<string, readonly [well: number, ill: number]>>;
  /** The labels of the alert beside severity. */
  readonly labels: Readonly<Record<string, string>>;
  readonly severity: string;
}

const controller = { pod: "controller-0", namespace: "metallb-system" };
const inPool = { ...controller, pool: "lan" };
const usage = (percent: number, severity: string): Case => ({
  alert: `MetalLBAddressPoolUsage${percent}Percent`,
  series: {
    [series("metallb_allocator_addresses_in_use_total", inPool)]: [percent, percent + 1],
    [series("metallb_allocator_addresses_total", inPool)]: [100, 100],
  },
  labels: inPool,
  severity,
});

const cases: readonly Case[] = [
  {
    alert: "MetalLBStaleConfig",
    series: { [series("metallb_k8s_client_config_stale_bool", controller)]: [0, 1] },
    labels: controller,
    severity: "warning",
  },
  {
    alert: "MetalLBConfigNotLoaded",
    series: { [series("metallb_k8s_client_config_loaded_bool", controller)]: [1, 0] },
    labels: controller,
    severity: "warning",
  },
  {
    alert: "MetalLBAddressPoolExhausted",
    series: {
      [series("metallb_allocator_addresses_in_use_total", inPool)]: [3, 4],
      [series("metallb_allocator_addresses_total", inPool)]: [4, 4],
    },
    labels: inPool,
    severity: "critical",
  },
  usage(75, "warning"),
  usage(85, "warning"),
  usage(95, "critical"),
  ...["metallb_bgp_session_up", "frrk8s_bgp_session_up"].map((name) => ({
    alert: "MetalLBBGPSessionDown",
    series: { [series(name, { pod: "speaker-1", peer: "192.0.2.1:179" })]: [1, 0] as const },
    labels: { pod: "speaker-1", peer: "192.0.2.1:179" },
    severity: "critical",
  })),
  // An older speaker has one name, and a current one has both. Either fires one alert.
  ...[["trouble"], ["failing", "trouble"]].map((names) => ({
    alert: "MetalLBAddressNotAnswered",
    series: Object.fromEntries(
      names.map((name) => [
        series(`metallb_speaker_wire_${name}`, { ip: "192.0.2.9", seen: "nobody" }),
        [0, 1] as const,
      ]),
    ),
    labels: { ip: "192.0.2.9", seen: "nobody" },
    severity: "critical",
  })),
  {
    alert: "MetalLBAddressConflict",
    series: { [series("metallb_speaker_wire_conflicts", { ip: "192.0.2.9", pod: "a" })]: [0, 1] },
    labels: { ip: "192.0.2.9" },
    severity: "critical",
  },
  {
    alert: "MetalLBAddressAnnouncedTwice",
    series: Object.fromEntries(
      ["a", "b"].map((node) => {
        const labels = { protocol: "layer2", service: "default/web", ip: "192.0.2.9", node };
        return [series("metallb_speaker_announced", labels), [node === "a" ? 1 : 0, 1]];
      }),
    ),
    labels: { service: "default/web", ip: "192.0.2.9" },
    severity: "critical",
  },
  {
    alert: "MetalLBAddressWithheld",
    series: { [series("metallb_controller_probe_withheld_addresses", inPool)]: [0, 2] },
    labels: inPool,
    severity: "warning",
  },
];

/** Series -> their values, one a minute, as promtool writes them. */
type History = Readonly<Record<string, string>>;

interface HistoryCase {
  readonly alert: string;
  /** The title of the dashboard's panel for the same fault. */
  readonly panel: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The alert fires in minute 20, and the panel shows something. */
  readonly ill: readonly History[];
  /** The alert never fires. */
  readonly well: readonly History[];
}

const web = { service: "default/web", ip: "192.0.2.9" };
const target = { job: "metallb", instance: "192.0.2.1:9120" };
const unreached = (pod: string, reason: string): string =>
  series("metallb_speaker_port_unreached", { service: web.service, port: "80", reason, pod });
const unannounced = (reason: string): string =>
  series("metallb_speaker_unannounced", { ...web, reason, pod: "a" });
const owner = (node: string, protocol = "layer2"): string =>
  series("metallb_speaker_announced", { ...web, protocol, node });
const speakerUp = series("up", { ...target, container: "speaker" });

const ofController = (name: string, instance = "a"): string =>
  series(`metallb_${name}`, { namespace: "lb", job: "metallb", instance });
const allocating = (instance?: string): string => ofController("controller_allocating", instance);
const poolSize = ofController("allocator_addresses_total");
const loaded = ofController("k8s_client_config_loaded_bool");

const api = { address: "192.0.2.200" };
type PodSeries = readonly [owner: string, serving: string, members: string];
const pods = (all: Readonly<Record<string, PodSeries>>): History =>
  Object.fromEntries(
    Object.entries(all).flatMap(([instance, values]) =>
      ["owner", "serving", "members"].map((name, at) => [
        series(`metallb_control_plane_${name}`, { ...api, instance }),
        values[at]!,
      ]),
    ),
  );
const [yes, no, two] = ["1x30", "0x30", "2x30"];
const handedOver = pods({ a: ["1x5 0x30", yes, two], b: ["0x5 1x30", yes, two] });
const podProblem = (labels: object): string =>
  series("metallb_control_plane_problem", { ...labels, instance: "a", code: "certificate" });

const histories: readonly HistoryCase[] = [
  {
    alert: "MetalLBPortUnreached",
    panel: "Unreached ports",
    labels: { service: web.service, port: "80", severity: "warning" },
    // Another speaker takes the check over, and finds another reason.
    ill: [
      { [unreached("a", "Silent")]: "_x10 1x7 stale", [unreached("b", "Refused")]: "_x18 1x9" },
    ],
    well: [{ [unreached("a", "Refused")]: "_x3 1x2 stale" }],
  },
  {
    alert: "MetalLBAddressUnannounced",
    panel: "Addresses that no node announces",
    labels: { ...web, reason: "no_advertisement", severity: "critical" },
    ill: [{ [unannounced("no_advertisement")]: "1x30" }],
    well: [
      { [unannounced("no_endpoints")]: "1x30" },
      { [unannounced("no_node")]: "_x3 1x2 stale" },
    ],
  },
  {
    alert: "MetalLBSpeakerDown",
    panel: "Speakers that are down",
    labels: { ...target, severity: "warning" },
    ill: [
      { [speakerUp]: "0x30" },
      {
        [series("up", target)]: "1x3 0x30",
        [series("metallb_speaker_ring_members", target)]: "3x3 stale",
      },
    ],
    // A restart, a node that is removed, and another program.
    well: [
      { [speakerUp]: "1x3 0x2 1x30" },
      { [speakerUp]: "1x3 0 stale" },
      { [series("up", target)]: "0x30" },
    ],
  },
  {
    alert: "MetalLBAddressMovesOften",
    panel: "Moves in 30 minutes",
    labels: { ...web, severity: "warning" },
    ill: [{ [owner("a")]: "1 1 stale _ ".repeat(7), [owner("b")]: "stale _ 1 1 ".repeat(7) }],
    // A speaker that restarts often, nodes that are drained in turn, and routes from two nodes.
    well: [
      { [owner("a")]: "1 stale ".repeat(15) },
      {
        [owner("a")]: "1x3 stale _x7 1x20",
        [owner("b")]: "_x4 1x3 stale",
        [owner("c")]: "_x8 1x3 stale",
      },
      { [owner("a", "bgp")]: "1 stale ".repeat(15), [owner("b", "bgp")]: "1x30" },
    ],
  },
  {
    alert: "MetalLBControllerDown",
    panel: "No controller allocates",
    labels: { namespace: "lb", severity: "critical" },
    // Its pod is gone, both stand by, and the holder cannot renew.
    ill: [
      { [loaded]: "1x3 stale", [allocating()]: "1x3 stale" },
      { [loaded]: "1x30", [allocating()]: "1x3 0x30", [allocating("b")]: "0x30" },
      { [loaded]: "1x30", [allocating()]: "1x3 0x30", [poolSize]: "8x30" },
    ],
    // A takeover, the way back to MetalLB, and a Prometheus that knows no installation.
    well: [
      { [loaded]: "1x30", [allocating()]: "1x3 stale", [allocating("b")]: "0x6 1x30" },
      { [loaded]: "1x30", [allocating()]: "1x3 stale", [poolSize]: "8x30" },
      { [series("up", target)]: "1x30" },
    ],
  },
  {
    alert: "MetalLBControlPlaneNoOwner",
    panel: "Control plane without an owner",
    labels: { ...api, severity: "critical" },
    ill: [pods({ a: [no, no, two], b: [no, no, two] })],
    // A move, one scrape during a move, and an owner that Prometheus does not reach.
    well: [handedOver, pods({ a: ["1x5 0 1x30", yes, "1x30"] }), pods({ b: [no, yes, two] })],
  },
  {
    alert: "MetalLBControlPlaneSeveralOwners",
    panel: "Control plane with several owners",
    labels: { ...api, severity: "critical" },
    ill: [pods({ a: [yes, yes, "1x30"], b: [yes, yes, "1x30"] })],
    well: [pods({ a: ["1x6 0x30", yes, two], b: ["0x5 1x30", yes, two] })],
  },
  {
    alert: "MetalLBControlPlaneNoStandby",
    panel: "Control plane without a standby",
    labels: { ...api, severity: "warning" },
    // The other node cannot serve, or is gone.
    ill: [
      pods({ a: [yes, yes, two], b: [no, no, two] }),
      pods({ a: [yes, yes, "2x3 1x30"], b: ["0x3 stale", "1x3 stale", "2x3 stale"] }),
    ],
    // A move, a restart of the other API server, and a control plane of one node.
    well: [
      handedOver,
      pods({ a: [yes, yes, two], b: [no, "1x3 0x2 1x30", two] }),
      pods({ a: [yes, yes, "1x30"] }),
    ],
  },
  {
    alert: "MetalLBControlPlaneProblem",
    panel: "Problems of control plane pods",
    labels: { instance: "a", code: "certificate", severity: "warning" },
    ill: [{ [podProblem(api)]: yes, [podProblem({ address: "2001:db8::1" })]: yes }],
    well: [{ [podProblem(api)]: "_x3 1x2 stale" }],
  },
];

function series(name: string, labels: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(labels).map(([key, value]) => `${key}="${value}"`);
  return `${name}{${pairs.join()}}`;
}

describe("alerts (INS-41, INS-42)", { skip: missing("promtool") }, () => {
  const rules = parse(
    readFileSync(join(import.meta.dirname, "../../manifests/monitoring/alerts.yaml"), "utf8"),
  ).spec.groups[0].rules as { alert: string; expr: string; for?: string; annotations?: object }[];
  let directory: string;
  before(() => (directory = mkdtempSync(join(tmpdir(), "alerts-"))));
  after(() => rmSync(directory, { recursive: true }));

  function promtool(words: string[], files: Record<string, object>): void {
    for (const [name, content] of Object.entries(files)) {
      writeFileSync(join(directory, name), stringify(content));
    }
    const options = { cwd: directory, encoding: "utf8" } as const;
    const { status, stdout, stderr } = spawnSync(goProgram("promtool"), words, options);
    assert.equal(status, 0, stdout + stderr);
  }

  it("are rules that Prometheus takes, templates included", () => {
    const words = ["check", "rules", "--lint=all", "--lint-fatal", "rules.yaml"];
    promtool(words, { "rules.yaml": { groups: [{ name: "metallb", rules }] } });
  });

  it("are all tried here", () => {
    const tried = new Set([...cases, ...histories].map(({ alert }) => alert));
    assert.deepEqual(
      [...tried],
      rules.map(({ alert }) => alert),
    );
  });

  for (const { alert, series: input, labels, severity } of cases) {
    it(`${alert} fires when it should, and not before (${Object.keys(input)[0]!.replace(/{.*/, "")})`, () => {
      const rule = rules.find((rule) => rule.alert === alert)!;
      // The texts of alerts are not compared, because promtool would need copies of them here.
      const { annotations: _, ...bare } = rule;
      const fires = { exp_labels: { ...labels, severity } };
      // The problem begins in the third minute.
      const firesAt = rule.for === undefined ? 3 : 4;
      const moments = [0, 2, firesAt - 1, firesAt, 9].map((minute) => ({
        alertname: alert,
        eval_time: `${minute}m`,
        exp_alerts: minute < firesAt ? [] : [fires],
      }));
      const test = {
        interval: "1m",
        input_series: Object.entries(input).map(([name, [well, ill]]) => ({
          series: name,
          values: `${well}x2 ${ill}x10`,
        })),
        alert_rule_test: moments,
      };
      promtool(["test", "rules", "test.yaml"], {
        "rules.yaml": { groups: [{ name: "metallb", rules: [bare] }] },
        "test.yaml": { rule_files: ["rules.yaml"], evaluation_interval: "1m", tests: [test] },
      });
    });
  }

  const { panels } = JSON.parse(
    readFileSync(join(import.meta.dirname, "../../manifests/monitoring/dashboard.json"), "utf8"),
  ) as { panels: { title: string; targets: { expr: string }[] }[] };

  for (const { alert, panel, labels, ill, well } of histories) {
    it(`INS-69, MET-31, CP-36: ${alert} fires for a lasting fault, which its panel shows, and not for a roll-out`, () => {
      const { annotations: _, expr, ...rule } = rules.find((rule) => rule.alert === alert)!;
      const shown = panels.find(({ title }) => title === panel)!.targets[0]!.expr;
      const input = (history: History): object[] =>
        Object.entries(history).map(([name, values]) => ({ series: name, values: values.trim() }));
      const fires = { alertname: alert, eval_time: "20m", exp_alerts: [{ exp_labels: labels }] };
      const silent = Array.from({ length: 30 }, (_, minute) => ({
        alertname: alert,
        eval_time: `${minute}m`,
      }));
      const tests = [
        ...ill.map((history) => ({
          input_series: input(history),
          alert_rule_test: [fires],
          promql_expr_test: [
            { expr: `count(${shown})`, eval_time: "20m", exp_samples: [{ value: 1 }] },
          ],
        })),
        ...well.map((history) => ({ input_series: input(history), alert_rule_test: silent })),
      ];
      // Not every target has a container, and the cases have one set of labels.
      const bare = { ...rule, expr: `sum without (container) (${expr})` };
      promtool(["test", "rules", "test.yaml"], {
        "rules.yaml": { groups: [{ name: "metallb", rules: [bare] }] },
        "test.yaml": { rule_files: ["rules.yaml"], evaluation_interval: "1m", tests },
      });
    });
  }
});
