/** Splits a text into documents with their values and positions. */
import { isMap } from "yaml";
import { findDeepNesting, type Json, sizeText } from "../../../base/index.ts";
import { explainYamlFault, findControlCharacter, type YamlFault, yamlProblem } from "../../../model/compiler/index.ts";
import { jsonOfYaml, readsFor } from "./json-of-yaml.ts";
import { findBeyondKubectl, parseLikeKubectl } from "./kubectl-yaml.ts";
import { closingQuote } from "./outline.ts";
import type { Anchored, OuterAnchors } from "./shared-anchors.ts";
import type { Position, FieldPositions, ManifestFile } from "../manifest.ts";
import type { Unreadable } from "../text-findings.ts";
import { placeOf, positionInside, positionOf, type ParsedText } from "./yaml-position.ts";

export interface ParsedDocument {
  readonly json: Json;
  readonly parsed: ParsedText;
  /** The positions of keys that their mapping has already. */
  readonly repeats: readonly Position[];
  readonly anchors: ReadonlyMap<string, Anchored>;
}

type ParsedFile = { readonly documents: readonly ParsedDocument[] } | Unreadable;

/** The positions of the fields below the path `at` of a document. */
export function sourceAt(file: string, parsed: ParsedText, at = ""): FieldPositions {
  const full = (path: string): string => [at, path].filter((part) => part !== "").join(".");
  return {
    file,
    positionOf: (path) => positionOf(parsed, full(path)),
    positionInside: (path, inner) => positionInside(parsed, full(path), inner),
  };
}

type Reading = Pick<ManifestFile, "isKustomized" | "heapBytes">;

/** An API server takes no request above 3 MiB. */
const maxDocumentBytes = 4 * 2 ** 20;
/** The most memory that the parser takes for a byte, with a margin. */
const heapPerByte = 500;

function documentLimit({ heapBytes = Infinity }: Reading): number {
  return Math.min(maxDocumentBytes, Math.floor(heapBytes / heapPerByte));
}

/** Aliases between the items of a file may repeat as much as those of the largest document. */
export function aliasBudget(text: string, reading: Reading): OuterAnchors["budget"] {
  return { reads: readsFor(Math.min(text.length, documentLimit(reading))) };
}

/** The refusal of a text that is too large for the parser; undefined if it is not. */
export function tooLarge(text: string, origin: Position, reading: Reading): Unreadable | undefined {
  const limit = documentLimit(reading);
  if (text.length <= limit) return undefined;
  const problem = `a document has ${sizeText(text.length, limit)}, and the limit is ${sizeText(limit)}`;
  const fix = limit < maxDocumentBytes ? "split it, or give Node more memory by --max-old-space-size" : "split it; if it is a list of objects, check that it is complete";
  return { problem, fix, ...origin, isTooLarge: true };
}

function tooDeep(text: string, origin: Position): Unreadable | undefined {
  const deep = findDeepNesting(text);
  if (deep === undefined) return undefined;
  const line = text.slice(0, deep).split("\n").length;
  const fix = "correct the brackets and the indentation";
  return { problem: "nested too deeply", fix, line: origin.line + line - 1, column: 1 };
}

/** The documents of a YAML or JSON text, or its first fault. */
export function parseDocuments(raw: string, reading: Reading = {}): ParsedFile {
  const text = sourceText(raw);
  const whole = parsePart(text, { line: 1, column: 1 }, reading);
  if (!("problem" in whole) || whole.isTooLarge || !/^\s*\{/.test(text)) return whole;
  const starts = jsonStreamStarts(text);
  if (starts.length < 2) return whole;
  const documents: ParsedDocument[] = [];
  let line = 1;
  let lineStart = 0;
  for (const [index, start] of starts.entries()) {
    for (let end = text.indexOf("\n", lineStart); end !== -1 && end < start;) {
      [line, lineStart] = [line + 1, end + 1];
      end = text.indexOf("\n", lineStart);
    }
    const part = parsePart(text.slice(start, starts[index + 1]), {
      line,
      column: start - lineStart + 1,
    });
    if ("problem" in part) return part;
    documents.push(...part.documents);
  }
  return { documents };
}

/** `origin` is the position of the text in its file. */
export function parsePart(text: string, origin: Position, reading: Reading = {}, outer?: OuterAnchors): ParsedFile {
  const { isKustomized = false } = reading;
  const refusal = tooLarge(text, origin, reading) ?? tooDeep(text, origin);
  if (refusal !== undefined) return refusal;
  const { documents, lines, error: fault } = parseLikeKubectl(text);
  const refuse = ({ problem, fix, offset }: YamlFault): Unreadable => {
    return { problem, fix, ...placeOf({ lines, origin }, offset) };
  };
  const error = findControlCharacter(text) ?? fault;
  if (error !== undefined) {
    return refuse(explainYamlFault(text, error.pos[0], yamlProblem(error.message)));
  }
  // Kustomize has a parser of its own.
  const beyond = isKustomized ? undefined : findBeyondKubectl(text);
  if (beyond !== undefined) return refuse(beyond);
  const read: ParsedDocument[] = [];
  for (const document of documents) {
    // A list is a JSON patch, which Kustomize reads like kubectl.
    const value = jsonOfYaml(document, text.length, isKustomized && isMap(document.contents), outer);
    if (!value.ok) return refuse(value);
    const parsed = { document, lines, text, origin, outer };
    const repeats = value.repeats.map((offset) => placeOf(parsed, offset));
    read.push({ json: value.json, parsed, repeats, anchors: value.anchors });
  }
  return { documents: read };
}

/**
 * Removes byte-order marks, which stay inside when files are joined. A carriage return alone ends a line (YAML 1.2,
 * 5.4).
 */
export function sourceText(text: string): string {
  const plain = text.includes("\r") ? text.replace(/\r(?!\n)/g, "\n") : text;
  return plain.includes("\ufeff") ? plain.replace(/^\ufeff+/gm, "") : plain;
}

/**
 * kubectl accepts JSON objects that follow each other without a separator, as `jq '.items[]'` prints them. The offsets at
 * which the objects begin.
 */
function jsonStreamStarts(text: string): readonly number[] {
  const starts: number[] = [];
  let depth = 0;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') at = closingQuote(text, at);
    else if (character === "{" || character === "[") {
      if (depth === 0) starts.push(at);
      depth += 1;
    } else if (character === "}" || character === "]") depth -= 1;
  }
  return starts;
}
