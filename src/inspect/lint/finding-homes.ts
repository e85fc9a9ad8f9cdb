/** Finds the object that a finding of the compiler is about. The finding has only its name, which several may share. */
import { textOf, type Json } from "../../base/index.ts";
import type { Finding } from "../../model/config/index.ts";
import { fieldAt, objectTitle, type Manifest } from "./manifest.ts";

interface Homed {
  readonly finding: Finding;
  readonly home: Manifest | undefined;
}

export function findingHomes(
  findings: readonly Finding[],
  own: readonly Manifest[],
  namespace: string,
): readonly Homed[] {
  if (findings.length === 0) return [];
  const byTitle = Map.groupBy(own, (one) => objectTitle(one, namespace));
  const turns = new Map<string, number>();
  return findings.map((finding) => {
    const { code, object, path, value } = finding;
    const named = byTitle.get(object) ?? [];
    if (named.length < 2) return atPatch({ finding, home: named[0] }, byTitle);
    // The compiler goes through objects of one name in their order, and a name is a fault from its second use on.
    const key = `${code} ${object} ${path} ${textOf(value as Json)}`;
    const turn = turns.get(key) ?? (path === "metadata.name" ? 1 : 0);
    turns.set(key, turn + 1);
    const fitting = named.slice(0, 100).filter((one) => hasValue(one, finding));
    return { finding, home: fitting[turn] ?? fitting.at(-1) ?? named[turn] ?? named.at(-1) };
  });
}

function hasValue({ object }: Manifest, { path, value }: Finding): boolean {
  let found: Json | undefined = object;
  for (const key of path.match(/[^.[\]]+/g) ?? []) {
    found = Array.isArray(found) ? found[Number(key)] : fieldAt(found, key);
  }
  return value === undefined || textOf(found) === textOf(value as Json);
}

/** CFG-12 names two entries. If a patch wrote only the other one, that is the one to correct. */
function atPatch(homed: Homed, byTitle: ReadonlyMap<string, readonly Manifest[]>): Homed {
  const { finding, home } = homed;
  if (finding.code !== "CFG-12" || home === undefined || isPatched(home, finding.path))
    return homed;
  const [, first, second, name, path] =
    /^(.*) overlaps (.* of pool "(.*)") \((.*)\)$/.exec(finding.message) ?? [];
  const object = finding.object.replace(/\/.*/, () => `/${name}`);
  const [other] = byTitle.get(object) ?? [];
  if (other === undefined || path === undefined || !isPatched(other, path)) return homed;
  const entries = fieldAt(other.object, "spec", "addresses");
  const value = Array.isArray(entries) ? entries[Number(/\d+/.exec(path))] : undefined;
  const message = `${second} overlaps ${first} (${finding.path})`;
  return { finding: { ...finding, object, path, value, message }, home: other };
}

function isPatched({ file, positionOf }: Manifest, path: string): boolean {
  return (positionOf(path).file ?? file) !== file;
}
