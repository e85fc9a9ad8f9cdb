/** The objects by which Flux, Argo CD and k3s install a chart, with the values that the files have for it (REPO-11). */
import { isRecord, type Json } from "../../../base/index.ts";
import {
  completed,
  itemsAt,
  maxDepth,
  merged,
  partAt,
  partsOf,
  placeOfPart,
  textAt,
  traced,
  type Traced,
  valued,
  withPart,
} from "../kustomize/traced.ts";
import { type Manifest, type ManifestFile, metadataOf, type FieldPositions } from "../manifest.ts";
import type { FileFinding } from "../file-finding.ts";
import { mayBeUsed, unreadable } from "../text-findings.ts";
import { parseDocuments, sourceAt } from "../yaml/yaml-documents.ts";
import { type FileTree, joinPath } from "./file-tree.ts";

export interface HelmRelease {
  readonly name: string;
  /** Empty if the files do not say. */
  readonly namespace: string;
  readonly chart: string;
  /** Of all sources together; undefined if there is none. */
  readonly values: Traced | undefined;
}

export interface ValueSources {
  /** The objects that are applied with the release. */
  readonly beside: readonly Manifest[];
  readonly tree: FileTree;
  /** Gets the files of values that were read. */
  readonly used: Set<ManifestFile>;
  /** Gets a finding for each file of values that may matter, and is beyond a limit. */
  readonly refused?: Map<ManifestFile, FileFinding>;
}

export function helmReleasesOf(manifest: Manifest, sources: ValueSources): readonly HelmRelease[] {
  const { apiVersion, kind, object } = manifest;
  const node = traced(object, manifest);
  if (kind === "HelmRelease") return [fluxRelease(node, sources)];
  if (kind === "Application" && apiVersion.startsWith("argoproj.io/"))
    return argoReleases(node, sources);
  if (!apiVersion.startsWith("helm.cattle.io/")) return [];
  const { name, namespace = "" } = metadataOf(object);
  const spec = partAt(node, "spec");
  const layers = [
    valuesInText(partAt(spec, "valuesContent")),
    ...settings(partsOf(partAt(spec, "set"))),
  ];
  const chart = textAt(spec, "chart") || name;
  return [
    {
      name,
      namespace: textAt(spec, "targetNamespace") || namespace,
      chart,
      values: mergedAll(layers),
    },
  ];
}

function fluxRelease(node: Traced, { beside }: ValueSources): HelmRelease {
  const spec = partAt(node, "spec");
  const own = textAt(node, "metadata", "name");
  const target = textAt(spec, "targetNamespace");
  // Values in Secrets are never used, as a finding would show them.
  const stored = itemsAt(spec, "valuesFrom").map((from) => {
    if (textAt(from, "kind") !== "ConfigMap" || partAt(from, "targetPath")) return undefined;
    const found = beside.find(
      ({ kind, object }) =>
        kind === "ConfigMap" && metadataOf(object).name === textAt(from, "name"),
    );
    const key = textAt(from, "valuesKey") || "values.yaml";
    return found && valuesInText(partAt(completed(traced(found.object, found)), "data", key));
  });
  return {
    name: textAt(spec, "releaseName") || (target === "" ? own : `${target}-${own}`),
    namespace: target || textAt(node, "metadata", "namespace"),
    chart: textAt(spec, "chart", "spec", "chart") || textAt(spec, "chartRef", "name"),
    values: mergedAll([...stored, partAt(spec, "values")]),
  };
}

function argoReleases(node: Traced, { tree, used, refused }: ValueSources): readonly HelmRelease[] {
  const spec = partAt(node, "spec");
  const tops = tree.tops(node.source.file);
  const fileAt = (path: string) => tops.map((top) => tree.file(joinPath(top, path))).find(Boolean);
  return [partAt(spec, "source"), ...itemsAt(spec, "sources")].flatMap((source) => {
    const helm = partAt(source, "helm");
    const path = textAt(source, "path");
    const isLocal = path !== "" && fileAt(`${path}/Chart.yaml`) !== undefined;
    if (helm === undefined && !isLocal && textAt(source, "chart") === "") return [];
    // `$NAME/` stands for the top of another source, which is usually this repository.
    const named = itemsAt(helm, "valueFiles").map((item) => textAt(item));
    const files = [...(isLocal ? ["values.yaml"] : []), ...named].flatMap(
      (name) => fileAt(name.startsWith("$") ? name.replace(/^[^/]*/, "") : `${path}/${name}`) ?? [],
    );
    for (const file of files) used.add(file);
    const parameters = itemsAt(helm, "parameters").flatMap((item) => {
      const value = partAt(item, "value");
      return value === undefined ? [] : [[textAt(item, "name"), value] as const];
    });
    const inline = partAt(helm, "valuesObject") ?? valuesInText(partAt(helm, "values"));
    return {
      name: textAt(helm, "releaseName") || textAt(node, "metadata", "name"),
      namespace: textAt(spec, "destination", "namespace"),
      chart: textAt(source, "chart") || path,
      values: mergedAll([...files.map((file) => valuesInFile(file, refused)), inline, ...settings(parameters)]),
    };
  });
}

/** As `--set` takes them: `a.b\.c` is the key `b.c` below `a`. */
function settings(pairs: Iterable<readonly [string, Traced]>): readonly Traced[] {
  return [...pairs].map(([path, value]) => {
    const keys = path.split(/(?<!\\)\./, maxDepth).map((key) => key.replaceAll("\\.", "."));
    return withPart(valued(value, {}), keys, value);
  });
}

/** A chart that only wraps others, which an ApplicationSet or a script installs. Undefined for any other file. */
export function wrapperRelease(file: ManifestFile, tree: FileTree, refused?: ValueSources["refused"]): HelmRelease | undefined {
  const chart = /(?:^|[/\\])values\.yaml$/.test(file.name)
    ? tree.file(joinPath(file.name, "../Chart.yaml"))
    : undefined;
  const head = chart && valuesInFile(chart);
  if (itemsAt(head, "dependencies").length === 0) return undefined;
  const name = textAt(head, "name");
  return { name, namespace: "", chart: name, values: valuesInFile(file, refused) };
}

function valuesInFile(file: ManifestFile, refused?: ValueSources["refused"]): Traced | undefined {
  const read = parseDocuments(file.text, file);
  if ("problem" in read && read.isTooLarge && mayBeUsed(file.text)) refused?.set(file, unreadable(file.name, read, false));
  const [first] = "problem" in read ? [] : read.documents;
  return first && traced(first.json, sourceAt(file.name, first.parsed));
}

/** Positions in the text become positions in the file around it. */
function valuesInText(node: Traced | undefined): Traced | undefined {
  if (typeof node?.json !== "string") return node;
  const inner = valuesInFile({ name: "", text: node.json });
  if (inner === undefined) return undefined;
  const positionOf: FieldPositions["positionOf"] = (path) => {
    const { line, column } = inner.source.positionOf(path);
    return node.source.positionInside(node.path, { line, column });
  };
  return traced(inner.json, {
    file: placeOfPart(node).file,
    positionOf,
    positionInside: positionOf,
  });
}

function mergedAll(layers: readonly (Traced | undefined)[]): Traced | undefined {
  const maps = layers.filter((layer): layer is Traced => isRecord(layer?.json as Json));
  return maps.length === 0 ? undefined : maps.reduce((base, over) => merged(base, over));
}
