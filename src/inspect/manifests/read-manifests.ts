/** Reads the objects of YAML and JSON files like kubectl does, and keeps their positions. */
import { isRecord, type Json, type JsonObject } from "../../base/index.ts";
import type { FileFinding } from "./file-finding.ts";
import { largeInputBytes, type PlacedDocument, readLargeFile } from "./large-files.ts";
import { isChecked, type Manifest, type ManifestFile, type FieldPositions } from "./manifest.ts";
import {
  foreign,
  isBareDocument,
  isMeantForUs,
  isTemplate,
  looksChecked,
  mayBeUsed,
  noObject,
  nothing,
  oldLineEnds,
  repeatedKey,
  unreadable,
  type Unreadable,
} from "./text-findings.ts";
import { parseDocuments, sourceAt } from "./yaml/yaml-documents.ts";

export interface ReadManifests {
  readonly manifests: readonly Manifest[];
  /** Findings about text that could not be read. */
  readonly findings: readonly FileFinding[];
  /** Files in directories that contain no objects, such as the templates and values of a chart. */
  readonly passedOver: readonly string[];
}

/**
 * Returns the objects of all files in their order: one for each document, or the items of a `List`. Empty documents
 * have none. A syntax error skips its whole file. Never throws.
 */
export function readManifests(files: readonly ManifestFile[]): ReadManifests {
  const read = files.map(readFile);
  return {
    manifests: read.flatMap(({ manifests }) => manifests),
    findings: read.flatMap(({ findings }) => findings),
    passedOver: read.flatMap(({ passedOver }) => passedOver),
  };
}

function readFile(file: ManifestFile): ReadManifests {
  const { name, isFound = false } = file;
  if (file.isForeign) return { manifests: [], findings: [foreign(file)], passedOver: [] };
  const documents = documentsOf(file);
  if ("problem" in documents) return broken(file, documents);
  if (!isFound && documents.every(({ json }) => json === null)) {
    return { manifests: [], findings: [nothing(name)], passedOver: [] };
  }
  const read = objectsIn(documents, file);
  if (!hasOldLineEnds(file.text)) return read;
  return { ...read, findings: [oldLineEnds(name), ...read.findings] };
}

function documentsOf(file: ManifestFile): readonly PlacedDocument[] | Unreadable {
  const isLarge = file.isAmongMany === true || file.text.length > largeInputBytes;
  const read = isLarge ? readLargeFile(file) : undefined;
  if (read !== undefined && (!("problem" in read) || read.isTooLarge)) return read;
  // A part that is wrong alone may be right in its file, where the outline has mistaken its borders.
  const parsed = parseDocuments(file.text, file);
  if ("problem" in parsed) return parsed.isTooLarge && read !== undefined ? read : parsed;
  return parsed.documents.map(({ json, repeats, parsed: tree }) => ({
    json,
    repeats,
    sourceAt: (at) => sourceAt(file.name, tree, at),
  }));
}

/** REPO-1: in a directory only the files of MetalLB and of Services have to be right. */
function broken({ name, text, isFound = false }: ManifestFile, fault: Unreadable): ReadManifests {
  // Valid YAML may have a template in a block of text, but no line of it begins with one.
  const isUnrendered = fault.isTooLarge ? /^\{[{%]/m.test(text) : isTemplate(text, fault.line);
  const isOthers = isFound && !(fault.isTooLarge ? mayBeUsed(text) : looksChecked(text));
  if ((isFound && isUnrendered) || (isOthers && !text.includes("apiVersion"))) {
    return { manifests: [], findings: [], passedOver: [name] };
  }
  const finding = unreadable(name, fault, isUnrendered);
  const severity = isOthers ? "warning" : "error";
  return { manifests: [], findings: [{ ...finding, severity }], passedOver: [] };
}

function objectsIn(documents: readonly PlacedDocument[], file: ManifestFile): ReadManifests {
  const { name, text, isFound = false } = file;
  const manifests: Manifest[] = [];
  const others: { readonly json: Json; readonly finding: FileFinding }[] = [];
  const findings: FileFinding[] = [];
  for (const { json, sourceAt: positionsAt, repeats } of documents) {
    const first = manifests.length;
    for (const { at, json: object } of objectsOf(json, "")) {
      const source = positionsAt(at);
      const manifest = manifestOf(object, source, isFound);
      if (manifest !== undefined) manifests.push(manifest);
      else others.push({ json: object, finding: noObject(object, name, source.positionOf("")) });
    }
    if (repeats.length > 0 && manifests.slice(first).some(isChecked)) {
      findings.push(...repeats.slice(0, 10).map((position) => repeatedKey(file, position)));
    }
  }
  const reported = others.filter(({ json }) => !isFound || isMeantForUs(json));
  if (manifests.length === 0 && reported.length === 0 && others.length > 0) {
    return { manifests, findings: [], passedOver: [name] };
  }
  if (documents.length === 1 && others.some(({ json }) => isBareDocument(json))) {
    manifests.push(bareDocument(name, text));
  }
  findings.push(...reported.map(({ finding }) => finding));
  return { manifests, findings, passedOver: [] };
}

/** A document, or the items of a list of objects, each with its path in the document. */
function objectsOf(
  json: Json,
  at: string,
): readonly { readonly at: string; readonly json: Json }[] {
  if (json === null) return [];
  if (!isRecord(json)) return [{ at, json }];
  const { apiVersion, kind, items } = json;
  if (kind === "ConfigMap") {
    const inside = objectsOfValues(json).map((embedded) => ({
      at: `${at}${at && "."}data`,
      json: embedded,
    }));
    return [{ at, json }, ...inside];
  }
  if (typeof kind !== "string" || !kind.endsWith("List")) return [{ at, json }];
  if (!Array.isArray(items)) return items === null ? [] : [{ at, json }];
  // The API server leaves kind and version out of the items of a list such as `ServiceList`.
  const head = kind !== "List" && apiVersion && { apiVersion, kind: kind.slice(0, -4) };
  return items.flatMap((item, index) => {
    const whole = head && isRecord(item) ? { ...head, ...item } : item;
    return objectsOf(whole, `${at}${at && "."}items[${index}]`);
  });
}

/** INS-63: the rendered chart has the pools and peers of its values in a ConfigMap, from which a Job writes them. */
function objectsOfValues({ data, metadata }: JsonObject): readonly Json[] {
  // An export of a cluster has the objects themselves.
  if (isRecord(metadata) && "uid" in metadata) return [];
  const text = isRecord(data) ? data["configuration.json"] : undefined;
  if (typeof text !== "string" || !text.includes('"protectAddressesInUse"')) return [];
  const parsed = parseDocuments(text);
  const json = "problem" in parsed ? undefined : parsed.documents[0]?.json;
  return isRecord(json) && Array.isArray(json["objects"]) ? json["objects"] : [];
}

function manifestOf(json: Json, source: FieldPositions, isFound: boolean): Manifest | undefined {
  if (!isRecord(json)) return undefined;
  const { apiVersion, kind } = json;
  if (typeof apiVersion !== "string" || typeof kind !== "string") return undefined;
  return { ...source, apiVersion, kind, object: json, isFound };
}

/** Creates the ConfigMap to which the document belongs. */
function bareDocument(file: string, text: string): Manifest {
  const apiVersion = "v1";
  const kind = "ConfigMap";
  return {
    file,
    apiVersion,
    kind,
    object: { apiVersion, kind, metadata: { name: "config" }, data: { config: text } },
    isBare: true,
    positionOf: () => ({ line: 1, column: 1 }),
    positionInside: (_path, inner) => inner,
  };
}

/** kubectl recognizes a separator only after a line feed, so it would read only the first document. */
function hasOldLineEnds(text: string): boolean {
  return /\r(?!\n)---/.test(text) && !text.includes("\n");
}
