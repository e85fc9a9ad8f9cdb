/** Reads a YAML document strictly: unknown keys, repeated keys and wrong types are errors. */
import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  type Alias,
  type ParsedNode,
  type Scalar,
} from "yaml";
import { findDeepNesting } from "../../../base/index.ts";
import { nearestName } from "../../config/index.ts";
import type { ConfigErrorList } from "../config-error.ts";
import { AliasTargets, findControlCharacter, yamlProblem } from "./yaml-aliases.ts";
import { findOddCharacter } from "../odd-character.ts";
import { DocumentLocation } from "../document-location.ts";
import { hasPlaceholder, placeholderFix } from "../placeholder.ts";
import { explainYamlFault } from "./yaml-fix.ts";

/** A value with its location. An absent or null value is undefined, and has the location of its parent. */
export interface Located<T> {
  readonly value: T;
  readonly location: DocumentLocation;
}

type YamlNode = ParsedNode | null | undefined;

/** The state that all readers of one document share. */
interface Source {
  readonly aliases: AliasTargets;
  readonly faults: ConfigErrorList;
  /** Limits the number of nodes to read, which aliases of aliases can multiply. */
  readsLeft: number;
  /** The allowed keys: those of 0.9.5, those of later releases too (LC-4), or any. */
  readonly keys: "0.9.5" | "late" | "any";
}

export type Reader<T> = (node: YamlNode, location: DocumentLocation, source: Source) => Located<T>;
export type ShapeOf<R> = R extends Reader<infer T> ? T : never;
type Shape = Readonly<Record<string, Reader<unknown>>>;
export type MappingFields<S extends Shape> = { readonly [K in keyof S]: Located<ShapeOf<S[K]>> };

/** The limit of nodes to read for each character. Only a malicious document reaches it. */
const readsPerCharacter = 10;

export interface ReadDocument<T> {
  /** Undefined if the document could not be read to its end; then one of the errors has the reason. */
  readonly value: T | undefined;
  /** The line at which a second document begins. Only the first one is read, as in 0.9.5. */
  readonly unreadFromLine: number | undefined;
}

/**
 * Reads the text with one reader, and adds all errors to `faults`. An empty text is a null document.
 */
export function readDocument<T>(
  text: string,
  reader: Reader<T>,
  options: Pick<Source, "faults" | "keys">,
): ReadDocument<T> {
  const { faults } = options;
  const lineCounter = new LineCounter();
  const excess = findExcess(text);
  if (excess !== undefined) {
    faults.add(
      "yaml-syntax",
      { location: new DocumentLocation(lineCounter, "") },
      excess.problem,
      excess.fix,
    );
    return { value: undefined, unreadFromLine: undefined };
  }
  // The schema "failsafe" keeps every scalar as text. The readers convert it to the type that they expect.
  const document = parseDocument(text, {
    schema: "failsafe",
    resolveKnownTags: false,
    uniqueKeys: false,
    prettyErrors: false,
    lineCounter,
  });
  const [fault] = document.errors;
  const isOneOfMany = fault?.code === "MULTIPLE_DOCS";
  const unreadFromLine = isOneOfMany ? lineCounter.linePos(fault.pos[0]).line : undefined;
  const wrong = findControlCharacter(text) ?? (isOneOfMany ? undefined : fault);
  if (wrong !== undefined) {
    const { problem, fix, offset } = explainYamlFault(
      text,
      wrong.pos[0],
      yamlProblem(wrong.message),
    );
    const location = new DocumentLocation(lineCounter, "", offset);
    faults.add("yaml-syntax", { location }, `not valid YAML: ${problem}`, fix);
    return { value: undefined, unreadFromLine };
  }
  const location = new DocumentLocation(lineCounter, "", 0);
  const readsLeft = 1000 + text.length * readsPerCharacter;
  const source = { ...options, aliases: new AliasTargets(document), readsLeft };
  const { value } = reader(document.contents, location, source);
  return { value: source.readsLeft < 0 ? undefined : value, unreadFromLine };
}

/** The API server does not accept a longer text in a ConfigMap. */
const maxDocumentLength = 1024 * 1024;

/** Finds text that is too long or nested too deeply to be parsed. */
function findExcess(text: string): { problem: string; fix: string } | undefined {
  if (text.length > maxDocumentLength) {
    const problem = `${text.length} characters are more than the 1 MiB that a ConfigMap can hold`;
    return { problem, fix: "write ranges or shorter prefixes instead of many single addresses" };
  }
  if (findDeepNesting(text) === undefined) return undefined;
  return { problem: "nested too deeply", fix: "correct the brackets and the indentation" };
}

const wholeNumber = "a whole number";
const trueOrFalse = "true or false";

/** Reads any scalar as the text that was written, so that `password: 0123` keeps its zero. */
export const text: Reader<string | undefined> = scalarReader("a string", textOf);

/** Reads a boolean in any spelling of YAML 1.1, as 0.9.5 does. */
export const flag: Reader<boolean | undefined> = scalarReader(trueOrFalse, (scalar) => {
  const word = wordOf(scalar, "bool") ?? "";
  if (trueWord.test(word)) return true;
  return falseWord.test(word) ? false : undefined;
});
const trueWord = /^(?:[yY]|yes|Yes|YES|true|True|TRUE|on|On|ON)$/;
const falseWord = /^(?:[nN]|no|No|NO|false|False|FALSE|off|Off|OFF)$/;

/** Reads an integer from `min` to `max`. */
export function integer(min: number, max: number): Reader<number | undefined> {
  const readInteger = scalarReader(wholeNumber, (scalar) =>
    parseInteger(wordOf(scalar, "int", "float") ?? ""),
  );
  return (node, location, source) => {
    const { value, location: at } = readInteger(node, location, source);
    if (value === undefined) return { value, location: at };
    const number = Number(value);
    if (value >= BigInt(min) && value <= BigInt(max)) return { value: number, location: at };
    const fix = `use a number from ${min} to ${max}`;
    source.faults.add(
      "wrong-size",
      { location: at, value: number },
      `${value} is out of range`,
      fix,
    );
    return { value: undefined, location: at };
  };
}

/** Reads a list. It is empty if the value is absent or null. */
export function list<T>(item: Reader<T>): Reader<readonly Located<T>[]> {
  return (node, parent, source) => {
    const found = resolve(node, parent, source);
    const location = parent.at(found?.range[0]);
    if (found === undefined) return { value: [], location };
    if (!isSeq(found)) {
      addWrongType(source, location, "a list", found);
      return { value: [], location };
    }
    const value = found.items.map((child, index) => item(child, location.item(index), source));
    return { value, location };
  };
}

/**
 * Reads a mapping with these keys, which are all optional. Other keys are errors. `lateKeys` are the keys that only releases
 * after 0.9.5 know.
 */
export function mapping<S extends Shape>(
  shape: S,
  lateKeys: readonly (keyof S & string)[] = [],
): Reader<MappingFields<S>> {
  return (node, parent, source) => {
    const { location, entries } = readEntries(node, parent, source);
    for (const [key, entry] of entries) {
      const isLate = lateKeys.includes(key) && source.keys === "0.9.5";
      if (source.keys === "any" || (!isLate && Object.hasOwn(shape, key))) continue;
      const known = Object.keys(shape).filter(
        (key) => source.keys === "late" || !lateKeys.includes(key),
      );
      if (entry.node === null) addLoneKey(source, location.at(entry.offset));
      else {
        const meant = isLate ? undefined : nearestName(key, known);
        const unknown = { value: key, location: entry.keyLocation, meant };
        addUnknownKey(source, unknown, known, isLate);
        // The value is also read as that of the intended key, so that this key is not reported as missing.
        if (meant !== undefined && !entries.has(meant)) entries.set(meant, entry);
      }
    }
    const fields = Object.entries(shape).map(([key, reader]) => {
      const child = entries.get(key)?.node;
      return [key, reader(child, location.key(key), source)] as const;
    });
    return { value: Object.fromEntries(fields) as MappingFields<S>, location };
  };
}

/** Reads a mapping from any key to text. A null value is an empty text. */
export const textMap: Reader<ReadonlyMap<string, Located<string>>> = (node, parent, source) => {
  const { location, entries } = readEntries(node, parent, source);
  const value = new Map<string, Located<string>>();
  for (const [key, entry] of entries) {
    const located = text(entry.node, location.key(key), source);
    value.set(key, { value: located.value ?? "", location: located.location.at(entry.offset) });
  }
  return { value, location };
};

interface Entry {
  readonly node: YamlNode;
  readonly offset: number | undefined;
  readonly keyLocation: DocumentLocation;
}

function readEntries(node: YamlNode, parent: DocumentLocation, source: Source) {
  const found = resolve(node, parent, source);
  const location = parent.at(found?.range[0]);
  const entries = new Map<string, Entry>();
  if (found === undefined) return { location, entries };
  if (!isMap(found)) {
    addWrongType(source, location, "a mapping", found);
    return { location, entries };
  }
  const merged: YamlNode[] = [];
  for (const pair of found.items) {
    if (isMergeKey(pair.key)) {
      merged.push(pair.value);
      continue;
    }
    const keyNode = resolve(pair.key, location, source);
    const offset = pair.key.range[0];
    if (!isScalar(keyNode)) {
      addWrongType(source, location.at(offset), "a plain key", keyNode);
      continue;
    }
    const key = textOf(keyNode);
    const keyLocation = location.key(key).at(offset);
    if (entries.has(key)) {
      const problem = "the key is given twice in this mapping";
      source.faults.add("repeated-key", { location: keyLocation }, problem, "keep one of the two");
      continue;
    }
    entries.set(key, { node: pair.value, offset, keyLocation });
  }
  for (const [key, entry] of merged.flatMap((node) => mergedEntries(node, location, source))) {
    if (!entries.has(key)) entries.set(key, entry);
  }
  return { location, entries };
}

/** The entries that a merge key such as `<<: *base` adds, from one mapping or several. Of equal keys the first counts. */
function mergedEntries(
  node: YamlNode,
  location: DocumentLocation,
  source: Source,
): [string, Entry][] {
  const found = resolve(node, location, source);
  const mappings = isSeq(found) ? found.items : [found];
  return mappings.flatMap((mapping) => [...readEntries(mapping, location, source).entries]);
}

function isMergeKey(key: ParsedNode): boolean {
  return isScalar(key) && wordOf(key, "merge") === "<<";
}

function scalarReader<T>(
  expected: string,
  convert: (scalar: Scalar) => T | undefined,
): Reader<T | undefined> {
  return (node, parent, source) => {
    const found = resolve(node, parent, source);
    const location = parent.at(found?.range[0]);
    if (found === undefined) return { value: undefined, location };
    const value = isScalar(found) ? convert(found) : undefined;
    if (value === undefined) addWrongType(source, location, expected, found);
    return { value, location };
  };
}

/** The node itself, or the one that an alias refers to. Undefined if it is null or absent. */
function resolve(
  node: YamlNode,
  location: DocumentLocation,
  source: Source,
): Exclude<ParsedNode, Alias.Parsed> | undefined {
  if (node === null || node === undefined) return undefined;
  source.readsLeft -= 1;
  if (source.readsLeft < 0) {
    const problem = "aliases multiply this document beyond measure";
    const at = location.at(node.range[0]);
    if (source.readsLeft === -1) {
      source.faults.add("yaml-syntax", { location: at }, problem, "write the values out");
    }
    return undefined;
  }
  if (isAlias(node)) {
    const target = source.aliases.follow(node);
    if (typeof target !== "string") return resolve(target, location, source);
    const fix = "define the anchor before it, or quote the text if it is no alias";
    source.faults.add("yaml-syntax", { location: location.at(node.range[0]) }, target, fix);
    return undefined;
  }
  if (node.anchor !== undefined && !anchorPattern.test(node.anchor)) {
    // A text after `&password:` is a password and no list or number, so it is not shown (LOG-3).
    const problem = "the name of an anchor has other characters than letters, digits, - and _";
    const fix = "correct the name, or quote the text if it is no anchor";
    source.faults.add("yaml-syntax", { location: location.at(node.range[0]) }, problem, fix);
    return undefined;
  }
  const isNull = isScalar(node) && nullWords.has(wordOf(node, "null"));
  return isNull ? undefined : node;
}

const anchorPattern = /^[A-Za-z0-9_-]+$/;
const nullWords = new Set<string | undefined>(["", "~", "null", "Null", "NULL"]);

function textOf({ source = "" }: Scalar): string {
  return source;
}

/** The text of a scalar that may mean more than text: it is not quoted, or a tag says what it means. */
function wordOf(scalar: Scalar, ...tags: readonly string[]): string | undefined {
  const { tag, type } = scalar;
  const mayMean = tag === undefined ? type === "PLAIN" : tags.includes(tag.replace(tagPrefix, ""));
  return mayMean ? textOf(scalar) : undefined;
}

const tagPrefix = "tag:yaml.org,2002:";
const integerPattern = /^([-+]?)(0|[1-9]\d*|0x[0-9a-f]+|0b[01]+|0o?[0-7]+)$/i;
const decimalPattern = /^[-+]?(?:\.\d+|\d+\.?\d*)(?:e[-+]?\d+)?$/i;

/** YAML 1.1's integers, and decimals such as 6.5e4 that are whole. */
function parseInteger(word: string): bigint | undefined {
  if (word.startsWith("_")) return undefined;
  const text = word.replaceAll("_", "");
  const match = integerPattern.exec(text);
  if (match === null) {
    const number = decimalPattern.test(text) ? Number(text) : NaN;
    return Number.isInteger(number) ? BigInt(number) : undefined;
  }
  const digits = (match[2] ?? "").replace(/^0(?=\d)/, "0o").toLowerCase();
  return match[1] === "-" ? -BigInt(digits) : BigInt(digits);
}

function addWrongType(
  source: Source,
  location: DocumentLocation,
  expected: string,
  node: YamlNode,
): void {
  const given = isMap(node) ? "a mapping" : isSeq(node) ? "a list" : "text";
  // A text in place of a mapping may be a password after a mistyped key, so it is not shown (LOG-3).
  const value = isScalar(node) && expected !== "a mapping" ? textOf(node) : undefined;
  const shown = value === undefined ? given : `"${value}"`;
  const problem = `expected ${expected}, found ${shown}`;
  source.faults.add("wrong-type", { location, value }, problem, typeFix(expected, node));
}

/** The fix for a wrong type. If only quotes make a number or boolean a text, it says so. */
function typeFix(expected: string, node: YamlNode): string {
  const isQuoted = isScalar(node) && node.type !== "PLAIN" && node.tag === undefined;
  const word = isQuoted ? textOf(node) : "";
  const isMeant =
    (expected === wholeNumber && parseInteger(word) !== undefined) ||
    (expected === trueOrFalse && (trueWord.test(word) || falseWord.test(word)));
  if (isMeant) return "write it without quotes";
  return isScalar(node) && hasPlaceholder(textOf(node)) ? placeholderFix : `write ${expected}`;
}

/** Reports a key without a value. In `{password: one,two}` this key is a part of the password, so it is not shown (LOG-3). */
function addLoneKey({ faults }: Source, location: DocumentLocation): void {
  const fix = "write `key: value`, or quote the text before it if its comma belongs to it";
  faults.add("unknown-key", { location }, "a key without a value", fix);
}

function hintOf(key: string, meant: string | undefined): string {
  const odd = findOddCharacter(key);
  if (odd !== undefined) return `: it holds ${odd.name}`;
  return meant === undefined ? "" : `; did you mean "${meant}"?`;
}

function addUnknownKey(
  { faults }: Source,
  key: Located<string> & { readonly meant: string | undefined },
  known: readonly string[],
  isLate: boolean,
): void {
  const { meant } = key;
  const others = `correct or remove it; the keys known here are: ${known.join(", ")}`;
  const fix = meant === undefined ? others : `write ${meant}`;
  const problem = isLate
    ? `key "${key.value}" belongs to releases after 0.9.5`
    : `unknown key "${key.value}"${hintOf(key.value, meant)}`;
  faults.add(isLate ? "late-key" : "unknown-key", { location: key.location }, problem, fix);
}
