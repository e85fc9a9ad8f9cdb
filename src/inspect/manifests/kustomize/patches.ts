/** The fields `patches`, `patchesStrategicMerge` and `patchesJson6902`. */
import { isRecord, formatJson } from "../../../base/index.ts";
import { shortened } from "../../../model/kube/index.ts";
import { applyOperation } from "./json-patch.ts";
import { builtinMergeKeys, mergePatch } from "./merge-patch.ts";
import {
  changed,
  isSameId,
  isUnfinished,
  resourceIdOf,
  selectorOf,
  withAllFields,
  type KustomizeResource,
} from "./resource.ts";
import type { Resources, StepContext } from "./step.ts";
import { itemsAt, partAt, textAt, valued, withoutPart, withPart, type Traced } from "./traced.ts";

/** Applies one entry: a path, a patch as text, or a mapping with one of them and a target. */
export function applyPatch(all: Resources, entry: Traced, context: StepContext): Resources {
  const target = partAt(entry, "target");
  const selects = target?.json ? selectorOf(target) : undefined;
  let resources = all;
  for (const patch of patchesOf(entry, context).flatMap(unlisted)) {
    context.spend(resources.length);
    const isJsonPatch = Array.isArray(patch.json);
    if (isJsonPatch && selects === undefined) {
      context.fault({
        at: entry,
        message: "a JSON patch has no target",
        fix: "add `target:` with kind and name",
      });
      continue;
    }
    if (!isJsonPatch && !(textAt(patch, "kind") && textAt(patch, "metadata", "name"))) {
      const fix = "give it both; beside a target any name will do";
      context.fault({ at: patch, message: "the patch has no kind or no metadata.name", fix });
    }
    const isChosen = selects ?? namedBy(patch, resources, context);
    resources = resources.flatMap((resource) => {
      if (!isChosen(resource)) return resource;
      return isJsonPatch
        ? withOperations(withAllFields(resource), patch, context)
        : withMerged(withAllFields(resource), patch, entry);
    });
  }
  return awaiting(resources, partAt(entry, "path") ?? entry, context, selects);
}

/** Marks the objects that a file may change, if it is made at deployment. */
export function awaiting(
  all: Resources,
  path: Traced,
  context: StepContext,
  selects: (resource: KustomizeResource) => boolean = () => true,
): Resources {
  if (!context.awaits(path)) return all;
  context.spend(all.length);
  return all.map((resource) =>
    selects(resource) ? { ...resource, awaitedPatch: textAt(path) } : resource,
  );
}

function unlisted(patch: Traced): readonly Traced[] {
  return textAt(patch, "kind").endsWith("List") ? itemsAt(patch, "items") : [patch];
}

function patchesOf(entry: Traced, context: StepContext): readonly Traced[] {
  if (typeof entry.json === "string") {
    return /\n|^\s*\{/.test(entry.json) ? context.documentsOf(entry) : context.documentsIn(entry);
  }
  const path = partAt(entry, "path");
  const text = partAt(entry, "patch");
  if (path?.json && !text?.json) return context.documentsIn(path);
  if (typeof text?.json === "string" && !path?.json) return context.documentsOf(text);
  const message = "a patch needs either a path or a text";
  context.fault({ at: entry, message, fix: "write one of `path: FILE` and `patch: |`" });
  return [];
}

/** Without a target a patch is for the object whose version, kind, name and namespace it has. */
function namedBy(
  patch: Traced,
  all: Resources,
  context: StepContext,
): (resource: KustomizeResource) => boolean {
  const id = resourceIdOf(patch);
  const found = all.find(({ ids }) => ids.some((otherId) => isSameId(otherId, id)));
  if (found === undefined) {
    const near = all.find(
      (resource) => resource.id.kind === id.kind && resource.id.name === id.name,
    );
    const fix =
      near === undefined
        ? "correct the name, or add the object to `resources`"
        : `give the patch apiVersion ${textAt(near.node, "apiVersion")} and namespace ${near.id.namespace}`;
    const message = `no object matches the patch for ${shortened(`${id.kind} ${id.namespace}/${id.name}`)}`;
    context.missing({
      at: partAt(patch, "metadata", "name") ?? patch,
      message,
      fix,
      kind: id.kind,
    });
  }
  return (resource) => resource === found;
}

const annotations = ["metadata", "annotations"];

/** Copies can double an object with each operation. */
const maxCopied = 1_000_000;

function withOperations(
  resource: KustomizeResource,
  patch: Traced,
  context: StepContext,
): KustomizeResource {
  const { kind, name } = resource.id;
  // Kustomize keeps annotations of its own on each object, so a patch can always add one.
  const hasAnnotations = Boolean(partAt(resource.node, ...annotations)?.json);
  const isAnnotating = !hasAnnotations && textAt(patch).includes("/metadata/annotations");
  let node = isAnnotating ? withPart(resource.node, annotations, valued(patch, {})) : resource.node;
  for (const operation of itemsAt(patch)) {
    context.spend(10);
    const result = applyOperation(node, operation);
    const isTooLarge = (part: Traced): boolean =>
      textAt(operation, "op") === "copy" && formatJson(part.json).length > maxCopied;
    if (typeof result !== "string" && !isTooLarge(result)) {
      node = result;
      continue;
    }
    // The field may come from a file that is absent.
    if (typeof result === "string" && isUnfinished(resource)) {
      node = withReplaced(node, operation);
      continue;
    }
    const reason = typeof result === "string" ? result : "it grows beyond 1 MB";
    const message = `the patch does not fit ${shortened(`${kind} ${name}`)}: ${reason}`;
    const at = partAt(operation, "path") ?? operation;
    context.fault({ at, message, fix: "correct the operation, or the target of the patch", kind });
    return resource;
  }
  return changed(resource, node);
}

function withReplaced(node: Traced, operation: Traced): Traced {
  if (textAt(operation, "op") !== "replace") return node;
  const result = applyOperation(node, withPart(operation, ["op"], valued(operation, "add")));
  return typeof result === "string" ? node : result;
}

/** The object keeps its identity, unless the options of the entry allow another name or kind. */
function withMerged(resource: KustomizeResource, patch: Traced, entry: Traced): Resources {
  const { node, id } = resource;
  if (!isRecord(patch.json)) return [resource];
  const keys =
    id.group === "" || id.group === "apps" ? builtinMergeKeys : new Map<string, string>();
  let merged = mergePatch(node, patch, keys);
  if (merged === undefined) return [];
  const isAllowed = (option: string): boolean => partAt(entry, "options", option)?.json === true;
  const kept = [
    ["apiVersion"],
    ["metadata", "namespace"],
    ...(isAllowed("allowKindChange") ? [] : [["kind"]]),
    ...(isAllowed("allowNameChange") ? [] : [["metadata", "name"]]),
  ];
  for (const path of kept) {
    const old = partAt(node, ...path);
    const metadata = partAt(merged, "metadata");
    if (old !== undefined) merged = withPart(merged, path, old);
    else if (metadata !== undefined && path[1] === "namespace") {
      merged = withPart(merged, ["metadata"], withoutPart(metadata, "namespace", patch));
    }
  }
  return [changed(resource, merged)];
}
