/** The rules for `metadata`: which fields clients may set, which ones the server sets, and which names are valid. */
import { randomInt, randomUUID } from "node:crypto";
import { type Cause, fieldError, unless, unlessSame } from "../../src/model/schema/index.ts";
import type { ApiObject, Metadata } from "./api-object.ts";
import type { Resource } from "./resource.ts";

const { invalid } = fieldError;

const label = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
export const label1123 =
  "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end " +
  `with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is '${label}')`;
const subdomain1123 =
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and " +
  `end with an alphanumeric character (e.g. 'example.com', regex used for validation is '${label}(\\.${label})*')`;
const labelValue =
  "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and " +
  "end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is " +
  "'(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')";
const qualifiedName =
  "name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric " +
  "character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is " +
  "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')";

const unqualified = "name is neither a standard finalizer name nor is it fully qualified";

/** Kinds whose names are DNS labels, and kinds whose names are any path segment. All others are DNS subdomains. */
const labelNames = new Set(["Service", "Namespace"]);
const pathNames = new Set(["Role", "ClusterRole", "RoleBinding", "ClusterRoleBinding"]);

const nameLetters = "bcdfghjklmnpqrstvwxz2456789";

/** "web-" becomes "web-x7k2p". */
function generatedName(prefix: string): string {
  let name = prefix.slice(0, 58);
  for (let letter = 0; letter < 5; letter++) name += nameLetters[randomInt(nameLetters.length)];
  return name;
}

/** Fields that clients cannot change. The server keeps them in every write. */
const serverFields = [
  "namespace",
  "generation",
  "deletionTimestamp",
  "deletionGracePeriodSeconds",
] as const satisfies (keyof Metadata)[];

function without(metadata: Metadata, fields: readonly (keyof Metadata)[]): Metadata {
  const kept = Object.entries(metadata).filter(([field]) => !fields.includes(field as never));
  return Object.fromEntries(kept) as unknown as Metadata;
}

/** The metadata of a new object, with the server's values for the fields that clients cannot set. */
export function newMetadata(
  given: Metadata,
  resource: Resource,
  space: string | undefined,
  now: string,
): Metadata {
  return {
    ...without(given, serverFields),
    name: given.name || (given.generateName ? generatedName(given.generateName) : ""),
    ...(resource.namespaced && space ? { namespace: space } : {}),
    uid: randomUUID(),
    resourceVersion: "",
    ...(hasGeneration(resource) ? { generation: 1 } : {}),
    creationTimestamp: now,
  };
}

/** The metadata after an update. The fields for identity and life cycle stay unchanged, whatever the client sent. */
export function updatedMetadata(given: Metadata, old: Metadata): Metadata {
  const fixed = [...serverFields, "name", "generateName", "resourceVersion", "creationTimestamp"];
  const kept = Object.entries(old).filter(([field]) => fixed.includes(field));
  return {
    ...without(given, fixed as (keyof Metadata)[]),
    ...(Object.fromEntries(kept) as unknown as Metadata),
    uid: given.uid || old.uid,
  };
}

const withoutGeneration = new Set(
  (
    "Namespace Node Service Endpoints ConfigMap Secret ServiceAccount Event Lease " +
    "Role ClusterRole RoleBinding ClusterRoleBinding ControllerRevision"
  ).split(" "),
);

/** Whether metadata.generation counts changes of the wanted state. */
export function hasGeneration(resource: Resource): boolean {
  return resource.custom || !withoutGeneration.has(resource.kind);
}

/** The field errors in the metadata of a new or changed object. */
export function metadataErrors(object: ApiObject, resource: Resource, old?: ApiObject): Cause[] {
  const { metadata } = object;
  const { labels = {}, annotations = {} } = metadata;
  return [
    ...(old
      ? unlessSame("metadata.uid", metadata.uid, old.metadata.uid)
      : nameErrors(metadata.name, resource)),
    ...finalizerErrors(metadata, old?.metadata),
    ...Object.entries(labels).flatMap(([key, value]) => labelErrors(key, value)),
    ...Object.keys(annotations).flatMap((key) =>
      keyErrors("metadata.annotations", key.toLowerCase()),
    ),
    ...(old ? [] : ownerErrors(metadata)),
  ];
}

const standardFinalizers = new Set([
  "orphan",
  "foregroundDeletion",
  "kubernetes",
  "customresourcecleanup.apiextensions.k8s.io",
]);

function finalizerErrors({ finalizers = [] }: Metadata, old: Metadata | undefined): Cause[] {
  const field = "metadata.finalizers";
  const malformed = finalizers
    .filter(
      (finalizer) =>
        !standardFinalizers.has(finalizer) && !/^[a-z0-9.-]+\/[A-Za-z0-9._-]+$/.test(finalizer),
    )
    .map((finalizer) =>
      invalid(field, finalizer, finalizer.includes("/") ? qualifiedName : unqualified),
    );
  const late = old?.deletionTimestamp
    ? finalizers.filter((finalizer) => !old.finalizers?.includes(finalizer))
    : [];
  if (late.length === 0) return malformed;
  const shown = `{${late.map((finalizer) => `${JSON.stringify(finalizer)}:{}`).join(", ")}}`;
  const why = "no new finalizers can be added if the object is being deleted, found new finalizers";
  return [...malformed, fieldError.forbidden(field, `${why} sets.Set[string]${shown}`)];
}

function nameErrors(name: string, { kind, custom }: Resource): Cause[] {
  const field = "metadata.name";
  if (!name) return [fieldError.required(field, "name or generateName is required")];
  if (pathNames.has(kind) && !custom) return pathNameErrors(field, name);
  const isLabel = labelNames.has(kind) && !custom;
  const pattern = new RegExp(isLabel ? `^${label}$` : `^${label}(\\.${label})*$`);
  const limit = isLabel ? 63 : 253;
  return [
    ...unless(pattern.test(name), invalid(field, name, isLabel ? label1123 : subdomain1123)),
    ...unless(name.length <= limit, invalid(field, name, `must be no more than ${limit} bytes`)),
  ];
}

function pathNameErrors(field: string, name: string): Cause[] {
  if (name === "." || name === "..") return [invalid(field, name, `may not be '${name}'`)];
  const bad = /[/%]/.exec(name)?.[0];
  return unless(!bad, invalid(field, name, `may not contain '${bad}'`));
}

const namePart = /^([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]$/;

function labelErrors(key: string, value: string): Cause[] {
  const field = "metadata.labels";
  return [
    ...keyErrors(field, key),
    ...unless(value === "" || namePart.test(value), invalid(field, value, labelValue)),
    ...unless(value.length <= 63, invalid(field, value, "must be no more than 63 bytes")),
  ];
}

function keyErrors(field: string, key: string): Cause[] {
  const name = key.slice(key.indexOf("/") + 1);
  return unless(namePart.test(name), invalid(field, key, qualifiedName));
}

function ownerErrors({ ownerReferences = [] }: Metadata): Cause[] {
  return ownerReferences.flatMap((owner, at) =>
    (["apiVersion", "kind", "name", "uid"] as const).flatMap((part) => {
      const field = `metadata.ownerReferences[${at}].${part}`;
      return unless(owner[part], invalid(field, owner[part] ?? "", "must not be empty"));
    }),
  );
}
