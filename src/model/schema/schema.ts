/** The part of OpenAPI that Kubernetes calls a structural schema. It describes built-in kinds and custom resources. */
import type { Json } from "../../base/index.ts";

export interface Schema {
  type?: string;
  format?: string;
  description?: string;
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
  items?: Schema;
  required?: string[];
  enum?: Json[];
  default?: Json;
  nullable?: boolean;
  minimum?: number;
  maximum?: number;
  exclusiveMinimum?: boolean;
  exclusiveMaximum?: boolean;
  multipleOf?: number;
  minLength?: number;
  maxLength?: number;
  minItems?: number;
  maxItems?: number;
  uniqueItems?: boolean;
  minProperties?: number;
  maxProperties?: number;
  pattern?: string;
  allOf?: Schema[];
  anyOf?: Schema[];
  oneOf?: Schema[];
  not?: Schema;
  "x-kubernetes-int-or-string"?: boolean;
  "x-kubernetes-preserve-unknown-fields"?: boolean;
  "x-kubernetes-embedded-resource"?: boolean;
  "x-kubernetes-validations"?: { rule: string; message?: string }[];
  "x-kubernetes-list-type"?: "atomic" | "set" | "map";
  "x-kubernetes-list-map-keys"?: string[];
  "x-kubernetes-map-type"?: "atomic" | "granular";
  "x-kubernetes-patch-merge-key"?: string;
  "x-kubernetes-patch-strategy"?: string;
  /** The number of the field in protobuf; only for built-in kinds. */
  "x-protobuf-tag"?: string;
}

/** The schema of a field, or of a map's values if the schema describes a map. */
export function fieldSchema(schema: Schema | undefined, field: string): Schema | undefined {
  const property = schema?.properties?.[field];
  if (property) return property;
  const extra = schema?.additionalProperties;
  return typeof extra === "object" ? extra : undefined;
}

/** Whether a map has named fields, so that all others are unknown. */
export function isClosed(schema: Schema): boolean {
  return schema.properties !== undefined && !schema["x-kubernetes-preserve-unknown-fields"];
}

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
