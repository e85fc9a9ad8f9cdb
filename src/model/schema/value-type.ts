/** The types of JSON values, and the types that a schema allows. */
import type { Json } from "../../base/index.ts";
import type { Schema } from "./schema.ts";

/** The name of the type in JSON Schema. */
export function jsonType(value: Json): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (typeof value === "bigint") return "integer";
  // Integers above 2^53 are bigints, except those that do not fit in an int64.
  if (typeof value === "number") return Number.isSafeInteger(value) ? "integer" : "number";
  return typeof value;
}

/** The types that a schema allows; empty means all. */
function allowedTypes(schema: Schema): string[] {
  if (schema.format === "quantity") return ["string", "integer", "number"];
  if (schema["x-kubernetes-int-or-string"]) return ["integer", "string"];
  if (schema.type === "number") return ["number", "integer"];
  return schema.type ? [schema.type] : [];
}

/** Whether the schema allows the type of the value. The content is not checked. */
export function fits(value: Json, schema: Schema): boolean {
  const allowed = allowedTypes(schema);
  return allowed.length === 0 || allowed.includes(jsonType(value));
}
