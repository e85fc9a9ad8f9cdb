/** Compares versions of an object. */
import type { KubeObject } from "./objects.ts";

/**
 * Whether `object` is an earlier version than `known`. A watch may deliver one after a later version was written. The versions
 * of a kind are increasing integers: Kubernetes guarantees this since 1.35, and it was true before. Any other version counts
 * as not older.
 */
export function isOlderVersion(object: KubeObject, known: KubeObject | undefined): boolean {
  const a = object.metadata;
  const b = known?.metadata;
  if (b === undefined || a.uid !== b.uid) return false;
  return isEarlierVersion(a.resourceVersion, b.resourceVersion);
}

/** The same for the versions themselves, which may be those of lists. */
export function isEarlierVersion(version = "", other = ""): boolean {
  return /^\d+$/.test(version) && /^\d+$/.test(other) && BigInt(version) < BigInt(other);
}
