/** An object during a build, and the selectors by which patches and replacements choose objects. */
import {fieldAt, isRecord, textOf } from "../../../base/index.ts";
import { matchesLabels, type LabelExpression, type Labels } from "../../../model/kube/index.ts";
import { type Manifest } from "../manifest.ts";
import { completed, manifestOfTraced, partAt, textAt, type Traced } from "./traced.ts";

export interface ResourceId {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly name: string;
  readonly namespace: string;
}

export interface KustomizeResource {
  readonly node: Traced;
  readonly id: ResourceId;
  /** The current identity and all earlier ones. An overlay may use the name that an object has in its base. */
  readonly ids: readonly ResourceId[];
  /** A generator made it, and the build ends by adding a hash to its name. */
  readonly needsHash?: boolean;
  /** A generator made it from a file that is absent, so it has more keys than are known. */
  readonly hasUnknownKeys?: boolean;
  /** See `Manifest`. */
  readonly awaitedPatch?: string;
}

export function manifestOfResource({ node, awaitedPatch }: KustomizeResource): Manifest {
  return { ...manifestOfTraced(node), ...(awaitedPatch !== undefined && { awaitedPatch }) };
}

/** Whether the object may have fields at deployment that it lacks here. */
export function isUnfinished({ hasUnknownKeys, awaitedPatch, node }: KustomizeResource): boolean {
  return hasUnknownKeys === true || awaitedPatch !== undefined || node.source.whole !== undefined;
}

/** For a step that reads or changes more than the head. */
export function withAllFields(resource: KustomizeResource): KustomizeResource {
  return resource.node.source.whole ? { ...resource, node: completed(resource.node) } : resource;
}

export function resourceIdOf({ json }: Traced): ResourceId {
  const [version = "", group = ""] = textOf(fieldAt(json, "apiVersion")).split("/").reverse();
  const name = textOf(fieldAt(json, "metadata", "name"));
  const namespace = textOf(fieldAt(json, "metadata", "namespace")) || "default";
  return { group, version, kind: textOf(fieldAt(json, "kind")), name, namespace };
}

export function newResource(node: Traced): KustomizeResource {
  const id = resourceIdOf(node);
  return { node, id, ids: [id] };
}

export function isSameId(a: ResourceId, b: ResourceId): boolean {
  const isSameKind = a.kind === b.kind && a.group === b.group && a.version === b.version;
  return a.name === b.name && isSameKind && (a.namespace === b.namespace || isClusterWide(a));
}

export function isClusterWide({ kind }: ResourceId): boolean {
  return /^(?:Node|Namespace|CustomResourceDefinition|Cluster(?:Role|RoleBinding)|\w+Class|\w+WebhookConfiguration|PersistentVolume|APIService)$/.test(
    kind,
  );
}

/** The resource with another content. */
export function changed(resource: KustomizeResource, node: Traced): KustomizeResource {
  const id = resourceIdOf(node);
  return {
    ...resource,
    node,
    id,
    ids: isSameId(id, resource.id) ? resource.ids : [...resource.ids, id],
  };
}

const idFields = ["group", "version", "kind", "name", "namespace"] as const;

/** The test for a `target` or `select`. Its names are regular expressions. */
export function selectorOf(selector: Traced): (resource: KustomizeResource) => boolean {
  const tests = idFields.flatMap((field) => {
    const pattern = textAt(selector, field);
    return pattern === "" ? [] : [{ field, matches: matcherOf(pattern) }];
  });
  const labelTests = (["label", "annotation"] as const).flatMap((what) => {
    const matchExpressions = expressionsOf(textAt(selector, `${what}Selector`));
    return matchExpressions.length === 0 ? [] : [{ field: `${what}s`, matchExpressions }];
  });
  return ({ node, ids }) =>
    tests.every(({ field, matches }) => ids.some((id) => matches(id[field]))) &&
    labelTests.every(({ field, matchExpressions }) => {
      const labels = partAt(completed(node), "metadata", field)?.json;
      return matchesLabels({ matchExpressions }, (isRecord(labels) ? labels : {}) as Labels);
    });
}

/** A repeated group or many repeats could take hours in JavaScript, so such a pattern counts as plain text. */
function matcherOf(pattern: string): (text: string) => boolean {
  const isPlain = /^[\w-]*$|\)[*+{]/.test(pattern) || pattern.split(/[*+{?]/).length > 5;
  try {
    const expression = isPlain ? undefined : new RegExp(`^(?:${pattern})$`);
    return (text) => expression?.test(text.slice(0, 253)) ?? text === pattern;
  } catch {
    return () => false;
  }
}

/** The syntax of `kubectl -l`. */
function expressionsOf(text: string): readonly LabelExpression[] {
  const terms = text.slice(0, 2000).match(/(?:[^,(]|\([^)]*\))+/g) ?? [];
  return terms.map((term) => {
    const [, not, key = "", word = "", list = ""] =
      /^\s*(!?)\s*([^\s!=]*)\s*(==?|!=|in\b|notin\b)?\s*\(?([^)]*)/.exec(term) ?? [];
    if (word === "") return { key, operator: not ? "DoesNotExist" : "Exists" };
    const values = list.split(",").map((item) => item.trim());
    return { key, operator: word === "!=" || word === "notin" ? "NotIn" : "In", values };
  });
}
