/** The files of a repository during its builds: each is parsed once, and what is used for what is recorded. */
import type { FileFinding } from "../file-finding.ts";
import type { ManifestFile, FieldPositions } from "../manifest.ts";
import { readManifests, type ReadManifests } from "../read-manifests.ts";
import {
  isKustomization,
  joinPath,
  kustomizationNames,
  type FileTree,
} from "../repository/file-tree.ts";
import type { Unreadable } from "../text-findings.ts";
import { parseDocuments, sourceAt } from "../yaml/yaml-documents.ts";
import { manifestOfTraced, textAt, traced, type Traced } from "./traced.ts";

/** Something that a build needs and that is not built here. */
export interface Gap {
  readonly at: Traced;
  readonly what: string;
}

export class BuildFiles {
  readonly tree: FileTree;
  /** The files whose objects are applied, and the kustomizations that are part of something else. */
  readonly included = new Set<ManifestFile>();
  /** The files that builds read in other ways, such as patches. */
  readonly inputs = new Set<ManifestFile>();
  readonly findings: FileFinding[] = [];
  readonly gaps: Gap[] = [];
  readonly #read = new Map<ManifestFile, ReadManifests>();
  readonly #kustomized = new Set<ManifestFile>();

  constructor(tree: FileTree) {
    this.tree = tree;
  }

  read(file: ManifestFile): ReadManifests {
    const read = this.#read.get(file) ?? readManifests([file]);
    this.#read.set(file, read);
    return read;
  }

  /** Reads the file as Kustomize does, which also counts for its findings from now on. */
  readKustomized(file: ManifestFile): ReadManifests {
    if (this.#kustomized.has(file)) return this.read(file);
    this.#kustomized.add(file);
    const isAlike =
      this.#read.get(file)?.findings.length === 0 &&
      !/[\s,[](?:y|n|yes|no|on|off)(?:[\s,:\]}]|$)/i.test(file.text);
    if (!isAlike) this.#read.set(file, readManifests([{ ...file, isKustomized: true }]));
    return this.read(file);
  }

  kustomizationIn(directory: string): ManifestFile | undefined {
    for (const name of kustomizationNames) {
      const file = this.tree.file(joinPath(directory, name));
      if (file !== undefined && isKustomization({ ...file, name })) return file;
    }
    return undefined;
  }
}

/** The documents of a file that are not empty. */
export function documentsOfFile(file: ManifestFile): readonly Traced[] | Unreadable {
  const parsed = parseDocuments(file.text, file);
  if ("problem" in parsed) return parsed;
  const documents = parsed.documents.filter(({ json }) => json !== null);
  return documents.map((document) => traced(document.json, sourceAt(file.name, document.parsed)));
}

/** The same for YAML that is the text of a field. Positions are those in the file of the field. */
export function documentsOfField(field: Traced): readonly Traced[] | Unreadable {
  const outer = manifestOfTraced(field);
  const documents = documentsOfFile({ name: outer.file, text: textAt(field), isKustomized: true });
  if ("problem" in documents) return { ...documents, ...outer.positionInside("", documents) };
  return documents.map(({ json, source: inner }) => {
    const source: FieldPositions = {
      file: outer.file,
      positionOf: (path) => outer.positionInside("", inner.positionOf(path)),
      positionInside: (path, at) => outer.positionInside("", inner.positionInside(path, at)),
    };
    return traced(json, source);
  });
}

/** The source of a value that is the whole text of a file. */
export function wholeFile({ name }: ManifestFile): FieldPositions {
  return {
    file: name,
    positionOf: () => ({ line: 1, column: 1 }),
    positionInside: (_path, inner) => inner,
  };
}
