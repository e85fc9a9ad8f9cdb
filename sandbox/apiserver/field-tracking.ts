/**
 * Updates managedFields after a plain write: the writer owns the fields that it changed, and other managers lose them.
 */
import { isSameJson } from "../../src/base/index.ts";
import { type ApiObject, type ManagedFieldsEntry } from "./api-object.ts";
import { fieldsOf, fromFieldsV1, toFieldsV1, type FieldValues } from "./field-set.ts";
import { groupVersion, type Resource } from "./resource.ts";

/** The writer. A manager has a separate set of fields for each operation and each subresource. */
export interface FieldWriter {
  manager: string;
  operation: ManagedFieldsEntry["operation"];
  subresource: string | undefined;
  now: string;
}

export function isBy({ manager, operation, subresource }: FieldWriter) {
  return (entry: ManagedFieldsEntry): boolean =>
    entry.manager === manager && entry.operation === operation && entry.subresource === subresource;
}

export function entryBy(
  by: FieldWriter,
  resource: Resource,
  fields: Iterable<string>,
): ManagedFieldsEntry {
  const { manager, operation, subresource, now } = by;
  return {
    manager,
    operation,
    apiVersion: groupVersion(resource),
    time: now,
    fieldsType: "FieldsV1",
    fieldsV1: toFieldsV1(fields),
    ...(subresource ? { subresource } : {}),
  };
}

/** The new object with current managedFields after a create, update or patch. */
export function trackWrite(
  object: ApiObject,
  old: ApiObject | undefined,
  resource: Resource,
  by: FieldWriter,
): ApiObject {
  const given = object.metadata.managedFields;
  if (old && given && given.every((entry) => !entry.manager)) return withEntries(object, []);
  // The real server knows the fields of a custom resource's maps, but treats them like unstructured ones here.
  const containers = resource.custom ? "all" : "without named fields";
  const fields = (object: ApiObject) => fieldsOf(object, resource.schema, containers);
  const after = fields(object);
  const before: FieldValues = old ? fields(old) : new Map();
  const changed = [...after].filter(
    ([field, value]) => !before.has(field) || !isSameJson(before.get(field), value),
  );
  const changedNames = new Set(changed.map(([field]) => field));
  const entries = old ? (old.metadata.managedFields ?? []) : [];
  const kept = entries.flatMap((entry) =>
    shrunk(entry, (field) => after.has(field) && !changedNames.has(field)),
  );
  if (changedNames.size === 0) return withEntries(object, kept);
  const own = kept.find(isBy(by));
  const owned = new Set([...(own ? fromFieldsV1(own.fieldsV1) : []), ...changedNames]);
  const entry = entryBy(by, resource, owned);
  return withEntries(object, [...kept.filter((entry) => entry !== own), entry]);
}

/** The entry with only the fields for which `keeps` is true; none if no field is left. */
export function shrunk(
  entry: ManagedFieldsEntry,
  keeps: (field: string) => boolean,
): ManagedFieldsEntry[] {
  const owned = fromFieldsV1(entry.fieldsV1);
  const left = [...owned].filter(keeps);
  if (left.length === owned.size) return [entry];
  return left.length > 0 ? [{ ...entry, fieldsV1: toFieldsV1(left) }] : [];
}

export function withEntries(object: ApiObject, entries: ManagedFieldsEntry[]): ApiObject {
  const { managedFields: _old, ...metadata } = object.metadata;
  return {
    ...object,
    metadata: entries.length > 0 ? { ...metadata, managedFields: entries } : metadata,
  };
}
