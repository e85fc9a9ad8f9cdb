/**
 * Writes docs/reference.md from the code: flags, variables, verbs, annotations, metrics, events, conditions and codes. It
 * also fills the tables of features in other pages.
 *
 *   node tools/reference.ts        # npm run -s reference
 *
 * test/reference.test.ts fails while the page is not what this program writes.
 */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { parseCommandLine } from "../src/cli/terminal/command-line.ts";
import { verbs } from "../src/cli/verbs.ts";
import { doctorChecks } from "../src/inspect/doctor/index.ts";
import {
  findingCodes,
  ownEvents,
  programAnnotations,
  userAnnotations,
} from "../src/model/features/index.ts";
import { controllerFlags, parseControllerFlags, webhookFlags } from "../src/controller/flags.ts";
import { metallbEvents } from "../src/model/kube/event-reasons.ts";
import { type FlagSpecs, modernFlags, modernOnly } from "../src/platform/process/index.ts";
import { type MetricOptions, Metrics, type MetricTable } from "../src/platform/metrics/index.ts";
import { controlPlaneMetrics } from "../src/speaker/control-plane/metrics.ts";
import { frrMetrics } from "../src/speaker/frr-metrics/frr-series.ts";
import { clientMetrics } from "../src/daemon/index.ts";
import { controllerMetrics } from "../src/controller/metrics.ts";
import { speakerMetrics } from "../src/speaker/core/metrics.ts";
import { speakerCommand, speakerFeatures } from "../src/speaker/main.ts";
import {
  configurationConditions,
  configurationReasons,
} from "../src/model/status/configuration-state.ts";
import { wireConditions } from "../src/announce/wire-checks/condition-reasons.ts";
import { pagesWithFeatureTables } from "./feature-tables.ts";
import { code, type Row, table } from "./markdown.ts";
import { readRuleBook } from "./rule-book.ts";
import { fieldAliases, keptValues, metricAliases } from "../src/model/aliases/index.ts";

const root = dirname(import.meta.dirname);
const pagePath = join(root, "docs/reference.md");

/** The whole page. */
export async function referencePage(): Promise<string> {
  return `${[
    `<!-- Written by tools/reference.ts from the code: change it there, then run \`npm run -s reference\`. -->
# Reference

${contents(sections)}`,
    ...(await Promise.all(
      sections.map(async ({ title, text }) => `## ${title}\n\n${await text()}`),
    )),
  ].join("\n\n")}\n`;
}

interface Section {
  readonly title: string;
  readonly text: () => string | Promise<string>;
}

const sections: readonly Section[] = [
  { title: "Flags of the controller", text: () => controllerTable() },
  { title: "Flags of the speaker", text: () => speakerTable() },
  { title: "Environment variables", text: () => environmentTable() },
  { title: "Annotations and labels", text: () => annotationTables() },
  { title: "Metrics", text: () => metricTables() },
  { title: "Events", text: () => eventTables() },
  { title: "Conditions", text: () => conditionTables() },
  { title: "Codes of findings", text: () => codeTable() },
  { title: "The command line", text: () => verbTexts() },
  { title: "Aliases", text: () => aliasTables() },
];

function contents(parts: readonly Section[]): string {
  const links = parts.map(({ title }) => `[${title}](#${anchorOf(title)})`);
  return links.join(" · ");
}

const anchorOf = (title: string): string => title.toLowerCase().replaceAll(" ", "-");

// Flags

const flagsIntroduction = `\`--config\` selects the command line of MetalLB v0.9.5, whose manifests give this flag. Without it the program takes the
flags of v0.16. The last column shows the flags that have no effect together with \`--config\`. A variable is used if its flag
is absent. Flags have one dash or two.`;

function controllerTable(): string {
  const defaults = [[], ["--config=config"]].map((words) => parseControllerFlags(words, {}));
  return `${flagsIntroduction}\n\n${flagTable(controllerFlags, defaults, { ...modernFlags, ...webhookFlags })}`;
}

function speakerTable(): string {
  const defaults = [[], ["--config=config"]].map((words) => speakerCommand.parse(words, {}));
  const flags = flagTable(speakerCommand.flags, defaults, speakerCommand.modernFlags);
  const note =
    "The flags about frr-k8s count with `METALLB_BGP_TYPE=frr-k8s` ([BGP](concepts/frr.md#with-frr-k8s)), `--bgp-debounce-timeout` with `frr` too.";
  return `${note}\n\n${flags}`;
}

type Parsed = ReturnType<typeof parseControllerFlags> | ReturnType<typeof speakerCommand.parse>;

/** `defaults`: without --config, and with it. */
function flagTable(flags: FlagSpecs, defaults: readonly Parsed[], modern: FlagSpecs): string {
  const names = Object.keys(flags).sort();
  const idle = new Set(modernOnly(new Set(names), modern));
  const [now, legacy] = defaults.map((parsed) => (parsed.ok ? (parsed.values as Values) : {}));
  const rows = names.map((name) => {
    const { usage, env } = flags[name] as FlagSpecs[string];
    const [value, before] = [now?.[name], legacy?.[name]].map(shownDefault);
    const shown = value === before ? value : `${value}; with \`--config\` ${before}`;
    const variable = env === undefined ? "" : code(env);
    return [code(`--${name}`), shown ?? "", variable, usage, idle.has(name) ? "no effect" : ""];
  });
  return table(["Flag", "Default", "Variable", "Meaning", "With `--config`"], rows);
}

type Values = Readonly<Record<string, unknown>>;

const shownDefault = (value: unknown): string => (value === "" ? "" : code(String(value)));

// Variables without a flag

/** A test compares them with those that the code reads. */
export const variables: Readonly<Record<string, readonly [by: string, meaning: string]>> = {
  METALLB_BGP_TYPE: [
    "controller, speaker",
    "who has the BGP sessions, and whose limits apply: `native` (the speaker, the default), `frr` (an FRR in its pod) or `frr-k8s`",
  ],
  FRR_CONFIG_FILE: [
    "speaker",
    "the configuration for the FRR in its pod; `/etc/frr_reloader/frr.conf` if it is not set",
  ],
  FRR_RELOADER_PID_FILE: [
    "speaker",
    "the process that loads it; `/etc/frr_reloader/reloader.pid` if it is not set",
  ],
  FRR_LOGGING_LEVEL: ["speaker", "how much that FRR logs, in its own words; else as the speaker"],
  METALLB_SERVICE_ACCOUNT_DIR: [
    "controller, speaker",
    "directory of the token and the certificate for the API server, in place of the usual one",
  ],
  METALLB_HEALTH_PROBE_PORT: [
    "command line",
    "the `--health-probe-port` of the speaker on this node, if it is not 17472; the chart sets it in the speaker's pod",
  ],
  METALLB_TEST_HOLDS: [
    "speaker",
    "for the project's own tests only, and may change in any release: shortens long waits, such as `linkReturnMs=3000`",
  ],
  KUBERNETES_SERVICE_HOST: ["controller, speaker", "the API server, as Kubernetes sets it in pods"],
  KUBERNETES_SERVICE_PORT: ["controller, speaker", "its port"],
  DISABLE_HTTP2: [
    "controller, speaker, command line",
    "any text: HTTP/1.1 to the API server, with one connection for each watch and a new request for it every 9 s",
  ],
  KUBECONFIG: ["command line", "kubeconfig files, as for kubectl"],
  PATH: ["command line", "where `kubectl`, `ssh`, `ip` and credential plugins are found"],
  HOME: ["command line", "the directory of `.kube/config`"],
  SSL_CERT_FILE: [
    "command line",
    "certificate authorities, in place of the operating system's file",
  ],
  SSL_CERT_DIR: ["command line", "directories with them, in place of the operating system's"],
  HTTPS_PROXY: ["all", "proxy to the API server; `HTTP_PROXY` where its URL begins with `http:`"],
  NO_PROXY: ["all", "hosts and networks that are reached without the proxy"],
  NO_COLOR: ["command line", "any text: no colours"],
  NODE_OPTIONS: [
    "command line",
    "its `--max-old-space-size` lowers the [limits of input](reference/limits.md#input)",
  ],
  METALLB_REGISTRY_USER: [
    "`metallb install`",
    "the login for `--registry`, in place of Docker's and Podman's",
  ],
  METALLB_REGISTRY_PASSWORD: ["`metallb install`", "its password"],
  DOCKER_CONFIG: ["`metallb install`", "the directory of Docker's `config.json` with logins"],
  REGISTRY_AUTH_FILE: ["`metallb install`", "Podman's file with logins"],
  XDG_RUNTIME_DIR: ["`metallb install`", "a directory with Podman's `containers/auth.json`"],
  XDG_CONFIG_HOME: ["`metallb install`", "the same"],
  NODE_EXTRA_CA_CERTS: ["`metallb install`", "a file with further CAs that registries may have"],
  METALLB_SUDO_PASSWORD: [
    "`metallb install`, `metallb uninstall`",
    "the password for sudo on the nodes, with `--ssh`",
  ],
  TERM: ["`metallb top`", "`dumb`: one plain snapshot"],
  METALLB_LAB_SOCKET: ["`metallb ui`", "set by the demo: the descriptor of a socket to listen on"],
  METALLB_LAB_DIR: ["`metallb demo`", "directory of the state of the demo"],
};

function environmentTable(): string {
  const rows = Object.entries(variables).map(([name, [by, meaning]]) => [code(name), by, meaning]);
  return `Besides those that stand for flags:\n\n${table(["Variable", "Read by", "Meaning"], rows)}`;
}

// Annotations

interface Mark {
  readonly on: string;
  readonly values: string;
  readonly effect: string;
  readonly page: string;
}

function annotationTables(): string {
  const markTable = (marks: Readonly<Record<string, Mark>>): string =>
    table(
      ["Name", "On", "Value", "Meaning"],
      Object.entries(marks).map(([name, { on, values, effect, page }]) => {
        return [`[\`${name}\`](${page})`, on, values, effect];
      }),
    );
  return `Annotations that you set. Values are text, so write \`"true"\` in quotes. Those that begin with \`metallb-ts/\` are not
MetalLB's, which ignores them. They work with custom resources only.

${markTable(userAnnotations())}

Annotations and labels that the programs write:

${markTable(programAnnotations())}`;
}

// Metrics

const metricsByProgram: Readonly<Record<string, MetricTable>> = {
  "both programs": clientMetrics,
  controller: controllerMetrics,
  speaker: Object.assign(
    {},
    speakerMetrics,
    ...speakerFeatures.map(({ metrics }, index) => ({ [`feature${index}`]: metrics ?? {} })),
  ),
};

const ofProcess = new Metrics().describe();

function metricsIn(declared: MetricTable): readonly MetricOptions[] {
  const metrics = new Metrics();
  metrics.add(declared);
  return metrics.describe().slice(ofProcess.length);
}

const metricHead = ["Name", "Type", "Labels", "Meaning"];
const metricRow = ({ name, type, labelNames = [], help }: MetricOptions): Row => [
  code(name),
  type,
  labelNames.map(code).join(", "),
  help,
];

/** The metrics of all programs. */
export function allMetrics(): readonly MetricOptions[] {
  return [...ofProcess, ...metricsIn({ ...metricsByProgram, frrMetrics, controlPlaneMetrics })];
}

function metricTables(): string {
  const parts = Object.entries(metricsByProgram).map(([by, declared]) => {
    const isOfBoth = by === "both programs";
    const rows = [...metricsIn(declared), ...(isOfBoth ? ofProcess : [])].map(metricRow);
    return `### Of ${isOfBoth ? by : `the ${by}`}\n\n${table(metricHead, rows)}`;
  });
  const frrRows = metricsIn(frrMetrics);
  parts.push(
    `### Of the FRR in the speaker's pod\n\nWith \`METALLB_BGP_TYPE=frr\`, from the container \`frr-metrics\` on port 9121, in place of the speaker's own about BGP.\n\n${table(metricHead, frrRows.map(metricRow))}`,
    `### Of the control plane's pod\n\nFrom [the static pod](guides/control-plane.md), by plain HTTP on port 17474.\n\n${table(metricHead, metricsIn(controlPlaneMetrics).map(metricRow))}`,
  );
  return `On \`/metrics\` of each pod, port 9120 with \`metallb-native.yaml\` and 7472 with the manifests of v0.9.5. Their names count for
alerts and dashboards (\`manifests/monitoring\`).\n\n${parts.join("\n\n")}`;
}

// Events

function eventTables(): string {
  const rows = Object.entries({ ...metallbEvents, ...ownEvents() }).map(([reason, event]) => {
    const origin = reason in metallbEvents ? "yes" : "";
    return [
      `[${code(reason)}](${event.page})`,
      event.on,
      event.type,
      event.by,
      sentence(event.when),
      origin,
    ];
  });
  const head = ["Reason", "On", "Type", "From", "Written when", "MetalLB's too"];
  return `\`kubectl describe\` shows them below the object. The source is \`metallb-controller\` or \`metallb-speaker\`.\n\n${table(head, rows)}`;
}

const sentence = (text: string): string =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith(".") ? "" : "."}`;

// Conditions

function conditionTables(): string {
  const head = ["Type", "Status", "Reason", "Meaning"];
  const wire = Object.entries(wireConditions).flatMap(([type, reasons]) =>
    Object.entries(reasons).map(([reason, [status, meaning]]) => [
      code(type),
      status,
      code(reason),
      sentence(meaning),
    ]),
  );
  const types = Object.values(configurationConditions).map(code).join(", ");
  const state = Object.entries(configurationReasons).map(([reason, [status, meaning]]) => [
    types,
    status,
    code(reason),
    sentence(meaning),
  ]);
  return `Of a \`ServiceL2Status\` ([what is checked on the network](concepts/wire.md)). MetalLB's own definition has no field for them:

${table(head, wire)}

Of a \`ConfigurationState\`, one for the controller and one for each speaker:

${table(head, state)}`;
}

// Aliases

function aliasTables(): string {
  const ofMetrics = Object.entries(metricAliases).map(([name, old]) => [
    "metric",
    code(name),
    code(old),
  ]);
  return `These old names go on working beside the new ones. Older speakers have only the old names: while one runs, query
\`new or old\`, which counts each series once.

${table(["Where", "Name", "Old name"], [...ofMetrics, ...fieldAliases])}

These values stay as they are, because a field has one value, and a second series would double your sums.

${table(["Where", "Plain name", "Value"], keptValues)}`;
}

// Codes

/** The meaning of every code of a finding. */
export const allCodes: Readonly<Record<string, string>> = {
  ...findingCodes(),
  ...Object.fromEntries(doctorChecks.map((check) => [check.code, check.title])),
};

const byCode = new Intl.Collator("en", { numeric: true }).compare;

function codeTable(): string {
  const pages = new Map(
    readRuleBook().rules.map(({ id, path }) => [id, path.replace("docs/", "")]),
  );
  const rows = Object.entries(allCodes)
    .sort(([a], [b]) => byCode(a, b))
    .map(([id, meaning]) => {
      const page = pages.get(id);
      return [page === undefined ? code(id) : `[${code(id)}](${page})`, sentence(meaning)];
    });
  return `\`metallb lint\`, \`plan\` and \`migrate\` print them ([check configuration](guides/lint.md)). A finding names the object, the field, the value
and the fix as well. Each code leads to the page that has its rule in full.\n\n${table(["Code", "Meaning"], rows)}`;
}

// Verbs

const run = promisify(execFile);

/** The usage text of each verb. The two programs have their own tables. */
async function verbTexts(): Promise<string> {
  const rows = Object.entries(verbs).map(([name, { summary }]) => [
    code(`metallb ${name}`),
    summary,
  ]);
  const others = Object.keys(verbs).filter((name) => !["controller", "speaker"].includes(name));
  const texts = await Promise.all(
    others.map(async (name) => {
      return `### metallb ${name}\n\n\`\`\`text\n${(await usageOf(name)).trim()}\n\`\`\``;
    }),
  );
  return `${table(["Verb", "What it does"], rows)}\n\n${texts.join("\n\n")}`;
}

export async function usageOf(name: string): Promise<string> {
  const verb = await verbs[name]?.define?.();
  const parsed = verb && parseCommandLine(verb, ["-h"]);
  if (parsed?.ok === false) return parsed.text;
  const { stdout } = await run(process.execPath, [join(root, "src/cli/main.ts"), name, "-h"]);
  return stdout;
}

if (import.meta.main) {
  writeFileSync(pagePath, await referencePage());
  for (const [path, text] of Object.entries(pagesWithFeatureTables()))
    writeFileSync(join(root, path), text);
}
