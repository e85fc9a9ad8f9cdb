/** The fields `configMapGenerator` and `secretGenerator`. */
import { tcpAoKeys } from "../../../model/compiler/index.ts";
import { wholeFile } from "./build-files.ts";
import { changed, withAllFields, newResource } from "./resource.ts";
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
  const name = textAt(entry, "name");
  const namespace = textAt(entry, "namespace");
  const behavior = textAt(entry, "behavior");
  const { data, hasUnknownKeys } = dataOf(generator, context);
  const needsHash = ![options, partAt(entry, "options")].some(
    (options) => partAt(options, "disableNameSuffixHash")?.json === true,
  );
  context.spend(all.length);
  const old = all.find(({ ids }) => ids.some((id) => id.kind === kind && id.name === name));
  if (old !== undefined && (behavior === "merge" || behavior === "replace")) {
    const before = withAllFields(old).node;
    const kept = behavior === "merge" ? inherited(before, hasUnknownKeys) : [];
    const node = withPart(before, ["data"], withFields(entry, new Map([...kept, ...data])));
    const merged = {
      ...changed(old, node),
      needsHash: needsHash && old.needsHash === true,
      hasUnknownKeys: hasUnknownKeys || (behavior === "merge" && old.hasUnknownKeys === true),
    };
    return all.map((resource) => (resource === old ? merged : resource));
  }
  const metadata = { name, ...(namespace !== "" && { namespace }) };
  const type = kind === "Secret" && { type: textAt(entry, "type") || "Opaque" };
  const head = valued(entry, { apiVersion: "v1", kind, metadata, ...type });
  const made = newResource(withPart(head, ["data"], withFields(entry, data)));
  // The object that it merges into may be in a part that was not built.
  return [...all, { ...made, needsHash, hasUnknownKeys: hasUnknownKeys || behavior === "merge" }];
}

type Entry = readonly [key: string, value: Traced];

function dataOf(
  { kind, entry }: Generator,
  context: StepContext,
): { readonly data: ReadonlyMap<string, Traced>; readonly hasUnknownKeys: boolean } {
  const envs = [...itemsAt(entry, "envs"), partAt(entry, "env") ?? []].flat();
  const texts = envs.map((at) => ({ at, text: context.input(at, textAt(at))?.text }));
  // A Secret whose file is absent is taken to have a password.
  const fromEnvs = texts.flatMap(({ at, text = kind === "Secret" ? "password=unknown" : "" }) =>
    text.split(/\r?\n/).flatMap((line) => assignment(at, line)),
  );
  const literals = itemsAt(entry, "literals").flatMap((at) =>
    assignment(at, textAt(at).replace(/=(["'])(.*)\1$/s, "=$2")),
  );
  const files = itemsAt(entry, "files").flatMap((at) => fileEntry(at, kind, context));
  const entries = [...fromEnvs, ...literals, ...files];
  return {
    data: new Map(kind === "Secret" ? entries.map(encoded) : entries),
    hasUnknownKeys:
      texts.some(({ text }) => text === undefined) || files.length < itemsAt(entry, "files").length,
  };
}

function encoded([key, value]: Entry): Entry {
  return [key, valued(value, Buffer.from(textAt(value)).toString("base64"))];
}

/** An absent file of variables may override each default of a ConfigMap, except one of several lines. */
function inherited(base: Traced, hasUnknownKeys: boolean): readonly Entry[] {
  const mayChange = hasUnknownKeys && textAt(base, "kind") === "ConfigMap";
  return [...partsOf(partAt(base, "data"))].map(([key, value]) => [
    key,
    mayChange && !textAt(value).includes("\n") ? valued(value, `\${${key}}`) : value,
  ]);
}

/** `KEY=value`; nothing for a comment. */
function assignment(at: Traced, line: string): readonly Entry[] {
  const [, key, value = ""] = /^\s*([^#=\s][^=]*)=(.*)$/s.exec(line) ?? [];
  return key === undefined ? [] : [[key, valued(at, value)]];
}

/** `PATH` or `KEY=PATH`. Of an absent file only the key is known, and only that of a password matters. */
function fileEntry(at: Traced, kind: Generator["kind"], context: StepContext): readonly Entry[] {
  const [path = "", key = path.replace(/.*\//, "")] = textAt(at).split("=").reverse();
  const file = context.input(at, path);
  if (file !== undefined) return [[key, traced(file.text, wholeFile(file))]];
  return kind === "Secret" && !tcpAoKeys.some((name) => name === key)
    ? [[key, valued(at, "unknown")]]
    : [];
}
