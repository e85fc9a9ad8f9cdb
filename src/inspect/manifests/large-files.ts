/**
 * Reads large input one object at a time, and of other programs' objects only the head (REPO-13). A parser's tree takes up to
 * 200 times the size of its text, so none is kept: an object is parsed again when a finding needs a position in it.
 */
import { isRecord, type Json, type JsonObject } from "../../base/index.ts";
import type { FieldPositions, ManifestFile, Position } from "./manifest.ts";
import { isReadWhole, type ObjectHead } from "./object-heads.ts";
import { isMeantForUs, mayHaveObjects, type Unreadable } from "./text-findings.ts";
import { mayHideObject } from "./yaml/hidden-objects.ts";
import { contentStart, documentSpans, type Span, visitParts, wordIn } from "./yaml/outline.ts";
import { plainJson } from "./yaml/plain-json.ts";
import { namesAfter, type OuterAnchor, type OuterAnchors, partsSharingAnchors } from "./yaml/shared-anchors.ts";
import { aliasBudget, type ParsedDocument, parsePart, sourceAt, sourceText, tooLarge } from "./yaml/yaml-documents.ts";

/** Up to this size, all of the input is parsed. */
export const largeInputBytes = 512 * 1024;

/** A document, or an item of a list of objects. */
export interface PlacedDocument {
  readonly json: Json;
  /** The positions of the fields below a path. */
  readonly sourceAt: (at: string) => FieldPositions;
  /** The positions of keys that their mapping has already. */
  readonly repeats: readonly Position[];
}

interface Piece extends Span {
  /** What a list such as `ServiceList` says about its items. */
  readonly listed?: JsonObject | undefined;
  /** What stands for the piece if it is not parsed. */
  readonly head?: ObjectHead;
  readonly nonObject?: Json;
  /** If it shares anchors with other parts of its list: those of the parts that have been read. */
  readonly anchors?: Map<string, OuterAnchor>;
  /** A field of a list, which is read only for its anchors. */
  readonly isField?: boolean;
}

type Tree = (PlacedDocument & Partial<Pick<ParsedDocument, "parsed" | "anchors">>) | Unreadable;

/** Stands for a text without any sign of an object. */
const blank: Json = {};
/** A plan needs about this much memory for an object. */
const bytesPerObject = 16 * 1024;
const bytesPerHead = 4 * 1024;
const maxObjects = 250_000;
/** Each gets a finding in a file that the user named. */
const maxNonObjects = 10;
const maxNearBytes = 64 * 1024;

export function readLargeFile(file: ManifestFile): readonly PlacedDocument[] | Unreadable {
  const text = sourceText(file.text);
  const isSmall = text.length <= largeInputBytes;
  const pieces = keptPieces(text, file);
  if ("problem" in pieces) return pieces;
  // A fault in any part of such a file is an error (REPO-1).
  const readsAll = isSmall && (!file.isFound || pieces.some(isParsed));
  const reader = new PieceReader(file, text);
  const documents: PlacedDocument[] = [];
  for (const piece of pieces) {
    const read = reader.read(piece, readsAll);
    if ("problem" in read) return read;
    if (!piece.isField) documents.push(read);
  }
  return documents;
}

function keptPieces(text: string, { heapBytes = Infinity }: ManifestFile): readonly Piece[] | Unreadable {
  const pieces: Piece[] = [];
  let nonObjectsLeft = text.length <= largeInputBytes ? Infinity : maxNonObjects;
  let bytesLeft = heapBytes;
  for (const piece of piecesOf(text)) {
    if (isForeignText(piece) && (nonObjectsLeft -= 1) < 0) continue;
    bytesLeft -= isParsed(piece) ? bytesPerObject : bytesPerHead;
    if (bytesLeft < 0 || pieces.length === maxObjects) return tooMany(pieces.length);
    pieces.push(piece);
  }
  return pieces;
}

function isForeignText({ nonObject }: Piece): boolean {
  return nonObject !== undefined && (nonObject === blank || !isMeantForUs(nonObject));
}

function isParsed({ head, nonObject }: Piece): boolean {
  return head === undefined && nonObject === undefined;
}

function tooMany(limit: number): Unreadable {
  const more = limit < maxObjects ? ", or give Node more memory by --max-old-space-size" : "";
  const problem = `the file has more than ${limit} objects, which is the limit`;
  return { problem, fix: `export fewer kinds${more}`, line: 1, column: 1, isTooLarge: true };
}

function* piecesOf(text: string): Generator<Piece> {
  const all = { start: 0, end: text.length };
  if (!mayHaveObjects(text) && contentStart(text, all) < all.end) {
 yield { ...all, nonObject: blank };
 return;
}
  for (const span of documentSpans(text)) {
    if (!mayHaveObjects(text.slice(span.start, span.end))) {
      yield { ...span, nonObject: blank };
      continue;
    }
    const fields = headFields(text, span);
    const items = fields?.has("items") ? listedPieces(text, span, fields) : undefined;
    if (items === undefined) yield pieceOf(text, span, fields);
    else for (const item of items) yield item.anchors ? item : pieceOf(text, item, headFields(text, item));
  }
}

/** The items of a list of objects; undefined if it is none, or not clearly. */
function listedPieces(text: string, span: Span, fields: Fields): readonly Piece[] | undefined {
  const { apiVersion, kind } = wordsOf(text, fields);
  const list = fields.get("items")!;
  if (typeof kind !== "string" || !kind.endsWith("List") || apiVersion === null) return undefined;
  // A line of an item that has lost its indentation would be a field of the list, and hide the items after it.
  let hidesItems = false;
  const before: Piece[] = [];
  visitParts(text, span, ({ key, start, end }) => {
    hidesItems ||= key !== "items" && mayHaveObjects(text.slice(start, end));
    if (end <= list.start) before.push({ start, end, isField: true });
  });
  const listed = kind !== "List" && apiVersion ? { apiVersion, kind: kind.slice(0, -4) } : undefined;
  const items: Piece[] = [];
  // One more than the limit is enough to refuse the file.
  const add = ({ start, end }: Span): unknown => items.length <= maxObjects && items.push({ start, end, listed });
  const isList = "[-".includes(text[contentStart(text, list)]!) && visitParts(text, list, add);
  if (!isList || hidesItems) return undefined;
  const parts = [...before, ...items];
  const sharing = partsSharingAnchors(text, parts);
  const anchors = new Map<string, OuterAnchor>();
  return parts.flatMap((part) => {
    if (sharing.has(part)) return { ...part, anchors };
    return part.isField ? [] : part;
  });
}

type Fields = ReadonlyMap<string, Span>;

const headKeys = /^(?:apiVersion|kind|metadata|items|address-pools|peers|name|namespace)$/i;

/** Undefined if they are not clear, as when `---` is missing between two objects. A list has none. */
function headFields(text: string, span: Span): Fields | undefined {
  const fields = new Map<string, Span>();
  let isRepeated = false;
  const isClear = visitParts(text, span, ({ key, ...value }) => {
    if (key === undefined || !headKeys.test(key)) return;
    isRepeated ||= fields.has(key);
    fields.set(key, value);
  });
  return isClear && !isRepeated ? fields : undefined;
}

/** A value that is more than a word becomes null. */
function wordsOf(text: string, fields: Fields | undefined): JsonObject {
  return Object.fromEntries([...(fields ?? [])].map(([key, at]) => [key, wordIn(text, at) ?? null]));
}

function pieceOf(text: string, piece: Piece, fields: Fields | undefined): Piece {
  const written = text.slice(piece.start, piece.end);
  if (fields === undefined) {
    const mayMatter = piece.listed !== undefined || mayHaveObjects(written);
    return mayMatter ? piece : { ...piece, nonObject: blank };
  }
  const words = { ...piece.listed, ...wordsOf(text, fields) };
  if ("apiVersion" in words && "kind" in words) {
    const head = headOf(text, words, fields.get("metadata"));
    const isSkipped = head !== undefined && !isReadWhole(head, written) && !hidesObject(text, piece);
    return isSkipped ? { ...piece, head } : piece;
  }
  if (mayBeMeant(words, written) || hidesObject(text, piece)) return piece;
  return { ...piece, nonObject: fields.size > 0 ? words : ownItems(text, piece) };
}

function hidesObject(text: string, piece: Span): boolean {
  return mayHideObject(" ".repeat(lostIndentation(text, piece)) + text.slice(piece.start, piece.end));
}

/** The first key of an item stands beside the dash, and must keep its column. */
function lostIndentation(text: string, { start }: Span): number {
  if (text[start - 1] !== "-") return 0;
  const before = text.slice(Math.max(0, start - 99), start);
  return start < 99 || before.includes("\n") ? before.length - before.lastIndexOf("\n") - 1 : 0;
}

/** Undefined unless all of it is plain words. */
function headOf(text: string, { apiVersion, kind }: JsonObject, metadata: Span | undefined): ObjectHead | undefined {
  const fields = metadata === undefined ? new Map<string, Span>() : headFields(text, metadata);
  const { name = "", namespace } = wordsOf(text, fields);
  if (typeof apiVersion !== "string" || typeof kind !== "string") return undefined;
  if (fields === undefined || typeof name !== "string" || namespace === null) return undefined;
  return { apiVersion, kind, metadata: { name, ...(typeof namespace === "string" && { namespace }) } };
}

/** Whether what has no kind or no version may be the document of a ConfigMap, or an object or list with a fault in its head. */
function mayBeMeant(words: JsonObject, written: string): boolean {
  if ("address-pools" in words || ("peers" in words && written.includes("peer-asn"))) return true;
  const mayBeList = "items" in words && ("kind" in words || "apiVersion" in words);
  return (mayBeList || written.length < maxNearBytes) && mayHaveObjects(written);
}

/** A list in place of `---` is a fault if one of MetalLB's objects is in it. */
function ownItems(text: string, span: Span): Json {
  const own: Json[] = [];
  if (!mayHaveObjects(text.slice(span.start, span.end))) return own;
  visitParts(text, span, (item) => {
    if (item.key !== undefined || own.length > 0) return;
    const words = wordsOf(text, headFields(text, item));
    if (Object.keys(words).length > 0 && isMeantForUs(words)) own.push(words);
  });
  return own;
}

/** Takes the pieces of one file in their order. */
class PieceReader {
  readonly #file: ManifestFile;
  readonly #text: string;
  #line = 1;
  #lineStart = 0;
  #lineEnd: number;
  /** The trees of the piece that was asked for last, and of all large ones, which would be slow to parse for each finding. */
  readonly #trees = new Map<Piece, Tree>();
  #lastSmall: Piece | undefined;
  /** The anchors that a piece has used. Later pieces may give their names to others. */
  readonly #outer = new Map<Piece, ReadonlyMap<string, OuterAnchor>>();
  readonly #aliasBudget: { reads: number };

  constructor(file: ManifestFile, text: string) {
    this.#file = file;
    this.#text = text;
    this.#lineEnd = text.indexOf("\n");
    this.#aliasBudget = aliasBudget(text, file);
  }

  read(piece: Piece, readsAll: boolean): PlacedDocument | Unreadable {
    const origin = this.#positionAt(piece.start);
    if (readsAll || isParsed(piece)) return this.#whole(piece, origin);
    const start = this.#positionAt(contentStart(this.#text, piece));
    const source = { file: this.#file.name, positionOf: () => start, positionInside: () => start };
    if (piece.head === undefined)
      return { json: piece.nonObject ?? {}, sourceAt: () => source, repeats: [] };
    let read: PlacedDocument | Unreadable | undefined;
    const whole: FieldPositions["whole"] = () => {
      read ??= this.#whole(piece, origin);
      if ("problem" in read || !isRecord(read.json)) return undefined;
      return { ...read.sourceAt(""), object: read.json };
    };
    return { json: piece.head, sourceAt: () => ({ ...source, whole }), repeats: [] };
  }

  #whole(piece: Piece, origin: Position): PlacedDocument | Unreadable {
    const text = this.#text.slice(piece.start, piece.end);
    // JSON needs no tree, so less memory is no reason to refuse it.
    const json = tooLarge(text, origin, {}) === undefined ? plainJson(text) : undefined;
    const read = json === undefined ? this.#parse(piece, origin) : { json, repeats: [] };
    if ("problem" in read) return read;
    const positions = (at: string): FieldPositions | undefined => {
      const tree = this.#tree(piece, origin);
      return "problem" in tree ? undefined : tree.sourceAt(at);
    };
    return {
      json: piece.listed && isRecord(read.json) ? { ...piece.listed, ...read.json } : read.json,
      repeats: read.repeats,
      sourceAt: (at) => ({
        file: this.#file.name,
        positionOf: (path) => positions(at)?.positionOf(path) ?? origin,
        positionInside: (path, inner) => positions(at)?.positionInside(path, inner) ?? origin,
      }),
    };
  }

  #tree(piece: Piece, origin: Position): Tree {
    const known = this.#trees.get(piece);
    if (known !== undefined) return known;
    if (piece.end - piece.start < 16 * 1024) {
      if (this.#lastSmall !== undefined) this.#trees.delete(this.#lastSmall);
      this.#lastSmall = piece;
    }
    const tree = this.#parse(piece, origin);
    this.#trees.set(piece, tree);
    return tree;
  }

  #parse(piece: Piece, origin: Position): Tree {
    const { anchors } = piece;
    const used = this.#outer.get(piece);
    if (anchors === undefined) return this.#parseWith(piece, origin);
    // Its aliases were counted when it was first read.
    if (used) return this.#parseWith(piece, origin, { anchors: used, budget: { reads: Infinity } });
    const names = [...namesAfter("*", this.#text.slice(piece.start, piece.end))];
    const outer = new Map(names.filter((name) => anchors.has(name)).map((name) => [name, anchors.get(name)!]));
    this.#outer.set(piece, outer);
    const read = this.#parseWith(piece, origin, { anchors: outer, budget: this.#aliasBudget });
    if ("problem" in read) return this.#aliasBudget.reads < 0 ? this.#tooManyAliases(read) : read;
    const tree = this.#treeLater(piece, origin);
    for (const [name, anchored] of read.anchors ?? []) anchors.set(name, { ...anchored, tree });
    return read;
  }

  /** In a file that is larger than a document may be, the aliases have less than its size would allow. */
  #tooManyAliases(fault: Unreadable): Unreadable {
    const large = tooLarge(this.#text, fault, this.#file);
    if (large === undefined) return fault;
    const problem = `its aliases repeat more than ${aliasBudget(this.#text, this.#file).reads} values, which is the limit`;
    return { ...fault, problem, fix: "split it, or write the values out", isTooLarge: true };
  }

  /** A method of its own, so that the function keeps no tree alive. */
  #treeLater(piece: Piece, origin: Position): OuterAnchor["tree"] {
    return () => {
      const tree = this.#tree(piece, origin);
      return "problem" in tree ? undefined : tree.parsed;
    };
  }

  #parseWith(piece: Piece, origin: Position, outer?: OuterAnchors): Tree {
    const text = this.#text.slice(piece.start, piece.end);
    const indentation = lostIndentation(this.#text, piece);
    const from = { line: origin.line, column: origin.column - indentation };
    const read = parsePart(" ".repeat(indentation) + text, from, this.#file, outer);
    if ("problem" in read) return read;
    const [first] = read.documents;
    const { name } = this.#file;
    const nowhere = { file: name, positionOf: () => origin, positionInside: () => origin };
    if (first === undefined) return { json: null, repeats: [], sourceAt: () => nowhere };
    return { ...first, sourceAt: (at) => sourceAt(name, first.parsed, at) };
  }

  #positionAt(offset: number): Position {
    while (this.#lineEnd !== -1 && this.#lineEnd < offset) {
      this.#line += 1;
      this.#lineStart = this.#lineEnd + 1;
      this.#lineEnd = this.#text.indexOf("\n", this.#lineStart);
    }
    return { line: this.#line, column: offset - this.#lineStart + 1 };
  }
}
