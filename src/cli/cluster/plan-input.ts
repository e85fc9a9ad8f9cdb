/** The input of a plan: objects from files or from a cluster, and all faults in them. */
import { fieldAt, firstFew } from "../../base/index.ts";
import { lintCluster } from "../../inspect/lint/index.ts";
import {
  type ClusterFiles,
  type FileFinding,
  isChecked,
  isLoadBalancer,
  type Manifest,
  metadataOf,
  objectTitle,
  readRepository,
  type Repository,
  withStoredServices,
  manifestSubject,
} from "../../inspect/manifests/index.ts";
import { type KubeObject, subjectTitle } from "../../model/kube/index.ts";
import {
  viewCluster,
  type ClusterView,
  type Plan,
  type PlanFinding,
} from "../../inspect/plan/index.ts";
import { readCluster, type ClusterPlace } from "./read-cluster.ts";
import { readFiles } from "../files/read-files.ts";
import { diskTree } from "../files/read-tree.ts";
import { refuseBeyondLimits, refuseUnreadNamed, unreadAmong } from "../files/unread-files.ts";
import { relative } from "node:path";
import { UnreadableError } from "../terminal/verb-program.ts";

export const bgpTypes = ["native", "frr", "frr-k8s", "metallb-native"] as const;

export interface PlanInput {
  /** The directory by which users know the cluster. */
  readonly name: string;
  /** The namespace of MetalLB. */
  readonly namespace: string;
  /** What was assumed about the files, or left out. */
  readonly notes: readonly string[];
  /** The findings about files whose objects are missing. */
  readonly unread: readonly FileFinding[];
  readonly view: ClusterView;
  /** The one that was given with the options. */
  readonly snapshot: ClusterPlace["snapshot"];
  /** Findings about files with their positions: syntax, schema, and the configuration as a whole. */
  readonly findings: readonly PlanFinding[];
  /** The same for a part of a cluster. Objects that are missing here may exist in the cluster. */
  readonly findingsOfPart: readonly PlanFinding[];
  /** Adds the position in the files to a finding, if they contain its object. */
  readonly placed: (finding: PlanFinding) => PlanFinding;
}

export interface InputOptions extends ClusterPlace {
  /** Undefined: the input decides. */
  readonly bgpType: (typeof bgpTypes)[number] | undefined;
  /** The files decide in which namespace MetalLB runs, instead of `namespace`. */
  readonly findsNamespace?: boolean;
  /** The sources are those of `--against`, whose findings are not shown. So a named file must be readable (REPO-15). */
  readonly isAgainst?: boolean;
}

/** The word that stands for the cluster in a list of paths. */
export const clusterWord = "cluster";

/** Like `readPlanInputs`, for sources that must describe one cluster. */
export async function readPlanInput(
  sources: readonly string[],
  options: InputOptions,
  env: NodeJS.ProcessEnv,
): Promise<PlanInput> {
  const inputs = await readPlanInputs(sources, options, env);
  const [only] = inputs;
  if (only === undefined || inputs.length > 1) throw severalClusters(inputs);
  return only;
}

function severalClusters(clusters: readonly { readonly name: string }[]): UnreadableError {
  const names = firstFew(
    clusters.map(({ name }) => name),
    10,
  );
  return new UnreadableError(
    `the files are for ${clusters.length} clusters (${names}): give the directories of one`,
  );
}

/**
 * Reads all sources, and returns an input for each cluster that they describe. If two objects have the same name, the
 * one from the later source counts; files count after the cluster. Throws `UnreadableError`.
 */
async function readPlanInputs(
  sources: readonly string[],
  options: InputOptions,
  env: NodeJS.ProcessEnv,
): Promise<readonly PlanInput[]> {
  const paths = sources.filter((source) => source !== clusterWord);
  const stored = paths.length < sources.length ? await readCluster(options, env) : undefined;
  const parts: Repository[] = [];
  for (const path of paths) {
    const files = await readFiles([path]);
    const part = readRepository(files, diskTree([path], files));
    refuseBeyondLimits(part.findings);
    if (options.isAgainst) refuseUnreadNamed(part.findings, files);
    parts.push(part);
  }
  const [forked, ...more] = parts.filter(({ clusters }) => clusters.length > 1);
  if (forked !== undefined && (more.length > 0 || stored !== undefined))
    throw severalClusters(forked.clusters);
  return (forked?.clusters ?? [undefined]).map((chosen) => {
    const clusters = parts.flatMap((part) => (part === forked && chosen ? chosen : part.clusters));
    return inputOf({ name: (chosen ?? clusters[0])?.name ?? "", parts, clusters, stored }, options);
  });
}

interface Sources {
  readonly name: string;
  readonly parts: readonly Repository[];
  /** What each of the parts has for this cluster. */
  readonly clusters: readonly ClusterFiles[];
  /** The objects of the API server, if it is a source. */
  readonly stored: readonly KubeObject[] | undefined;
}

function inputOf({ name, parts, clusters, stored }: Sources, options: InputOptions): PlanInput {
  const cluster = {
    manifests: withoutReplaced(clusters, options.namespace),
    isPartial: clusters.some(({ isPartial }) => isPartial),
  };
  const given = options.findsNamespace ? undefined : options.namespace;
  const { namespace, ...checked } = lintCluster(cluster, { ...options, namespace: given });
  const { manifests, unclear } = withStoredServices(
    withoutWrittenEndpoints(checked.manifests).filter((manifest) => isPlanned(manifest, namespace)),
    stored ?? options.snapshot?.all("Service")?.values() ?? [],
  );
  const written = manifests.map(({ object }) => object as unknown as KubeObject);
  const { view, findings } = viewCluster([...(stored ?? []), ...written], {
    ...options,
    namespace,
  });
  const linted = [
    ...parts.flatMap((part) => part.findings),
    // The plan finds HINT-14 and HINT-15 itself, for the class that it is made for.
    ...checked.findings.filter(({ code }) => !["HINT-3", "HINT-14", "HINT-15"].includes(code)),
  ];
  const placed = placer(manifests, namespace);
  const malformed = findings.map(placed);
  const findingsOfPart = [...linted.filter(isAboutOneObject), ...malformed];
  return {
    name,
    namespace,
    notes: [
      ...parts.flatMap(({ notes }) => notes),
      ...checked.assumptions,
      ...repeatNotes(manifests),
      ...(unclear.length === 0
        ? []
        : [
            `not planned, as it is not clear which Services of the cluster their values are for: ${firstFew(unclear)}`,
          ]),
    ],
    unread: unreadAmong(parts.flatMap((part) => part.findings)),
    view,
    snapshot: options.snapshot,
    findings: stored === undefined ? [...linted, ...malformed] : findingsOfPart,
    findingsOfPart,
    placed,
  };
}

/** The Secrets and ConfigMaps of other products say nothing about those of MetalLB. */
function isPlanned(manifest: Manifest, namespace: string): boolean {
  if (manifest.kind !== "Secret" && manifest.kind !== "ConfigMap") return true;
  const { name, namespace: own } = metadataOf(manifest.object);
  if (manifest.kind === "Secret") return (own ?? namespace) === namespace;
  return !manifest.isFound || own === namespace || isChecked(manifest) || name === "bgpextras";
}

/**
 * A repository has endpoints only for Services without a selector. A plan would conclude from them that all other
 * Services have none.
 */
function withoutWrittenEndpoints(all: readonly Manifest[]): readonly Manifest[] {
  const isEndpoints = ({ kind, isFound }: Manifest): boolean =>
    isFound === true && kind.startsWith("Endpoint");
  const selecting = all.filter(
    (manifest) =>
      manifest.isFound && isLoadBalancer(manifest) && fieldAt(manifest.object, "spec", "selector"),
  );
  const names = new Set<unknown>(selecting.map(({ object }) => metadataOf(object).name));
  const isOfCluster = ({ object }: Manifest): boolean =>
    fieldAt(object, "metadata", "uid") !== undefined ||
    names.has(
      fieldAt(object, "metadata", "labels", "kubernetes.io/service-name") ??
        metadataOf(object).name,
    );
  if (names.size === 0 || all.filter(isEndpoints).some(isOfCluster)) return all;
  return all.filter((manifest) => !isEndpoints(manifest));
}

/** Overlays of an application often have the same Service. */
function repeatNotes(manifests: readonly Manifest[]): readonly string[] {
  const services = manifests.filter((manifest) => manifest.isFound && isLoadBalancer(manifest));
  const repeated = [...Map.groupBy(services, (service) => objectTitle(service, "default"))].filter(
    ([, all]) => all.length > 1,
  );
  if (repeated.length === 0) return [];
  return [
    `the last of several versions is planned of ${firstFew(repeated.map(([title]) => title))}`,
  ];
}

/** An object replaces that of an earlier source. Two objects with one name in the same source are a fault. */
function withoutReplaced(parts: readonly ClusterFiles[], namespace: string): readonly Manifest[] {
  if (parts.length === 1) return parts[0]?.manifests ?? [];
  const later = new Set<string>();
  const kept = parts.toReversed().map(({ manifests }) => {
    const keys = manifests.map((manifest) => objectTitle(manifest, homeOf(manifest, namespace)));
    const rest = manifests.filter((_, index) => !later.has(keys[index] ?? ""));
    for (const key of keys) later.add(key);
    return rest;
  });
  return kept.toReversed().flat();
}

/** The namespace of objects that do not name one. */
function homeOf({ kind }: Manifest, namespace: string): string {
  return ["Service", "EndpointSlice", "Endpoints"].includes(kind) ? "default" : namespace;
}

function placer(manifests: readonly Manifest[], namespace: string): PlanInput["placed"] {
  const homes = new Map<string, Manifest>();
  for (const manifest of manifests) {
    const subject = manifestSubject(manifest, homeOf(manifest, namespace));
    homes.set(subjectTitle(subject), manifest);
    // Findings about objects of a wrong shape contain no namespace.
    homes.set(subjectTitle({ kind: subject.kind, name: subject.name }), manifest);
  }
  return (finding) => {
    const home = finding.file === undefined ? homes.get(finding.object) : undefined;
    return home === undefined || finding.line !== undefined
      ? finding
      : { ...finding, file: home.file, ...home.positionOf(finding.path) };
  };
}

/** The plan with the findings about its input. A fault that both report appears once, with its position. */
export function withInputFindings(
  plan: Plan,
  { findings, placed }: Pick<PlanInput, "findings" | "placed">,
): Plan {
  const reported = new Set(findings.map(({ code, object }) => `${code} ${object}`));
  const rest = plan.findings.filter(({ code, object }) => !reported.has(`${code} ${object}`));
  return { ...plan, findings: [...findings, ...rest.map(placed)] };
}

function isAboutOneObject({ code }: FileFinding): boolean {
  return /^(?:CRD-|YAML$|REPO-7$|WH-3$|HINT-5$)/.test(code);
}

export interface PlanCase {
  readonly given: PlanInput;
  /** Undefined without `--against`. */
  readonly before: PlanInput | undefined;
}

interface PlanSources {
  readonly file: readonly string[];
  readonly against: string | undefined;
}

/** The clusters to plan, each with the state to compare it with (REPO-9). Throws `UnreadableError`, also if the two sides do not have the same clusters. */
export async function readPlanCases(
  { file, against }: PlanSources,
  options: InputOptions,
  env: NodeJS.ProcessEnv,
): Promise<readonly PlanCase[]> {
  const befores =
    against === undefined
      ? []
      : await readPlanInputs([against], { ...options, isAgainst: true }, env);
  const [only] = befores.length === 1 ? befores : [];
  // A change of files does not move MetalLB, so objects that it puts elsewhere are faults.
  const isSettled = only !== undefined && only.view.resources.pools.length > 0;
  const own = isSettled
    ? { ...options, namespace: only.namespace, findsNamespace: false }
    : options;
  const givens = await readPlanInputs(file, own, env);
  if (against === undefined || (only !== undefined && givens.length === 1)) {
    return givens.map((given) => ({ given, before: only }));
  }
  const byDirectory = new Map(befores.map((before) => [relative(against, before.name), before]));
  return givens.map((given) => {
    const before = file.map((path) => byDirectory.get(relative(path, given.name))).find(Boolean);
    if (before !== undefined && givens.length === befores.length) return { given, before };
    throw severalClusters(givens.length > befores.length ? givens : befores);
  });
}
