/** The operators and functions of CEL for plain JSON values. They throw if an operand has a wrong type. */
import { isSameJson, isRecord, textOf, type Json } from "../../base/index.ts";
import { durationFunctions, parseCelDuration } from "./cel-duration.ts";

export function fieldOf(value: Json, name: string): Json | undefined {
  return isRecord(value) ? value[name] : undefined;
}

export function present(value: Json | undefined, name: string): Json {
  if (value === undefined) throw new Error(`no such key: ${name}`);
  return value;
}

export function indexed(value: Json, at: Json): Json {
  const found = Array.isArray(value) ? value[Number(at)] : fieldOf(value, textOf(at));
  return present(found, JSON.stringify(at));
}

export function truth(value: Json): boolean {
  if (typeof value === "boolean") return value;
  throw new Error("no such overload: a condition must be a boolean");
}

/** The quotient of two integers is an integer. */
function divided(left: number, right: number): number {
  if (right === 0) throw new Error("division by zero");
  const whole = Number.isInteger(left) && Number.isInteger(right);
  return whole ? Math.trunc(left / right) : left / right;
}

type Operator<T> = Record<string, (left: T, right: T) => Json>;

const comparisons: Operator<number | string> = {
  "<": (left, right) => left < right,
  "<=": (left, right) => left <= right,
  ">": (left, right) => left > right,
  ">=": (left, right) => left >= right,
};

const numbers: Operator<number> = {
  ...comparisons,
  "+": (left, right) => left + right,
  "-": (left, right) => left - right,
  "*": (left, right) => left * right,
  "/": divided,
  "%": (left, right) => left - right * divided(left, right),
};

const texts: Operator<string> = { ...comparisons, "+": (left, right) => left + right };
const lists: Operator<Json[]> = { "+": (left, right) => [...left, ...right] };

/** Every binary operator except && and ||, which may need only one operand. */
export function operated(op: string, left: Json, right: Json): Json {
  if (op === "==") return isSameJson(left, right);
  if (op === "!=") return !isSameJson(left, right);
  if (op === "in" && Array.isArray(right)) return right.some((item) => isSameJson(item, left));
  if (op === "in") return fieldOf(right, textOf(left)) !== undefined;
  const both = (is: (value: Json) => boolean) => is(left) && is(right);
  const operators = both((value) => typeof value === "number")
    ? numbers
    : both((value) => typeof value === "string")
      ? texts
      : both(Array.isArray)
        ? lists
        : {};
  const operator = (operators as Operator<Json>)[op];
  if (!operator) throw new Error(`no such overload: ${op}`);
  return operator(left, right);
}

function sizeOf(value: Json): number {
  if (typeof value === "string") return Array.from(value).length;
  if (Array.isArray(value)) return value.length;
  if (isRecord(value)) return Object.keys(value).length;
  throw new Error("no such overload: size");
}

/** Functions with one value, or with a text and another value, written `f(x)`, `x.f()` or `x.f(y)`. */
const functions: Record<string, (value: Json, other: string) => Json> = {
  ...durationFunctions,
  duration: (text) => parseCelDuration(textOf(text)),
  size: sizeOf,
  int: Number,
  double: Number,
  string: textOf,
  startsWith: (text, other) => textOf(text).startsWith(other),
  endsWith: (text, other) => textOf(text).endsWith(other),
  contains: (text, other) => textOf(text).includes(other),
  matches: (text, other) => new RegExp(other, "u").test(textOf(text)),
  split: (text, other) => textOf(text).split(other),
};

export function called(name: string, value: Json = null, other?: Json): Json {
  const plain = Object.hasOwn(functions, name) ? functions[name] : undefined;
  if (!plain || (other !== undefined && typeof value !== "string"))
    throw new Error(`unknown function ${name}`);
  return plain(value, textOf(other));
}

/** Functions over the items of a list or the keys of a map. `of` evaluates the body for one of them. */
const macros: Record<string, (items: Json[], of: (item: Json) => Json) => Json> = {
  all: (items, of) => items.every((item) => truth(of(item))),
  exists: (items, of) => items.some((item) => truth(of(item))),
  exists_one: (items, of) => items.filter((item) => truth(of(item))).length === 1,
  filter: (items, of) => items.filter((item) => truth(of(item))),
  map: (items, of) => items.map(of),
};

export function isMacro(name: string): boolean {
  return Object.hasOwn(macros, name);
}

export function macro(name: string, range: Json, of: (item: Json) => Json): Json {
  const items = Array.isArray(range) ? range : Object.keys(isRecord(range) ? range : {});
  return macros[name]!(items, of);
}
