/** Finds the position of a field in the text from which an object was read. */
import {
  isAlias,
  isCollection,
  isMap,
  isPair,
  isScalar,
  isSeq,
  visit,
  type Document,
  type LineCounter,
} from "yaml";
import type { Position } from "../manifest.ts";

/** A parsed document and its text. */
export interface ParsedText {
  readonly document: Document.Parsed;
  readonly lines: LineCounter;
  readonly text: string;
  /** The position of the text in its file. */
  readonly origin: Position;
  /** The anchors of earlier items, if the text is an item of a list. */
  readonly outer?: { readonly anchors: ReadonlyMap<string, { readonly tree: () => ParsedText | undefined }> } | undefined;
}

/**
 * The position of the value at the path, or of its key if the value is empty. If the path does not exist, it is the
 * position of the nearest parent.
 */
export function positionOf(parsed: ParsedText, path: string): Position {
  const found = find(parsed, path);
  return placeOf(found.parsed, found.offset);
}

/** A text in a block (`|`) keeps its lines, so a position in it has a position in the file. */
export function positionInside(from: ParsedText, path: string, inner: Position): Position {
  const { parsed, node, offset } = find(from, path);
  const start = placeOf(parsed, offset);
  if (!isScalar(node) || node.type !== "BLOCK_LITERAL") return start;
  // All lines of the block have the indentation of the first line that is not empty.
  const [, blank = "", first = ""] = /^(\n*)(.*)/.exec(String(node.value)) ?? [];
  const outer = lineAt(parsed, start.line + 1 + blank.length);
  if (!outer.endsWith(first)) return start;
  const indentation = outer.length - first.length;
  return { line: start.line + inner.line, column: inner.column + indentation };
}

function lineAt({ text, lines, origin }: ParsedText, lineOfFile: number): string {
  const line = lineOfFile - origin.line + 1;
  const from = lines.lineStarts[line - 1] ?? text.length;
  const to = lines.lineStarts[line] ?? text.length + 1;
  return text.slice(from, to - 1).replace(/\r$/, "");
}

/** Converts an offset in the text to a position in the file. */
export function placeOf(
  { lines, origin }: Pick<ParsedText, "lines" | "origin">,
  offset: number,
): Position {
  const { line, col } = lines.linePos(offset);
  const column = Math.max(col, 1) + (line <= 1 ? origin.column - 1 : 0);
  return { line: Math.max(line, 1) + origin.line - 1, column };
}

interface Found {
  readonly parsed: ParsedText;
  readonly node: unknown;
  readonly offset: number;
}

function find(parsed: ParsedText, path: string): Found {
  const { document } = parsed;
  let found: Found = { parsed, node: document.contents, offset: document.contents?.range[0] ?? 0 };
  let rest = path;
  while (rest !== "") {
    const parent = resolve(found);
    const step = nextStep(parent.node, rest);
    if (step === undefined) return found;
    found = { parsed: parent.parsed, node: step.node, offset: offsetOf(step.node) ?? step.keyOffset ?? parent.offset };
    rest = step.rest;
  }
  return found;
}

interface Step extends Pick<Found, "node"> {
  readonly keyOffset: number | undefined;
  readonly rest: string;
}

/** Keys may contain dots (`matchLabels.example.com/rack`), so the longest matching key is used. */
function nextStep(node: unknown, path: string): Step | undefined {
  const index = /^\[(\d+)\]\.?/.exec(path);
  if (index !== null) {
    if (!isSeq(node)) return undefined;
    const item = node.items[Number(index[1])];
    return item === undefined
      ? undefined
      : { node: item, keyOffset: undefined, rest: path.slice(index[0].length) };
  }
  if (!isMap(node)) return undefined;
  let best: Step | undefined;
  for (const pair of node.items) {
    const key = isScalar(pair.key) ? String(pair.key.value) : undefined;
    if (key === undefined || !startsWithKey(path, key)) continue;
    const rest = path.slice(key.length).replace(/^\./, "");
    if (best !== undefined && best.rest.length <= rest.length) continue;
    best = { node: pair.value, keyOffset: offsetOf(pair.key), rest };
  }
  return best;
}

function startsWithKey(path: string, key: string): boolean {
  if (key === "" || !path.startsWith(key)) return false;
  return [undefined, ".", "["].includes(path[key.length]);
}

function resolve(found: Found): Found {
  const { parsed, node: alias } = found;
  if (!isAlias(alias)) return found;
  let node: unknown = alias.resolve(parsed.document);
  const outer = node === undefined ? parsed.outer?.anchors.get(alias.source)?.tree() : undefined;
  if (outer === undefined) return { ...found, node };
  visit(outer.document, {
    Value: (_key, value) => {
      if (value.anchor === alias.source) node = value;
    },
  });
  return { parsed: outer, node, offset: offsetOf(node) ?? 0 };
}

function offsetOf(node: unknown): number | undefined {
  const hasRange = isScalar(node) || isCollection(node) || isAlias(node);
  if (!hasRange || isPair(node)) return undefined;
  const [start, end] = node.range ?? [];
  // An empty value has no text of its own.
  return start === end ? undefined : start;
}
