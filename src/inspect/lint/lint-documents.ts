/** Checks files as they are: it finds out which clusters they describe, and checks the objects of each. */
import { isRecord, firstFew, formatJson } from "../../base/index.ts";
import { isError } from "../../model/config/index.ts";
import { shortened } from "../../model/kube/index.ts";
import { looksUnfinished, mayBring, openNotes } from "./awaited-parts.ts";
import { withLaterSecrets } from "./later-secrets.ts";
import { reportOf, type LintReport } from "./lint-finding.ts";
import {
  asWarning,
  type ClusterFiles,
  type FileFinding,
  type FileTree,
  isBelow,
  isConfiguration,
  isEncrypted,
  isOfMetalLb,
  type Manifest,
  type ManifestFile,
  metadataOf,
  objectTitle,
  readRepository,
  type Repository,
  variableIn,
  withoutSops,
} from "../manifests/index.ts";
import { lintManifests, type LintOptions } from "./lint-manifests.ts";
import { findOwnNamespace } from "./own-namespace.ts";

export interface FileOptions extends Omit<LintOptions, "namespace"> {
  /** The namespace of MetalLB; undefined: taken from the objects. */
  readonly namespace: string | undefined;
}

/** Finds all faults in the files. `tree` has the further files that they may name. Throws only what that throws. */
export function lintDocuments(
  files: readonly ManifestFile[],
  options: FileOptions,
  tree?: FileTree,
): LintReport {
  const repository = readRepository(files, tree);
  const { clusters } = repository;
  const checked = clusters.map((cluster) => lintCluster(cluster, options));
  const findings = [
    ...withoutRepeats(repository.findings),
    ...withClusters(
      checked.map((cluster) => cluster.findings),
      clusters,
    ),
    ...withoutRepeats(findingsOutside(repository, options)),
  ];
  const names = firstFew(
    clusters.map(({ name }) => name),
    10,
  );
  const isEmpty =
    files.some(({ isFound }) => isFound) &&
    !findings.some(isError) &&
    !clusters.some(({ manifests }) => manifests.some(isConfiguration));
  const notes = new Set([
    ...(clusters.length > 1
      ? [`${clusters.length} clusters are checked, each for itself: ${names}`]
      : []),
    ...(isEmpty ? ["no configuration of MetalLB was found, so at most Services were checked"] : []),
    ...repository.notes,
    ...checked.flatMap((cluster) => [...cluster.assumptions, ...cluster.advice]),
  ]);
  const report = reportOf(findings, repository.passedOver);
  return { ...report, ...(notes.size > 0 && { notes: [...notes] }) };
}

/** The same for objects that a program has made. As JSON they are read many times faster. */
export function lintObjects(
  objects: readonly object[],
  options: FileOptions,
  file: Pick<ManifestFile, "isFound"> = {},
): LintReport {
  const text = objects.map(formatJson).join("\n---\n");
  return lintDocuments([{ ...file, name: "resources.yaml", text, isAmongMany: true }], options);
}

/** Objects that belong to no cluster with MetalLB. Those that nothing applies cannot break one. */
function findingsOutside(
  { elsewhere, unused }: Repository,
  options: FileOptions,
): readonly FileFinding[] {
  const alone = (manifests: readonly Manifest[]): readonly FileFinding[] =>
    lintCluster({ manifests, isPartial: true }, options).findings;
  const faults = unused.flatMap((manifests) => alone(manifests).filter(isError));
  return [...alone(elsewhere), ...faults.map(asWarning)];
}

/** A fault in a shared file is reported once. If only some clusters have it, the message names them. */
function withClusters(
  lists: readonly (readonly FileFinding[])[],
  clusters: readonly ClusterFiles[],
): readonly FileFinding[] {
  const all = clusters.flatMap(({ name }, index) =>
    (lists[index] ?? []).map((finding) => ({ name, finding })),
  );
  return [...Map.groupBy(all, ({ finding }) => findingKey(finding)).values()].flatMap((same) => {
    const names = [...new Set(same.map(({ name }) => name))];
    return same.slice(0, 1).map(({ name, finding }) => {
      const isClear = names.length === clusters.length || isBelow(finding.file ?? "", name);
      return isClear
        ? finding
        : { ...finding, message: `${finding.message} (for ${firstFew(names)})` };
    });
  });
}

/** A component is built again for each overlay. */
function withoutRepeats(findings: readonly FileFinding[]): readonly FileFinding[] {
  return [...new Map(findings.map((finding) => [findingKey(finding), finding])).values()];
}

function findingKey({
  file,
  line,
  column,
  severity,
  code,
  path,
  message,
  object,
}: FileFinding): string {
  return [file ?? object, line, column, severity, code, path, message].join("\n");
}

export interface CheckedCluster {
  /** The namespace of MetalLB. */
  readonly namespace: string;
  /** The objects as the cluster would get them, without those whose values are not known. */
  readonly manifests: readonly Manifest[];
  readonly findings: readonly FileFinding[];
  /** What was assumed or not examined. */
  readonly assumptions: readonly string[];
  /** Advice about BGP peers. */
  readonly advice: readonly string[];
}

/** Checks the objects of one cluster. */
export function lintCluster(
  cluster: Omit<ClusterFiles, "name">,
  options: FileOptions,
): CheckedCluster {
  const plain = withoutSops(cluster.manifests);
  const { namespace, note } =
    options.namespace === undefined
      ? findOwnNamespace(plain.manifests.map(({ object }) => object))
      : { namespace: options.namespace, note: undefined };
  const settled = plain.manifests.map((manifest) => withKnownNamespace(manifest, namespace));
  const manifests = withLaterSecrets(settled, namespace);
  const read = { manifests, findings: plain.findings, passedOver: [] };
  const report = lintManifests(read, { ...options, namespace });
  const named = new Set(manifests.filter(({ isFound }) => !isFound).map(({ file }) => file));
  const patches = new Map(
    manifests.flatMap((manifest) =>
      manifest.awaitedPatch ? [[titleOf(manifest, namespace), manifest.awaitedPatch] as const] : [],
    ),
  );
  const sourceOf = (finding: FileFinding): string | undefined =>
    (looksUnfinished(finding) ? patches.get(finding.object) : undefined) ??
    cluster.awaited?.find((source) => mayBring(source, finding));
  const {
    known = [],
    unknown = [],
    open = [],
  } = Object.groupBy(report.findings, (finding) => {
    const isOpen = !named.has(finding.file ?? "") && variableOf(finding) !== undefined;
    if (isOpen || isEncrypted(finding.value)) return "unknown";
    return sourceOf(finding) === undefined ? "known" : "open";
  });
  const unfinished = open.filter((finding) => isError(finding) && !finding.isTransient);
  // The missing object may be among those that could not be built or decrypted.
  const mayExist = ({ isTransient = false, code }: FileFinding): boolean =>
    isTransient && (cluster.isPartial || (plain.hidesSome && code === "CFG-23"));
  return {
    namespace,
    manifests: withoutObjectsOf([...unknown, ...unfinished], manifests, namespace),
    findings: known.map((finding) => (mayExist(finding) ? asWarning(finding) : finding)),
    assumptions: [
      ...(note === undefined ? [] : [note]),
      ...variableNotes(unknown),
      ...openNotes(open, sourceOf),
    ],
    advice: report.notes ?? [],
  };
}

function variableOf({ value, message }: FileFinding): string | undefined {
  return variableIn(value ?? message);
}

/** A template names the namespace by a placeholder. It is taken for the right one, so that the rest is checked. */
function withKnownNamespace(manifest: Manifest, namespace: string): Manifest {
  if (!isOfMetalLb(manifest)) return manifest;
  const { metadata } = manifest.object;
  const given = metadataOf(manifest.object).namespace;
  const isUnknown = isEncrypted(given) || (manifest.isFound && variableIn(given) !== undefined);
  if (!isUnknown || !isRecord(metadata)) return manifest;
  return { ...manifest, object: { ...manifest.object, metadata: { ...metadata, namespace } } };
}

function withoutObjectsOf(
  findings: readonly FileFinding[],
  manifests: readonly Manifest[],
  namespace: string,
): readonly Manifest[] {
  if (findings.length === 0) return manifests;
  const titles = new Set(findings.map(({ object }) => object));
  return manifests.filter((manifest) => !titles.has(titleOf(manifest, namespace)));
}

function titleOf(manifest: Manifest, namespace: string): string {
  return objectTitle(manifest, manifest.kind === "Service" ? "default" : namespace);
}

function variableNotes(findings: readonly FileFinding[]): readonly string[] {
  const places = findings.flatMap((finding) => {
    const name = variableOf(finding);
    return name === undefined ? [] : [`${shortened(name)} in ${finding.file}:${finding.line}`];
  });
  if (places.length === 0) return [];
  return [
    `not checked or planned, as the files have no value for it: ${firstFew([...new Set(places)])}`,
  ];
}
