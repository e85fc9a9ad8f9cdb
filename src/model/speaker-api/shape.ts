/** Checks of parsed JSON from a speaker, which may have another version. */

type Check = (value: unknown) => boolean;

export const isString: Check = (value) => typeof value === "string";

/** An object with these fields, and any others. */
export function has(fields: Readonly<Record<string, Check>> = {}): Check {
  return (value) =>
    typeof value === "object" &&
    value !== null &&
    Object.entries(fields).every(([name, check]) => check(Reflect.get(value, name)));
}

export function listOf(check: Check): Check {
  return (value) => Array.isArray(value) && value.every(check);
}

export function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}
