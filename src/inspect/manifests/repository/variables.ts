/** Fills in `${NAME}` as Flux does after a build (REPO-5). Values of Secrets are never used, as a finding would show them. */
import {fieldAt, isRecord, type Json } from "../../../base/index.ts";
import { mapTexts } from "../kustomize/references.ts";
import { plainValue } from "../kustomize/replacements.ts";
import {
  itemsAt,
  manifestOfTraced,
  partAt,
  partsOf,
  textAt,
  traced,
  valued,
  type Traced,
} from "../kustomize/traced.ts";
import { isChecked, metadataOf, type Manifest } from "../manifest.ts";
import { otherProductOf } from "../other-products.ts";
import { isEncrypted } from "../unknown-values.ts";
import { parseDocuments } from "../yaml/yaml-documents.ts";
import { nearness } from "./clusters.ts";
import type { Unit } from "./units.ts";

interface Store {
  readonly unit: Unit;
  readonly manifest: Manifest;
}

interface Variables {
  /** Undefined for a variable that exists, and whose value is not known. */
  readonly values: ReadonlyMap<string, string | undefined>;
  /** All ConfigMaps and Secrets were found, so a variable that is not among the values has its default. */
  readonly isComplete: boolean;
}

export function withVariables(units: readonly Unit[]): readonly Unit[] {
  if (!units.some(({ variables }) => variables)) return units;
  const all = units.flatMap((unit) => unit.manifests.map((manifest) => ({ unit, manifest })));
  const stores = Map.groupBy(
    all,
    ({ manifest }) => `${manifest.kind} ${metadataOf(manifest.object).name}`,
  );
  return units.map((unit) => {
    if (!unit.variables) return unit;
    const variables = variablesOf(unit, stores);
    return {
      ...unit,
      manifests: unit.manifests.map((manifest) => substituted(manifest, variables)),
    };
  });
}

/** A later source overrides an earlier one, and `substitute` overrides all. */
function variablesOf(unit: Unit, stores: ReadonlyMap<string, readonly Store[]>): Variables {
  const values = new Map<string, string | undefined>();
  let isComplete = true;
  for (const source of itemsAt(unit.variables, "substituteFrom")) {
    const store = nearest(
      unit,
      stores.get(`${textAt(source, "kind")} ${textAt(source, "name")}`) ?? [],
    );
    isComplete &&= store !== undefined;
    for (const [key, value] of store === undefined ? [] : entriesOf(store)) {
      const isKnown =
        store?.kind === "ConfigMap" && typeof value !== "object" && !isEncrypted(value);
      values.set(key, isKnown ? String(value) : undefined);
    }
  }
  for (const [key, value] of partsOf(partAt(unit.variables, "substitute")))
    values.set(key, textAt(value));
  return { values, isComplete };
}

function entriesOf(store: Manifest): readonly [string, Json][] {
  const { data, stringData } = (store.whole?.() ?? store).object;
  return [data, stringData].filter(isRecord).flatMap((field) => Object.entries(field));
}

/** Each cluster has its own settings under the same name. Undefined if it is not clear which are meant. */
function nearest(unit: Unit, stores: readonly Store[]): Manifest | undefined {
  const ranked = stores.map((store) => ({ ...store, rank: nearness(unit, store.unit) }));
  const [first, second] = ranked.sort((a, b) => b.rank - a.rank);
  const isClear = first?.rank !== second?.rank || first?.manifest.file === second?.manifest.file;
  return isClear ? first?.manifest : undefined;
}

const switchKey = "kustomize.toolkit.fluxcd.io/substitute";

function matters(manifest: Manifest): boolean {
  const { kind, object } = manifest;
  if (/^(?:Secret|HelmRelease|Namespace|Gateway)$/.test(kind) || isChecked(manifest)) return true;
  const hasValues = kind === "ConfigMap" && fieldAt(object, "data", "values.yaml") !== undefined;
  return hasValues || otherProductOf(object) !== undefined;
}

function substituted(manifest: Manifest, variables: Variables): Manifest {
  const isOff = ["labels", "annotations"].some(
    (field) => fieldAt(manifest.object, "metadata", field, switchKey) === "disabled",
  );
  if (isOff || !matters(manifest)) return manifest;
  const fill = (text: Traced): Traced => {
    const filled = textAt(text).replace(
      /\$?\$\{(\w+)(?::?[=-]([^${}]*))?\}/g,
      (all, name: string, otherwise?: string) => {
        if (all.startsWith("$$")) return all;
        const value = variables.values.get(name);
        const hasDefault = variables.isComplete && (value === "" || !variables.values.has(name));
        return (hasDefault ? (otherwise ?? value) : value) ?? all;
      },
    );
    const isWhole = /^\$\{[^}]*\}$/.test(textAt(text)) && !text.path.startsWith("metadata");
    return valued(text, isWhole ? asYaml(filled) : filled);
  };
  return { ...manifest, ...manifestOfTraced(mapTexts(traced(manifest.object, manifest), fill)) };
}

/** Flux substitutes in the text of the object, so a value can be a number or a list. */
function asYaml(text: string): Json {
  const parsed = text.startsWith("[") ? parseDocuments(text) : undefined;
  return parsed === undefined || "problem" in parsed
    ? plainValue(text)
    : (parsed.documents[0]?.json ?? text);
}
