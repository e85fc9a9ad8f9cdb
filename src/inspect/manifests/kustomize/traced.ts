/** JSON values that know where each of their parts was written, also after patches. They never change. */
import { isRecord, textOf, type Json, type JsonObject } from "../../../base/index.ts";
import type { Manifest, Position, FieldPositions } from "../manifest.ts";

export interface Traced {
  readonly json: Json;
  readonly source: FieldPositions;
  /** The path of the value in its source. */
  readonly path: string;
  /** The fields or items, once one has changed. Until then they are in the same source. */
  readonly parts?: ReadonlyMap<string, Traced>;
  /** What has removed a field, by its key. */
  readonly removers?: ReadonlyMap<string, Traced>;
}

export function traced(json: Json, source: FieldPositions): Traced {
  return { json, source, path: "" };
}

/** Another value, which counts as written where `node` is. */
export function valued({ source, path }: Traced, json: Json): Traced {
  return { json, source, path };
}

function joined(path: string, rest: string): string {
  return path === "" || rest === "" || rest.startsWith("[") ? path + rest : `${path}.${rest}`;
}

function partOf(node: Traced, key: string): Traced | undefined {
  const { json, source, path, parts } = node;
  if (parts !== undefined) return parts.get(key);
  if (typeof json !== "object" || json === null) return undefined;
  if (!Object.prototype.propertyIsEnumerable.call(json, key)) return undefined;
  const step = Array.isArray(json) ? `[${key}]` : key;
  return { json: (json as JsonObject)[key] ?? null, source, path: joined(path, step) };
}

/** The part below the keys. The key of an item is its index. */
export function partAt(node: Traced | undefined, ...keys: readonly string[]): Traced | undefined {
  let part = node;
  for (const key of keys) part = part && partOf(part, key);
  return part;
}

/** The text below the keys; empty if there is none. */
export function textAt(node: Traced | undefined, ...keys: readonly string[]): string {
  return textOf(partAt(node, ...keys)?.json);
}

/** The fields of a mapping, or the items of a list by their indexes. */
export function partsOf(node: Traced | undefined): ReadonlyMap<string, Traced> {
  if (node?.parts !== undefined) return node.parts;
  const keys = typeof node?.json === "object" ? Object.keys(node.json ?? {}) : [];
  return new Map(keys.map((key) => [key, partAt(node, key) as Traced]));
}

/** The items of the list below the keys; none if it is no list. */
export function itemsAt(node: Traced | undefined, ...keys: readonly string[]): readonly Traced[] {
  const list = partAt(node, ...keys);
  return Array.isArray(list?.json) ? [...partsOf(list).values()] : [];
}

export function withItems(node: Traced, items: readonly Traced[]): Traced {
  const parts = new Map(items.map((item, index) => [String(index), item]));
  return { ...node, json: items.map(({ json }) => json), parts };
}

export function withFields(node: Traced, parts: ReadonlyMap<string, Traced>): Traced {
  const json = Object.fromEntries([...parts].map(([key, part]) => [key, part.json]));
  return { ...node, json, parts };
}

/** Sets the part below the keys, and makes the mappings on the way. */
export function withPart(node: Traced | undefined, keys: readonly string[], value: Traced): Traced {
  const [key, ...rest] = keys;
  if (key === undefined) return value;
  const outer = node && typeof node.json === "object" && node.json ? node : valued(value, {});
  const parts = new Map(partsOf(outer)).set(key, withPart(partAt(outer, key), rest, value));
  return Array.isArray(outer.json)
    ? withItems(outer, [...parts.values()])
    : withFields(outer, parts);
}

export function withoutPart(node: Traced, key: string, remover: Traced): Traced {
  const parts = new Map(partsOf(node));
  parts.delete(key);
  if (!Array.isArray(node.json)) {
    return { ...withFields(node, parts), removers: new Map(node.removers).set(key, remover) };
  }
  return parts.size === 0 ? valued(remover, []) : withItems(node, [...parts.values()]);
}

/** The source and the path in it of a path such as `spec.addresses[1]`. Keys may have dots, so the longest counts. */
function originOf(node: Traced, path: string): readonly [FieldPositions, string] {
  const { parts, removers = new Map<string, Traced>() } = node;
  const rest = path.replace(/^\[(\d+)\]/, "$1");
  const fits = (key: string): boolean =>
    rest.startsWith(key) && /^$|^[.[]/.test(rest.slice(key.length));
  const keys = [...(parts?.keys() ?? []), ...removers.keys()].filter(fits);
  const [key] = keys.sort((a, b) => b.length - a.length);
  if (key === undefined) return [node.source, joined(node.path, path)];
  const part = parts?.get(key);
  if (part === undefined) return originOf(removers.get(key) as Traced, "");
  return originOf(part, rest.slice(key.length).replace(/^\./, ""));
}

export const maxDepth = 12;

/** The fields of both, at any depth. Those of `over` win. */
export function merged(base: Traced | undefined, over: Traced, depth = 0): Traced {
  if (base === undefined || !isRecord(base.json) || !isRecord(over.json) || depth > maxDepth)
    return over;
  const parts = new Map(partsOf(base));
  for (const [key, part] of partsOf(over)) parts.set(key, merged(parts.get(key), part, depth + 1));
  return withFields(base, parts);
}

/** An object with all its fields, also if only its head was read at first (REPO-13). */
export function completed(node: Traced): Traced {
  const whole = node.source.whole?.();
  return whole === undefined ? node : merged(traced(whole.object, whole), node);
}

export function placeOfPart(node: Traced, path = ""): Position & { readonly file: string } {
  const [source, at] = originOf(node, path);
  return { file: source.file, ...source.positionOf(at) };
}

export function manifestOfTraced(node: Traced): Manifest {
  return {
    file: node.source.file,
    apiVersion: textAt(node, "apiVersion"),
    kind: textAt(node, "kind"),
    object: isRecord(node.json) ? node.json : {},
    isFound: true,
    ...(node.source.whole && { whole: () => manifestOfTraced(completed(node)) }),
    positionOf: (path) => placeOfPart(node, path),
    positionInside: (path, inner) => {
      const [source, at] = originOf(node, path);
      return { file: source.file, ...source.positionInside(at, inner) };
    },
  };
}
