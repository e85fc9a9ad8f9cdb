/** The webhooks first check the types of all fields, as the definitions give them (WH-8). */

import { isRecord, misfitsOf, type Shape } from "../../base/index.ts";
import type { ConfigKind } from "../config/index.ts";
import { customResourceDefinitions } from "../crds/index.ts";
import type { Schema } from "../schema/index.ts";
import type { UncheckedObject } from "./untrusted-json.ts";

const textMap: Shape = { "*": "string" };
const metadata: Shape = {
  name: "string",
  generateName: "string",
  namespace: "string",
  labels: textMap,
  annotations: textMap,
};

/** The spec of the stored version, which is the one that the webhooks get. */
function specShape(kind: ConfigKind): Shape {
  const definition = customResourceDefinitions.find(({ spec }) => spec.names.kind === kind)!;
  const stored = definition.spec.versions.find(({ storage }) => storage)!;
  return shapeOf(stored.schema.openAPIV3Schema.properties!["spec"]!);
}

function shapeOf({ type, items, properties = {}, additionalProperties }: Schema): Shape {
  if (type === "string" || type === "boolean") return type;
  if (type === "integer" || type === "number") return "number";
  if (items !== undefined) return [shapeOf(items)];
  if (typeof additionalProperties === "object") return { "*": shapeOf(additionalProperties) };
  return Object.fromEntries(
    Object.entries(properties).map(([name, schema]) => [name, shapeOf(schema)]),
  );
}

/**
 * The first field with a wrong type, as `spec.addresses[0]: must be text`; undefined if there is none. Unknown fields are
 * ignored.
 */
export function shapeFault(kind: ConfigKind, object: UncheckedObject): string | undefined {
  if (!isRecord(object.metadata)) return "metadata: must be an object";
  // Go's decoder takes null for any type.
  const misfit = misfitsOf({ metadata, spec: specShape(kind) }, object).find(
    ({ value }) => value !== null,
  );
  return misfit && `${misfit.path}: must be ${words[misfit.wanted] ?? `a ${misfit.wanted}`}`;
}

const words: Readonly<Record<string, string>> = { string: "text", object: "an object" };
