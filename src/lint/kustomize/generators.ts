/** The fields `configMapGenerator` and `secretGenerator`. */
import type { ManifestFile, Source } from "../manifest.ts";
import { changed, resourceOf } from "./resource.ts";
import type { Resources, StepContext } from "./step.ts";
import {
  itemsAt,
  partAt,
  partsOf,
  textAt,
  traced,
  valued,
  withFields,
  withPart,
  type Traced,
} from "./traced.ts";

export interface Generator {
  readonly kind: "ConfigMap" | "Secret";
  readonly entry: Traced;
  /** `generatorOptions` of the kustomization. */
  readonly options: Traced | undefined;
}

export function generate(all: Resources, generator: Generator, context: StepContext): Resources {
  const { kind, entry, options } = generator;
  const [name, namespace] = [textAt(entry, "name"), textAt(entry, "namespace")];
  const behavior = textAt(entry, "behavior");
  const field = kind === "Secret" ? "stringData" : "data";
  const data = dataOf(generator, context);
  const needsHash = ![options, partAt(entry, "options")].some(
    (one) => partAt(one, "disableNameSuffixHash")?.json === true,
  );
  context.spend(all.length);
  const old = all.find(({ ids }) => ids.some((id) => id.kind === kind && id.name === name));
  if (old !== undefined && (behavior === "merge" || behavior === "replace")) {
    const kept = behavior === "merge" ? partsOf(partAt(old.node, field)) : [];
    const node = withPart(old.node, [field], withFields(entry, new Map([...kept, ...data])));
    const merged = { ...changed(old, node), needsHash: needsHash && old.needsHash === true };
    return all.map((one) => (one === old ? merged : one));
  }
  const metadata = { name, ...(namespace !== "" && { namespace }) };
  const type = kind === "Secret" && { type: textAt(entry, "type") || "Opaque" };
  const head = valued(entry, { apiVersion: "v1", kind, metadata, ...type });
  return [...all, { ...resourceOf(withPart(head, [field], withFields(entry, data))), needsHash }];
}

/** Files with secrets are often not committed. Then the Secret is taken to have a password. */
function dataOf({ kind, entry }: Generator, context: StepContext): ReadonlyMap<string, Traced> {
  const data = new Map<string, Traced>();
  const set = (at: Traced, line: string): void => {
    const [, key, value = ""] = /^\s*([^#=\s][^=]*)=(.*)$/s.exec(line) ?? [];
    if (key !== undefined) data.set(key, valued(at, value));
  };
  for (const at of [...itemsAt(entry, "envs"), partAt(entry, "env")]) {
    if (at === undefined) continue;
    const text = context.file(textAt(at))?.text ?? (kind === "Secret" ? "password=" : "");
    if (text === "") context.skip(at, "a file of variables that is missing or empty");
    for (const line of text.split(/\r?\n/)) set(at, line);
  }
  for (const at of itemsAt(entry, "literals"))
    set(at, textAt(at).replace(/=(["'])(.*)\1$/s, "=$2"));
  for (const at of itemsAt(entry, "files")) {
    const [path = "", key = path.replace(/.*\//, "")] = textAt(at).split("=").reverse();
    const file = context.file(path);
    if (file === undefined && kind === "ConfigMap" && key === "config")
      context.skip(at, "a missing file");
    data.set(key, file === undefined ? valued(at, "") : traced(file.text, wholeFile(file)));
  }
  return data;
}

function wholeFile({ name }: ManifestFile): Source {
  return {
    file: name,
    positionOf: () => ({ line: 1, column: 1 }),
    positionInside: (_path, inner) => inner,
  };
}
