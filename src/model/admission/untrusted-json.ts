/** Reads JSON from clients that are not authenticated, with a limit for its depth. */
import { isRecord } from "../../base/index.ts";

export type UncheckedObject = Readonly<Record<string, unknown>>;

export type JsonResult =
  | { readonly ok: true; readonly object: UncheckedObject }
  | { readonly ok: false; readonly error: string };

/** Objects of Kubernetes have a dozen levels. The limit protects the recursive functions that copy or print them. */
const maxDepth = 200;

/** The object in `text`, or the reason why it cannot be read. */
export function parseJsonObject(text: string): JsonResult {
  if (isDeeperThan(text, maxDepth)) {
    return { ok: false, error: `the JSON nests deeper than ${maxDepth} levels` };
  }
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    return { ok: false, error: `the body is not JSON: ${(error as Error).message}` };
  }
  return isRecord(value)
    ? { ok: true, object: value }
    : { ok: false, error: "the body is not a JSON object" };
}

/**
 * `value` if it is a string, otherwise an empty string. `String(value)` throws if the client has sent a field
 * `toString`.
 */
export function stringOrEmpty(value: unknown): string {
  return typeof value === "string" ? value : "";
}

/** Brackets inside strings do not count. For a text that is no JSON the result has no meaning. */
function isDeeperThan(text: string, max: number): boolean {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < text.length; at += 1) {
    const char = text[at];
    if (char === '"') isInString = !isInString;
    else if (isInString) at += char === "\\" ? 1 : 0;
    else if (char === "{" || char === "[") depth += 1;
    else if (char === "}" || char === "]") depth -= 1;
    if (depth > max) return true;
  }
  return false;
}
