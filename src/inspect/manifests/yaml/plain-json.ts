/** Reads JSON by the engine's parser, where that gives what the YAML parser would. */
import { type Json, parseJson } from "../../../base/index.ts";
import { findControlCharacter } from "../../../model/compiler/index.ts";
import { closingQuote } from "./outline.ts";

const maxDepth = 50;

/** Undefined if the text is no JSON, or has something that the other parser reports: a repeated key, or great depth. */
export function plainJson(text: string): Json | undefined {
  if (!/^\s*[{[]/.test(text) || findControlCharacter(text) !== undefined) return undefined;
  try {
    const json = parseJson(text) as Json;
    return keysOfValue(json, 0) === keysOfText(text) ? json : undefined;
  } catch {
    return undefined;
  }
}

function keysOfValue(json: Json, depth: number): number {
  if (typeof json !== "object" || json === null) return 0;
  if (depth > maxDepth) return NaN;
  const values = Object.values(json);
  let count = Array.isArray(json) ? 0 : values.length;
  for (const value of values) count += keysOfValue(value, depth + 1);
  return count;
}

function keysOfText(text: string): number {
  let count = 0;
  for (let at = 0; at < text.length; at += 1) {
    if (text[at] === '"') at = closingQuote(text, at);
    else if (text[at] === ":") count += 1;
  }
  return count;
}
