/** The field `replacements`: it copies a value of one object into others. */
import { textOf, type Json } from "../../../base/index.ts";
import { quoted } from "../../../model/kube/index.ts";
import { variableIn } from "../unknown-values.ts";
import { awaiting } from "./patches.ts";
import { changed, isUnfinished, selectorOf, withAllFields, type KustomizeResource } from "./resource.ts";
import type { Resources, StepContext } from "./step.ts";
import {
  itemsAt,
  partAt,
  partsOf,
  textAt,
  valued,
  withItems,
  withPart,
  type Traced,
} from "./traced.ts";

/** Applies one entry, which is a replacement or names a file of them. */
export function applyReplacements(all: Resources, entry: Traced, context: StepContext): Resources {
  const path = partAt(entry, "path");
  const documents = path === undefined ? [entry] : context.documentsIn(path);
  let resources = path === undefined ? all : awaiting(all, path, context);
  for (const replacement of documents.flatMap((it) =>
    Array.isArray(it.json) ? itemsAt(it) : [it],
  )) {
    const value =
      partAt(replacement, "sourceValue") ??
      sourceValue(resources, partAt(replacement, "source") ?? replacement, context);
    if (value === undefined) continue;
    for (const target of itemsAt(replacement, "targets")) {
      context.spend(resources.length);
      const selects = selectorOf(partAt(target, "select") ?? target);
      const rejects = itemsAt(target, "reject").map(selectorOf);
      resources = resources.map((resource) => {
        const isChosen = selects(resource) && !rejects.some((test) => test(resource));
        return isChosen ? withValue(withAllFields(resource), { target, value }, context) : resource;
      });
    }
  }
  return resources;
}

function sourceValue(all: Resources, source: Traced, context: StepContext): Traced | undefined {
  const found = all.filter(selectorOf(source)).map(withAllFields);
  const field = textAt(source, "fieldPath") || "metadata.name";
  const [only] = found;
  const [keys] = only && found.length === 1 ? expand(only.node, stepsOf(field), false) : [];
  const value = keys && partAt(only?.node, ...keys);
  if (value === undefined) return withoutSource(found, { source, field }, context);
  // A finding would show the value.
  if (only?.id.kind === "Secret" && !field.startsWith("metadata."))
    return valued(source, "${SECRET}");
  return partOfValue(value, source);
}

function partOfValue(value: Traced, source: Traced): Traced {
  const delimiter = textAt(source, "options", "delimiter");
  const index = Number(textAt(source, "options", "index"));
  return delimiter === "" || variableIn(value.json) !== undefined
    ? value
    : valued(value, textOf(value.json).split(delimiter)[index] ?? "");
}

/** If the value may come at deployment, its targets get a placeholder, which tells the checks that it is not known. */
function withoutSource(
  found: Resources,
  { source, field }: { readonly source: Traced; readonly field: string },
  context: StepContext,
): Traced | undefined {
  const mayCome =
    found.length === 0 ? context.isPartial : found.length === 1 && found.every(isUnfinished);
  if (mayCome) return valued(source, `\${${stepsOf(field).at(-1)}}`);
  const message = `the source of the replacement is not exactly one object with ${quoted(field)}`;
  context.missing({ at: source, message, fix: "correct its kind, name or fieldPath" });
  return undefined;
}

/** `a.[b.c].[name=x].0`: brackets keep dots together. */
function stepsOf(fieldPath: string): readonly string[] {
  const steps = fieldPath.slice(0, 1000).match(/\[[^\]]*\]|(?:\\\.|[^.])+/g) ?? [];
  return steps.map((step) => step.replace(/^\[([^=]*)\]$/, "$1").replaceAll("\\.", "."));
}

/** The keys of all fields that the steps lead to. */
export function expand(
  node: Traced | undefined,
  steps: readonly string[],
  creates: boolean,
): string[][] {
  const [step, ...rest] = steps;
  if (step === undefined) return node !== undefined || creates ? [[]] : [];
  const [, field, wanted] = /^\[(.*?)=(.*)\]$/.exec(step) ?? [];
  const fits = ([, item]: readonly [string, Traced]): boolean =>
    field === undefined ||
    (field === "" ? textAt(item) : textAt(item, field)).includes(wanted ?? "");
  const isSearch = step === "*" || field !== undefined;
  const keys = isSearch ? [...partsOf(node)].filter(fits).map(([key]) => key) : [step];
  return keys.flatMap((key) =>
    expand(partAt(node, key), rest, creates).map((more) => [key, ...more]),
  );
}

interface Replacement {
  readonly target: Traced;
  readonly value: Traced;
}

function withValue(
  resource: KustomizeResource,
  { target, value }: Replacement,
  context: StepContext,
): KustomizeResource {
  const given = itemsAt(target, "fieldPaths");
  const creates = partAt(target, "options", "create")?.json === true;
  let { node } = resource;
  for (const field of given.length > 0 ? given : [valued(target, "metadata.name")]) {
    const places = expand(node, stepsOf(textAt(field)), creates);
    if (places.length === 0 && !isUnfinished(resource)) refuse(resource, field, context);
    for (const keys of places) {
      const written = fitted(partAt(node, ...keys), { target, value });
      context.spend(10 + textOf(written.json).length);
      node = withPart(withLists(node, keys, value), keys, written);
    }
  }
  return changed(resource, node);
}

/** Kustomize can also write into YAML that is the text of a field, which matters only for other products. */
function refuse({ id: { kind, name } }: KustomizeResource, at: Traced, context: StepContext): void {
  const message = `${kind} ${quoted(name)} has no ${quoted(textAt(at))} to replace`;
  const fix = "correct the path, or add `options: {create: true}`";
  if (kind !== "ConfigMap" && kind !== "Secret") context.fault({ at, message, fix, kind });
}

/** An index in a path that is created makes a list. */
function withLists(node: Traced, keys: readonly string[], cause: Traced): Traced {
  const index = keys.findIndex(
    (key, at) => key === "0" && !partAt(node, ...keys.slice(0, at))?.json,
  );
  return index === -1 ? node : withPart(node, keys.slice(0, index), withItems(cause, []));
}

/** The value, or the old text with the value as one of its parts. A field keeps its type. */
function fitted(old: Traced | undefined, { target, value }: Replacement): Traced {
  if (typeof value.json === "object") return value;
  const delimiter = textAt(target, "options", "delimiter");
  const index = Number(textAt(target, "options", "index"));
  const parts = delimiter === "" ? [] : textAt(old).split(delimiter);
  const text = parts
    .toSpliced(Math.max(index, 0), index < 0 ? 0 : 1, textAt(value))
    .join(delimiter);
  return valued(value, typeof old?.json === "string" ? text : plainValue(text));
}

/** The value of a text without quotes. */
export function plainValue(text: string): Json {
  if (text === "true" || text === "false") return text === "true";
  return /^-?\d{1,15}$/.test(text) ? Number(text) : text;
}
