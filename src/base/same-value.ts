/** Deep comparison of plain objects, lists, maps, sets, numbers and strings. */
import { isRecord, type JsonObject } from "./json.ts";

/** The order counts in lists and maps, as that of pools matters, but not in sets and objects. */
export function isSameValue(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (Array.isArray(a)) return Array.isArray(b) && isSameList(a, b, isSameValue);
  if (!isRecord(a) || !isRecord(b)) return false;
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  if (a instanceof Set && b instanceof Set) return isSameValue([...a].sort(), [...b].sort());
  if (a instanceof Map && b instanceof Map) return isSameValue([...a], [...b]);
  return hasSameFields(a, b);
}

/** Whether both would be written as the same JSON, but for the order of keys. So an absent key equals undefined. */
export function isSameJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a)) return Array.isArray(b) && isSameList(a, b, isSameJson);
  if (!isRecord(a) || !isRecord(b)) return false;
  for (const key in a) if (!isSameJson(a[key], b[key])) return false;
  for (const key in b) if (b[key] !== undefined && a[key] === undefined) return false;
  return true;
}

export function isSameList<T>(
  a: readonly T[],
  b: readonly T[],
  isSameItem: (a: T, b: T) => boolean = Object.is,
): boolean {
  return a === b || (a.length === b.length && a.every((item, at) => isSameItem(item, b[at] as T)));
}

function hasSameFields(a: JsonObject, b: JsonObject): boolean {
  const keys = Object.keys(a);
  if (keys.length !== Object.keys(b).length) return false;
  return keys.every((key) => Object.hasOwn(b, key) && isSameValue(a[key], b[key]));
}
