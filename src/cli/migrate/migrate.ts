/** `metallb migrate`: converts a ConfigMap to custom resources, and checks that no Service is affected. */
import { writeFile } from "node:fs/promises";
import { type Finding, findingText, isError } from "../../model/config/index.ts";
import { compileConfigMap } from "../../model/compiler/index.ts";
import {
  printable,
  quoted,
  type ConfigMap,
  type KubeObject,
  ClusterSnapshot,
} from "../../model/kube/index.ts";
import {
  documentOf,
  lintManifests,
  lintObjects,
  type LintOptions,
} from "../../inspect/lint/index.ts";
import { type ManifestFile, readManifests } from "../../inspect/manifests/index.ts";
import {
  chartValuesOf,
  findInlineConfigs,
  findSources,
  migrate,
  type Migration,
} from "../../setup/migrate/index.ts";
import {
  changeView,
  comparePlans,
  planCluster,
  viewCluster,
  type Plan,
  type PlanChange,
} from "../../inspect/plan/index.ts";
import type { CliValues } from "../terminal/command-line.ts";
import { isReferenceCall, runConfigMapToCrs } from "./configmaptocrs.ts";
import { type Converted, convertOther } from "./migrate-others.ts";
import { noInput, readOthersOfCluster, withFiles } from "./read-others.ts";
import type { Output } from "../terminal/output.ts";
import { planFlags } from "../cluster/plan-flags.ts";
import { clusterWord, readPlanInput, type InputOptions } from "../cluster/plan-input.ts";
import { readCluster } from "../cluster/read-cluster.ts";
import { InputLimitError } from "../../platform/process/bounded-input.ts";
import { documentLimit } from "../files/input-budget.ts";
import { readFiles } from "../files/read-files.ts";
import { refuseBeyondLimits, unreadNotes } from "../files/unread-files.ts";
import {
  UnreadableError,
  UsageError,
  type VerbCall,
  verbProgram,
  type VerbProgram,
} from "../terminal/verb-program.ts";
import { placeFlags } from "../cluster/place-flags.ts";

const sources = ["kube-vip", "cilium", "purelb", "openelb", "servicelb"] as const;

const verb = {
  synopsis: "migrate PATH...|- [flags]",
  examples: [
    "migrate config.yaml > resources.yaml",
    "migrate --from cilium kubernetes/ --against cluster",
  ],
  about: `Converts the configuration of another load balancer, or the ConfigMap that MetalLB read until 0.12, to custom
resources. It changes nothing in the cluster. With --from-cluster or --against it reports which Services would
be affected.
For kube-vip, Cilium, PureLB and OpenELB it lists what it cannot carry over. Services keep their annotations,
classes and addresses. For ServiceLB they get new addresses, from --addresses.
The ConfigMap may also be the chart's value configInline: in a values file, a HelmRelease or an Application.
Apply its resources after metallb-native.yaml, when all speakers are replaced. Older speakers still use the
ConfigMap, and the two kinds choose owners differently, so some addresses could have no owner for a while.
Exit status 0: converted; 1: cannot be converted; 2: something cannot be read; 3: nothing is written, because
a Service would lose or change its address, or lose its owner.
The flags of MetalLB's converter work too: -source FILE -only-data -stdout.`,
  flags: {
    output: {
      type: "string",
      short: "o",
      value: "FILE",
      help: "write to this file; default: standard output",
    },
    from: {
      type: "string",
      choices: sources,
      help: "the load balancer to convert; default: the one that the input has",
    },
    addresses: {
      type: "string",
      multiple: true,
      value: "RANGE",
      help: "for ServiceLB: free addresses for the pool; may be repeated",
    },
    "allow-changes": {
      type: "boolean",
      help: "write the resources even if a Service would lose or change its address",
    },
    "only-data": {
      type: "boolean",
      help: "the file is only the document of the ConfigMap",
    },
    "as-values": {
      type: "boolean",
      help: "write the chart's value configuration instead of a manifest",
    },
    "from-cluster": {
      type: "boolean",
      help: "read the configuration and the Services from the cluster",
    },
    against: {
      type: "string",
      multiple: true,
      value: "PATH|cluster",
      help: "read Services, Nodes and endpoints from here; may be repeated",
    },
    mode: planFlags.mode,
    ...placeFlags,
  },
  normalize: (argv: readonly string[]) => argv.flatMap(asOurs),
} as const;

type Values = CliValues<typeof verb.flags>;

const ownProgram = verbProgram(verb, work);

export const runMigrate: VerbProgram = Object.assign(
  (...call: Parameters<VerbProgram>) =>
    isReferenceCall(call[0]) ? runConfigMapToCrs(...call) : ownProgram(...call),
  { verb },
);

/** The flags of MetalLB's converter have one dash. Without a file for it, all output goes to standard output anyway. */
function asOurs(word: string): string | string[] {
  return /^--?stdout(?:=|$)/.test(word) ? [] : word.replace(/^-only-data/, "--only-data");
}

function findMisuse(values: Values, words: readonly string[]): string | undefined {
  if (values.output === "json") return "the resources are YAML: give -o yaml, or ./json for a file";
  if (values["only-data"] && values.from)
    return "--only-data is for the ConfigMap of MetalLB, not for --from";
  const isFromCluster = values["from-cluster"];
  if (isFromCluster && words.length > 0) return "give a file or --from-cluster, not both";
  return isFromCluster || words.length > 0 || values.from === "servicelb"
    ? undefined
    : "no file is given, nor --from-cluster";
}

async function work(call: VerbCall<typeof verb>): Promise<number> {
  const { flags: values, words, env } = call;
  const misuse = findMisuse(values, words);
  if (misuse !== undefined) throw new UsageError(misuse);
  const options = optionsOf(values);
  const files = await readFiles(words);
  const stored =
    values["from-cluster"] && !values.from ? await readCluster(options, env) : undefined;
  const isOwn = !values.from && (values["only-data"] || hasOwnConfigMap(files, stored));
  const status = isOwn ? undefined : await workOnOther(call, files, options);
  if (status !== undefined) return status;
  if (words.length > 1) throw new UsageError("one ConfigMap at a time");
  return workOnConfigMap(call, stored ?? readObjects(files, values, options), options);
}

async function workOnConfigMap(
  { flags: values, env, output }: VerbCall<typeof verb>,
  objects: readonly object[],
  options: InputOptions,
): Promise<number> {
  const configMap = findConfigMap(objects as readonly KubeObject[], options.namespace);
  const migration = migrate(configMap.data?.["config"] ?? "", titleOf(configMap));
  const { refused, text } = migrationFaults(migration, configMap, options);
  output.err(text);
  if (refused || !migration.ok) return 1;
  for (const { kind, from, to } of migration.renamings) {
    const more = kind === "IPAddressPool" ? "; change it in annotations of Services too" : "";
    output.err(`${kind} ${quoted(from)} is named ${quoted(to)} now${more}\n`);
  }
  const against = [...(values["from-cluster"] ? [clusterWord] : []), ...values.against];
  const proof = await prove(migration, configMap, { sources: against, options, env });
  output.err(proof.text);
  if (proof.hasLoss && !values["allow-changes"]) {
    output.err("nothing is written: Services would lose something\n");
    return 3;
  }
  await write(migration, values, output);
  return 0;
}

/** A directory may keep the ConfigMap of earlier days beside the load balancer that is in use. */
function hasOwnConfigMap(
  files: readonly ManifestFile[],
  stored: readonly KubeObject[] = [],
): boolean {
  const named = files.filter(({ isFound }) => !isFound).map(({ text }) => text);
  const documents = stored.map(
    (object) => (object.kind === "ConfigMap" && documentOf(object)?.text) || "",
  );
  return [...named, ...documents].some((text) => /address-pools|peer-asn|configInline/.test(text));
}

/** Undefined if the input shows no other load balancer. */
async function workOnOther(
  { flags: values, words, env, output }: VerbCall<typeof verb>,
  files: readonly ManifestFile[],
  options: InputOptions,
): Promise<number | undefined> {
  const paths = values.against.filter((path) => path !== clusterWord);
  const readsCluster = values["from-cluster"] || paths.length < values.against.length;
  const stored = readsCluster ? await readOthersOfCluster(options, env) : noInput;
  const input = withFiles(stored, [...words, ...paths], files, await readFiles(paths));
  const found = values.from
    ? sources.filter((name) => name === values.from)
    : findSources(input.objects);
  const [from, second] = found;
  if (from === undefined) return undefined;
  if (second !== undefined)
    throw new UnreadableError(`the input is for ${found.join(" and ")}: choose one with --from`);
  const request = {
    ...options,
    from,
    addresses: values.addresses,
    allowsChanges: values["allow-changes"],
  };
  const converted = convertOther(input, request, output);
  if (typeof converted === "number") return converted;
  await write(converted, values, output);
  return 0;
}

async function write(migration: Converted, values: Values, output: Output): Promise<void> {
  const result = values["as-values"] ? chartValuesOf(migration.objects) : migration.text;
  // Users of kubectl expect `-o yaml`.
  if (values.output === undefined || values.output === "yaml") output.out(result);
  else await writeFile(values.output, result);
}

function readObjects(files: readonly ManifestFile[], values: Values, options: InputOptions) {
  if (!values["only-data"]) {
    const read = readManifests(files);
    refuseBeyondLimits(read.findings);
    const objects = read.manifests.map(({ object }) => object);
    const hasDocument = read.manifests.some(
      ({ kind, object }) => kind === "ConfigMap" && documentOf(object)?.text,
    );
    const inline = hasDocument ? undefined : configMapOfValues(files, values.namespace);
    if (inline !== undefined) return [inline];
    if (read.manifests.some(({ kind }) => kind === "ConfigMap")) return objects;
    // The ConfigMap may be there under a mistyped name.
    const { findings } = lintManifests(read, options);
    const fault = findings.find(({ code, path }) => code === "YAML" || path === "kind");
    if (fault === undefined) return objects;
    const { file, line, column, message, fix } = fault;
    throw new UnreadableError(`${file}:${line}:${column}: ${message}; ${fix}`);
  }
  const metadata = { name: "config" };
  return files.map((file) => ({ kind: "ConfigMap", metadata, data: { config: wholeText(file) } }));
}

/** Throws InputLimitError. */
function wholeText({ name, text }: ManifestFile): string {
  const limit = documentLimit();
  if (text.length > limit.bytes) throw new InputLimitError(name, text.length, limit);
  return text;
}

/** The ConfigMap that the chart made of `configInline`. Throws UnreadableError. */
function configMapOfValues(
  files: readonly ManifestFile[],
  namespace: string | undefined,
): ConfigMap | undefined {
  const found = files
    .filter(({ text }) => text.includes("configInline"))
    .flatMap((file) =>
      findInlineConfigs(wholeText(file)).map((config) => ({
        ...config,
        place: `${file.name}, ${config.path}`,
      })),
    );
  const [only, second] = found;
  if (only === undefined) return undefined;
  if (second !== undefined) {
    const places = printable(`${only.place}; ${second.place}`);
    throw new UnreadableError(`configInline is there more than once (${places}): give one of them`);
  }
  const metadata = { name: inlineName, namespace: namespace ?? only.namespace ?? "metallb-system" };
  return { kind: "ConfigMap", metadata, data: { config: only.text } };
}

function optionsOf(values: Values): InputOptions {
  return {
    bgpType: values.mode as InputOptions["bgpType"],
    namespace: values.namespace ?? "metallb-system",
    kubeconfig: values.kubeconfig,
    context: values.context,
    snapshot: new ClusterSnapshot(),
  };
}

/** The ConfigMap with a document. If there are several, it is that in MetalLB's namespace. Throws UnreadableError. */
function findConfigMap(objects: readonly KubeObject[], namespace: string): ConfigMap {
  const found = objects.flatMap((object) => {
    const text = object.kind === "ConfigMap" ? documentOf(object)?.text : undefined;
    // The programs read only this key, so the document moves to it.
    return text ? [{ ...object, data: { config: text } }] : [];
  });
  const own = found.filter(({ metadata }) => (metadata.namespace ?? namespace) === namespace);
  const [only, ...more] = own.length > 0 ? own : found;
  if (only === undefined)
    throw new UnreadableError(
      'there is no ConfigMap with the key "config", nor the value configInline, nor the configuration of kube-vip, Cilium, PureLB or OpenELB; for ServiceLB give --from servicelb',
    );
  if (more.length > 0) throw new UnreadableError("there is more than one ConfigMap: give one file");
  return only;
}

interface Proof {
  readonly text: string;
  readonly hasLoss: boolean;
}

interface ProofSources {
  /** Paths, or the word `cluster`. */
  readonly sources: readonly string[];
  readonly options: InputOptions;
  readonly env: NodeJS.ProcessEnv;
}

/** Plans with the ConfigMap and with the custom resources, and compares both plans. */
async function prove(
  migration: Migration & { readonly ok: true },
  configMap: ConfigMap,
  { sources, options, env }: ProofSources,
): Promise<Proof> {
  if (sources.length === 0) {
    const text = "no Services were given: --against PATH|cluster shows what they would notice\n";
    return { text, hasLoss: false };
  }
  const { view, unread } = await readPlanInput(sources, { ...options, isAgainst: true }, env);
  const notes = unreadNotes("note: left out of --against", unread);
  const now = { ...view, configMap };
  const before = planCluster(now, options);
  const refused = before.findings.find(isError);
  if (refused !== undefined) {
    return { text: `nothing can be shown: ${printable(findingText(refused))}\n`, hasLoss: false };
  }
  const namespace = titleOf(configMap).namespace;
  const resources = viewCluster(migration.objects, { namespace }).view;
  const next = changeView(now, before, resources, { prunes: false, isPartial: true });
  const after = planCluster({ ...next, configMap: undefined }, options);
  return proofOf(comparePlans(before, after), after, notes);
}

function proofOf(changes: readonly PlanChange[], after: Plan, notes: readonly string[]): Proof {
  const lines = [
    ...notes,
    ...after.findings.filter(isError).map(findingText),
    ...changes.map(({ service, kind, from, to }) => {
      return `${service}: ${kind}: ${from ?? "none"} -> ${to ?? "none"}`;
    }),
  ];
  const hasLoss = changes.some(({ isLoss }) => isLoss);
  const services = Object.keys(after.services).length;
  if (!hasLoss)
    lines.push(`no Service loses its address or its announcement (looked at ${services})`);
  return { text: lines.map((line) => `${printable(line)}\n`).join(""), hasLoss };
}

export interface MigrationFaults {
  /** The resources cannot be applied. */
  readonly refused: boolean;
  /** One line for each fault. */
  readonly text: string;
}

/** Findings name the ConfigMap, so one that is made of this value has its name. */
const inlineName = "configInline";

function migrationFaults(
  migration: Migration,
  configMap: ConfigMap,
  options: LintOptions,
): MigrationFaults {
  const errors = migration.ok ? unfitNames(migration.objects, options) : migration.findings;
  // The document of values is written anew, so its lines are not the user's.
  const lineOf = configMap.metadata.name === inlineName ? textOf : textWithLine;
  const lines = [
    ...passedOver(configMap, errors).map((finding) => `warning: ${lineOf(finding)}\n`),
    ...errors.map((finding) => `${lineOf(finding)}\n`),
  ];
  return { refused: errors.length > 0, text: lines.join("") };
}

function titleOf({ metadata }: ConfigMap): { name: string; namespace: string } {
  return { name: metadata.name, namespace: metadata.namespace ?? "metallb-system" };
}

/** Faults that MetalLB refuses but a conversion ignores, such as a mistyped key. Its setting would be lost. */
function passedOver(configMap: ConfigMap, reported: readonly Finding[]): readonly Finding[] {
  const { name, namespace } = titleOf(configMap);
  const options = { name: `${namespace}/${name}`, generation: "late" } as const;
  const compiled = compileConfigMap(configMap.data?.["config"] ?? "", options);
  if (compiled.ok) return [];
  // The compiler of resources words a problem as that of the ConfigMap does, but names no element before it.
  const said = new Set(reported.map(({ message }) => message));
  return compiled.findings.filter(
    ({ message }, at) => !said.has(message) && !said.has(compiled.errors[at]!.problem),
  );
}

/** In a ConfigMap a pool can have any name, but the name of an object has a fixed syntax. */
function unfitNames(objects: readonly object[], options: LintOptions): readonly Finding[] {
  const { findings } = lintObjects(objects, options);
  const unfit = findings.filter(({ code, path }) => code === "CRD-1" && path === "metadata.name");
  return unfit.map(({ code, severity, subject, object, path, message, fix }) => {
    return { code, severity, subject, object, path, message, fix: `${fix} in the ConfigMap` };
  });
}

function textOf(finding: Finding): string {
  return printable(findingText(finding));
}

function textWithLine(finding: Finding): string {
  const place = finding.line === undefined ? "" : ` (line ${finding.line} of the document)`;
  return textOf(finding) + place;
}
