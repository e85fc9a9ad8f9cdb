/** The fields that every stored object has. */
import { isRecord, type Json, type JsonObject } from "../../src/base/index.ts";
import type { ObjectMeta } from "../../src/model/kube/index.ts";

/** Stored metadata. The fields that the server sets itself are always present. */
export interface Metadata extends ObjectMeta {
  uid: string;
  resourceVersion: string;
  creationTimestamp: string;
  managedFields?: ManagedFieldsEntry[];
}

export interface ManagedFieldsEntry {
  manager: string;
  operation: "Apply" | "Update";
  apiVersion: string;
  time?: string;
  fieldsType: "FieldsV1";
  fieldsV1: JsonObject;
  subresource?: string;
}

/** An object as clients see it. Stored objects are never changed in place: each write stores a new one. */
export interface ApiObject {
  apiVersion: string;
  kind: string;
  metadata: Metadata;
  // eslint-disable-next-line typescript/no-explicit-any -- free-form by nature: each kind has its own fields
  [field: string]: any;
}

/** The value at a dotted path such as "spec.nodeName"; undefined if a part is missing. */
export function valueAt(object: unknown, path: string): Json | undefined {
  let value = object as Json | undefined;
  for (const part of path.split(".")) {
    if (!isRecord(value)) return undefined;
    value = value[part];
  }
  return value;
}

/**
 * "namespace/name", or only the name for objects without a namespace. These texts sort like the keys of the real
 * server.
 */
export function keyOf(namespace: string | undefined, name: string): string {
  return namespace ? `${namespace}/${name}` : name;
}

/** RFC 3339 with whole seconds, as in metadata. */
export function timestamp(now: Date): string {
  return `${now.toISOString().slice(0, 19)}Z`;
}
