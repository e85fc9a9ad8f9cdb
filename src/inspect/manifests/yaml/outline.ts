/**
 * Finds the documents, fields and items of YAML or JSON by indentation and brackets, without reading their values. That takes a
 * hundredth of a parser's time, and no memory. It proves no syntax, and says so where it cannot tell the borders.
 */

/** A part of a text, from `start` to before `end`. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** The value of a field, or an item, which has no key. */
export interface OutlinePart extends Span {
  readonly key: string | undefined;
}

/** Where the first thing begins that is no blank and no comment; `end` if there is none. */
export function contentStart(text: string, { start, end }: Span): number {
  let at = start;
  for (; at < end; at += 1) {
    const code = text.charCodeAt(at);
    if (code === codes.hash) at = lineEnd(text, at);
    else if (code > codes.blank) break;
  }
  return Math.min(at, end);
}

function lineEnd(text: string, from: number): number {
  const at = text.indexOf("\n", from);
  return at === -1 ? text.length : at;
}

const isOpening = (character: string | undefined): boolean =>
  character === "{" || character === "[";

/** The documents between `---` or `...`. Values in brackets may also follow each other, as `jq` prints them. */
export function* documentSpans(text: string): Generator<Span> {
  let start = 0;
  for (const { index } of text.matchAll(/(?:^|\n)(?:---|\.\.\.)(?=[ \t\r\n]|$)/g)) {
    const mark = text[index] === "\n" ? index + 1 : index;
    yield* valueSpans(text, { start, end: mark });
    start = mark + 3;
  }
  yield* valueSpans(text, { start, end: text.length });
}

function* valueSpans(text: string, { start, end }: Span): Generator<Span> {
  for (let from = start; ;) {
    const first = contentStart(text, { start: from, end });
    if (first === end) return;
    const last = isOpening(text[first]) ? flowPartEnd(text, first + 1, end, false) : end;
    const next = contentStart(text, { start: last + 1, end });
    if (last === end || (next < end && !isOpening(text[next]))) {
 yield { start: from, end };
 return;
}
    yield { start: first, end: last + 1 };
    from = next;
  }
}

const codes = { blank: 32, quote: 34, hash: 35, apostrophe: 39, comma: 44, colon: 58 } as const;

const isQuote = (code: number): boolean => code === codes.quote || code === codes.apostrophe;
const isSeparator = (code: number): boolean => code === codes.comma || code === codes.colon;

/** 1 for `[` and `{`, -1 for `]` and `}`. */
function depthChange(code: number): number {
  if (code === 91 || code === 123) return 1;
  return code === 93 || code === 125 ? -1 : 0;
}

/** The offset of the bracket that closes the collection, or of an earlier comma of it; `end` if there is none. */
function flowPartEnd(text: string, from: number, end: number, stopsAtComma: boolean): number {
  let depth = 0;
  // In the middle of a word a quote is a letter like any other.
  let beginsValue = true;
  for (let at = from; at < end; at += 1) {
    const code = text.charCodeAt(at);
    if (code <= codes.blank) continue;
    if (beginsValue && isQuote(code)) at = closingQuote(text, at);
    else if (code === codes.hash && text.charCodeAt(at - 1) <= codes.blank) at = lineEnd(text, at);
    else {
      const change = depthChange(code);
      depth += change;
      if (depth < 0 || (code === codes.comma && depth === 0 && stopsAtComma)) return at;
      beginsValue = change > 0 || isSeparator(code);
    }
  }
  return end;
}

/** The length of the text if there is none. `''` counts as the end of one text and the start of the next. */
export function closingQuote(text: string, opening: number): number {
  const quote = text[opening]!;
  for (let at = text.indexOf(quote, opening + 1); at !== -1; at = text.indexOf(quote, at + 1)) {
    let before = at - 1;
    while (text[before] === "\\") before -= 1;
    if (quote === "'" || (at - before) % 2 === 1) return at;
  }
  return text.length;
}

/** Calls `visit` for each field or item of a value. Returns false if it is no collection, or its borders are not clear. */
export function visitParts(text: string, span: Span, visit: (part: OutlinePart) => void): boolean {
  const start = contentStart(text, span);
  const visitAll = isOpening(text[start]) ? visitFlow : visitBlock;
  return start < span.end && visitAll(text, { start, end: span.end }, visit);
}

const flowKey = /(?:"([^"\\\n]*)"|'([^'\n]*)'|([\w./-]+)(?=\s*:\s))\s*:/y;

function visitFlow(text: string, { start, end }: Span, visit: (part: OutlinePart) => void): boolean {
  const isMapping = text[start] === "{";
  let last = start;
  do {
    const first = contentStart(text, { start: last + 1, end });
    last = flowPartEnd(text, first, end, true);
    if (last === end) return false;
    if (first === last) continue;
    const key = isMapping ? keyAt(text, first, flowKey) : undefined;
    if (isMapping && key === undefined) return false;
    visit({ key, start: isMapping ? flowKey.lastIndex : first, end: last });
  } while (text[last] === ",");
  return text[last] === (isMapping ? "}" : "]") && contentStart(text, { start: last + 1, end }) === end;
}

const blockKey =
  /(?:"([^"\\\n]*)"|'([^'\n]*)'|([^\s"'{}[\],&*!|>%?#<][^\n]{0,1024}?)) *:(?=[ \t\r\n]|$)/y;

function keyAt(text: string, at: number, pattern: RegExp): string | undefined {
  pattern.lastIndex = at;
  const found = pattern.exec(text);
  return found === null ? undefined : (found[1] ?? found[2] ?? found[3]);
}

function visitBlock(text: string, { start, end }: Span, visit: (part: OutlinePart) => void): boolean {
  let column = 0;
  while (text[start - column - 1] === " " || text[start - column - 1] === "-") column += 1;
  // A value beside its key is no block.
  if (start > column && text[start - column - 1] !== "\n") return false;
  const isList = isItemAt(text, start);
  for (let first = start; first < end;) {
    const key = isList ? undefined : keyAt(text, first, blockKey);
    if (isList ? !isItemAt(text, first) : key === undefined) return false;
    const valueStart = isList ? first + 1 : blockKey.lastIndex;
    const next = nextPartLine(text, { start: first, end }, column, isList);
    if (next === undefined) return false;
    visit({ key, start: valueStart, end: next });
    first = next + column;
  }
  return true;
}

function isItemAt(text: string, at: number): boolean {
  return text[at] === "-" && (text[at + 1] ?? " ") <= " ";
}

/** Where the line of the next field or item begins; `end` if there is none; undefined if a line is indented too little. */
function nextPartLine(text: string, { start, end }: Span, column: number, isList: boolean): number | undefined {
  for (let first = start; ;) {
    const lineStart = lineEnd(text, first) + 1;
    for (first = lineStart; text.charCodeAt(first) === codes.blank;) first += 1;
    if (first >= end) return end;
    if (first - lineStart > column || "#\r\n".includes(text[first]!)) continue;
    if (first - lineStart < column) return undefined;
    // The items of a field need no indentation.
    if (isList || !isItemAt(text, first)) return lineStart;
  }
}

/** The value if it is one word, with or without quotes. */
export function wordIn(text: string, span: Span): string | undefined {
  const start = contentStart(text, span);
  const written = text.slice(start, Math.min(span.end, start + 300));
  const found = /^(["']?)(\w[\w./:@-]*)(?<!:)\1(?=\s|$)/.exec(written);
  if (found === null) return undefined;
  const rest = { start: start + found[0].length, end: span.end };
  return contentStart(text, rest) === span.end ? found[2] : undefined;
}
