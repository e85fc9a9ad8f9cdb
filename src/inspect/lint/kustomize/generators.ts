/** The fields `configMapGenerator` and `secretGenerator`. */
import { wholeFile } from "./build-files.ts";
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

type Entry = readonly [key: string, value: Traced];

function dataOf({ kind, entry }: Generator, context: StepContext): ReadonlyMap<string, Traced> {
  const envs = [...itemsAt(entry, "envs"), partAt(entry, "env") ?? []].flat();
  const fromEnvs = envs.flatMap((at) => {
    // Files with secrets are often not committed. Then the Secret is taken to have a password.
    const text = context.file(textAt(at))?.text ?? (kind === "Secret" ? "password=" : undefined);
    if (text === undefined) context.skip(at, "a missing file of variables");
    return (text ?? "").split(/\r?\n/).flatMap((line) => assignment(at, line));
  });
  const literals = itemsAt(entry, "literals").flatMap((at) =>
    assignment(at, textAt(at).replace(/=(["'])(.*)\1$/s, "=$2")),
  );
  return new Map([
    ...fromEnvs,
    ...literals,
    ...itemsAt(entry, "files").map((at) => fileEntry(at, context)),
  ]);
}

/** `KEY=value`; nothing for a comment. */
function assignment(at: Traced, line: string): readonly Entry[] {
  const [, key, value = ""] = /^\s*([^#=\s][^=]*)=(.*)$/s.exec(line) ?? [];
  return key === undefined ? [] : [[key, valued(at, value)]];
}

/** `PATH` or `KEY=PATH`. Only the key `config` can be MetalLB's document. */
function fileEntry(at: Traced, context: StepContext): Entry {
  const [path = "", key = path.replace(/.*\//, "")] = textAt(at).split("=").reverse();
  const file = context.file(path);
  if (file === undefined && key === "config") context.skip(at, "a missing file");
  return [key, file === undefined ? valued(at, "") : traced(file.text, wholeFile(file))];
}
