/** One object of a file, with the position of each field. */
import { fieldAt, isRecord, textOf, type Json, type JsonObject } from "../../base/index.ts";
import { subjectTitle, type Subject } from "../../model/kube/index.ts";

export interface ManifestFile {
  /** A path, or another name by which users recognize the text. */
  readonly name: string;
  readonly text: string;
  /**
   * True for files that were found in a directory, where files of other programs are normal; false for files that the user
   * named.
   */
  readonly isFound?: boolean;
  /** The file is not valid UTF-8, so `text` was decoded as Latin-1. */
  readonly isForeign?: boolean;
  /** The file lies directly in a directory that the user named. */
  readonly isAtTop?: boolean;
  /** Kustomize reads the file. Unlike kubectl it takes `yes` and `no` for texts, and refuses a key that is given twice. */
  readonly isKustomized?: boolean;
  /** The files together are large input (REPO-13). */
  readonly isAmongMany?: boolean;
  /** The memory that the program may use, which lowers the limits if it is little. */
  readonly heapBytes?: number;
}

/** Lines and columns are counted from 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** Where the fields of a value were written. A position names its own file if that is another one, such as a patch. */
export interface FieldPositions {
  readonly file: string;
  /** The position of the field, or of the nearest existing field around it: `spec.addresses[1]`. */
  readonly positionOf: (path: string) => Position & { readonly file?: string };
  /** Converts a position in the text of a field to a position in the file. */
  readonly positionInside: (path: string, inner: Position) => Position & { readonly file?: string };
  /** Only the head of this object was read (REPO-13). Reads all of it; undefined if that fails. */
  readonly whole?: () => (FieldPositions & { readonly object: JsonObject }) | undefined;
}

export interface Manifest extends FieldPositions {
  readonly apiVersion: string;
  readonly kind: string;
  readonly object: JsonObject;
  /** The document had no ConfigMap, so one was created around it. */
  readonly isBare?: true;
  /** The user did not name the file: it was found in a directory, or a kustomization names it. */
  readonly isFound?: boolean;
  /** The path of a patch that may be for this object, and that is made at deployment. */
  readonly awaitedPatch?: string;
  /** The Helm release or Gateway that would make this Service. Its name is a guess, and most of its fields are missing. */
  readonly impliedBy?: string;
}

type Head = Pick<Manifest, "apiVersion" | "kind">;

export function isOfMetalLb({ apiVersion }: Head): boolean {
  return apiVersion.startsWith("metallb.io/");
}

export function isService({ apiVersion, kind }: Head): boolean {
  return apiVersion === "v1" && kind === "Service";
}

export function isLoadBalancer(manifest: Manifest): boolean {
  return isService(manifest) && fieldAt(manifest.object, "spec", "type") === "LoadBalancer";
}

/** Whether the object is part of MetalLB's configuration: a custom resource, or the ConfigMap of older releases. */
export function isConfiguration(manifest: Head & Pick<Manifest, "object">): boolean {
  if (isOfMetalLb(manifest)) return !/^MetalLB$|Status$|State$/.test(manifest.kind);
  if (manifest.kind !== "ConfigMap" || metadataOf(manifest.object).name !== "config") return false;
  const text = fieldAt(manifest.object, "data", "config");
  return typeof text === "string" && /address-pools|peer-asn/.test(text);
}

/** Whether faults of the object are errors. */
export function isChecked(manifest: Head & Pick<Manifest, "object">): boolean {
  return isService(manifest) || isOfMetalLb(manifest) || isConfiguration(manifest);
}

/** All texts in a value, at any depth. */
export function textsIn(json: Json | undefined): readonly string[] {
  if (typeof json === "string") return [json];
  return typeof json === "object" && json !== null ? Object.values(json).flatMap(textsIn) : [];
}

/** `namespace` is that of an object that names none. */
export function manifestSubject({ kind, object }: Manifest, namespace: string): Subject {
  const { name, namespace: own } = metadataOf(object);
  return { kind, namespace: own ?? namespace, name };
}

/** `Kind namespace/name`, as in findings. */
export function objectTitle(manifest: Manifest, namespace: string): string {
  return subjectTitle(manifestSubject(manifest, namespace));
}

/** The name and namespace of an object of any shape. */
export function metadataOf({ metadata }: JsonObject): {
  name: string;
  namespace: string | undefined;
} {
  const { name = "", namespace = "" } = isRecord(metadata) ? metadata : {};
  return { name: textOf(name), namespace: textOf(namespace) || undefined };
}
