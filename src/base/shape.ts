/** Checks the types of the fields of an object, as a strictly typed decoder does. Their values are not checked. */
import { isRecord, type JsonObject } from "./json.ts";

type Scalar = "string" | "number" | "integer" | "boolean";

/** A list has the shape of its items. In an object "*" stands for every key; fields that are not named may have any value. */
export type Shape = Scalar | readonly [Shape] | Fields;
type Fields = { readonly [field: string]: Shape };

/** A part of a value with a wrong type. */
export interface Misfit {
  readonly path: string;
  readonly wanted: Scalar | "list" | "object";
  readonly value?: unknown;
}

/**
 * The parts with a wrong type, in the order of the shape. For Kubernetes a field with the value null is absent. Null as an
 * item of a list or a map is a misfit.
 */
export function* misfitsOf(shape: Shape, value: unknown, path = ""): Generator<Misfit> {
  if (typeof shape === "string") {
    const fits = shape === "integer" ? Number.isInteger(value) : typeof value === shape;
    if (!fits) yield { path, wanted: shape, value };
  } else if (!Array.isArray(shape)) {
    if (isRecord(value)) yield* misfitFields(shape as Fields, value, path);
    else yield { path, wanted: "object", value };
  } else if (Array.isArray(value)) {
    for (const [at, item] of value.entries()) yield* misfitsOf(shape[0], item, `${path}[${at}]`);
  } else {
    yield { path, wanted: "list", value };
  }
}

function* misfitFields(fields: Fields, value: JsonObject, path: string): Generator<Misfit> {
  const every = fields["*"];
  for (const name of Object.keys(every ? value : fields)) {
    if (!every && (value[name] ?? null) === null) continue;
    yield* misfitsOf(every ?? fields[name]!, value[name], path === "" ? name : `${path}.${name}`);
  }
}
