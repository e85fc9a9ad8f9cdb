/** The end of a build: hashes in names, the references to renamed objects, and `vars`. */
import { expand } from "./replacements.ts";
import { changed, withAllFields, type KustomizeResource } from "./resource.ts";
import type { Resources } from "./step.ts";
import { itemsAt, partAt, partsOf, textAt, valued, withPart, type Traced } from "./traced.ts";

export interface References {
  /** The entries of `nameReference` in the files of `configurations`. Kustomize knows no references of MetalLB itself. */
  readonly nameReferences: readonly Traced[];
  readonly vars: readonly Traced[];
}

export function finishBuild(all: Resources, { nameReferences, vars }: References): Resources {
  let resources: Resources = all.map((resource) =>
    resource.needsHash ? withHash(resource) : resource,
  );
  for (const reference of new Set(nameReferences)) resources = withNewNames(resources, reference);
  if (vars.length === 0) return resources;
  const values = new Map(
    vars.map((variable) => [`$(${textAt(variable, "name")})`, valueOfVar(resources, variable)]),
  );
  const filled = (text: string): string =>
    text.replace(/\$\(\w+\)/g, (name) => values.get(name) || name);
  return resources.map((resource) =>
    changed(
      resource,
      mapTexts(resource.node, (text) => valued(text, filled(textAt(text)))),
    ),
  );
}

/** The value of the hash matters to no check. */
function withHash(resource: KustomizeResource): KustomizeResource {
  const { node, id } = resource;
  return changed(resource, withPart(node, ["metadata", "name"], valued(node, `${id.name}-HASH`)));
}

function withNewNames(all: Resources, reference: Traced): Resources {
  const targets = all.filter(({ id }) => id.kind === textAt(reference, "kind"));
  const names = new Map(targets.flatMap(({ id, ids }) => ids.map(({ name }) => [name, id.name])));
  for (const { id } of targets) names.set(id.name, id.name);
  const renamed = (text: Traced): Traced => valued(text, names.get(textAt(text)) ?? text.json);
  return all.map((resource) => {
    let { node } = resource;
    for (const field of itemsAt(reference, "fieldSpecs")) {
      if (![resource.id.kind, ""].includes(textAt(field, "kind"))) continue;
      for (const keys of placesOf(node, textAt(field, "path").replaceAll("[]", "").split("/"))) {
        node = withPart(node, keys, mapTexts(partAt(node, ...keys) as Traced, renamed, ""));
      }
    }
    return changed(resource, node);
  });
}

/** Such a path passes through lists without naming their items. */
function placesOf(node: Traced | undefined, steps: readonly string[]): readonly string[][] {
  const [step, ...rest] = steps;
  if (node === undefined || step === undefined) return node === undefined ? [] : [[]];
  const isList = Array.isArray(node.json);
  return (isList ? [...partsOf(node).keys()] : [step]).flatMap((key) =>
    placesOf(partAt(node, key), isList ? steps : rest).map((more) => [key, ...more]),
  );
}

function valueOfVar(all: Resources, entry: Traced): string {
  const kind = textAt(entry, "objref", "kind");
  const name = textAt(entry, "objref", "name");
  const found = all.find(({ ids }) => ids.some((id) => id.kind === kind && id.name === name));
  const source = found && withAllFields(found);
  const field = textAt(entry, "fieldref", "fieldPath") || textAt(entry, "fieldref", "fieldpath");
  const [keys] = expand(source?.node, (field || "metadata.name").match(/[^.[\]]+/g) ?? [], false);
  return keys === undefined || kind === "Secret" ? "" : textAt(source?.node, ...keys);
}

/** Changes all texts that contain `mark`. */
export function mapTexts(node: Traced, change: (text: Traced) => Traced, mark = "$"): Traced {
  if (typeof node.json === "string") return node.json.includes(mark) ? change(node) : node;
  let result = node;
  for (const [key, part] of partsOf(node)) {
    const mapped = mapTexts(part, change, mark);
    if (mapped.json !== part.json) result = withPart(result, [key], mapped);
  }
  return result;
}
