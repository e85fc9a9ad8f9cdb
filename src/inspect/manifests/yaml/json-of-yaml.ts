/** Converts a YAML document to a plain JSON value, with a limit on the work. */
import {
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  type Document,
  type Scalar,
  type YAMLMap,
} from "yaml";
import type { Json, JsonObject } from "../../../base/index.ts";
import { AliasTargets, type YamlFault } from "../../../model/compiler/index.ts";
import type { Anchored, OuterAnchors } from "./shared-anchors.ts";

export type JsonOfYaml =
  | { readonly ok: true; readonly json: Json; readonly repeats: readonly number[]; readonly anchors: ReadonlyMap<string, Anchored> }
  | ({ readonly ok: false } & YamlFault);

/** Aliases can repeat values. This limits the number of repeated values for each character of the text. */
const readsPerCharacter = 10;
const maxDepth = 200;

export function readsFor(textLength: number): number {
  return 1000 + textLength * readsPerCharacter;
}

/** Resolves aliases and merge keys. Integers above 2^53 become bigints. With `keepsWords`, `yes` and `no` are texts. */
export function jsonOfYaml(
  document: Document.Parsed,
  textLength: number,
  keepsWords: boolean,
  outer?: OuterAnchors,
): JsonOfYaml {
  const reader = new JsonReader(document, readsFor(textLength), keepsWords, outer);
  const json = reader.read(document.contents, 0);
  const { fault, repeats, anchors } = reader;
  return fault === undefined ? { ok: true, json, repeats, anchors } : { ok: false, ...fault };
}

class JsonReader {
  /** The first problem that prevents reading the document, with its position. */
  fault: YamlFault | undefined;
  /** The offsets of keys that their mapping has already. kubectl takes the last value. */
  readonly repeats: number[] = [];
  /** The last one of each name. */
  readonly anchors = new Map<string, Anchored>();
  readonly #outer: OuterAnchors | undefined;
  readonly #targets: AliasTargets;
  readonly #keepsWords: boolean;
  #readsLeft: number;
  /** With those that outer anchors stand for. */
  #reads = 0;
  #deepest = 0;
  #openAliases = 0;

  constructor(document: Document.Parsed, readsLeft: number, keepsWords: boolean, outer?: OuterAnchors) {
    this.#outer = outer;
    this.#keepsWords = keepsWords;
    this.#targets = new AliasTargets(document);
    this.#readsLeft = readsLeft;
  }

  read(node: unknown, depth: number): Json {
    const name = isNode(node) && this.#openAliases === 0 ? node.anchor : undefined;
    if (name === undefined) return this.#readValue(node, depth);
    // An anchor of the same name inside it is the later one.
    const anchored: Anchored = { json: null, reads: 0, height: 0 };
    this.anchors.set(name, anchored);
    const [reads, deepest] = [this.#reads, this.#deepest];
    this.#deepest = depth;
    anchored.json = this.#readValue(node, depth);
    anchored.reads = this.#reads - reads;
    anchored.height = this.#deepest - depth;
    this.#deepest = Math.max(deepest, this.#deepest);
    return anchored.json;
  }

  #count(reads: number, readsLeft: number, depth: number, node: unknown): void {
    this.#reads += reads;
    this.#deepest = Math.max(this.#deepest, depth);
    if (readsLeft < 0) this.#refuse("aliases multiply this document beyond measure", node);
    if (depth > maxDepth) {
      this.#refuse(`more than ${maxDepth} values stand inside one another`, node);
    }
  }

  #readValue(node: unknown, depth: number): Json {
    this.#count(1, (this.#readsLeft -= 1), depth, node);
    if (this.fault !== undefined) return null;
    if (isAlias(node)) return this.#readAlias(node as Parameters<AliasTargets["follow"]>[0], depth);
    if (isMap(node)) return this.#readMap(node, depth);
    if (isSeq(node)) return node.items.map((item) => this.read(item, depth + 1));
    return isScalar(node) ? scalarValue(node, this.#keepsWords) : null;
  }

  #readAlias(alias: Parameters<AliasTargets["follow"]>[0], depth: number): Json {
    const target = this.#targets.follow(alias);
    if (typeof target !== "string") {
      this.#openAliases += 1;
      const json = this.read(target, depth + 1);
      this.#openAliases -= 1;
      return json;
    }
    const isOwn = this.#openAliases === 0 && this.anchors.has(alias.source);
    const outer = isOwn ? undefined : this.#outer?.anchors.get(alias.source);
    if (outer === undefined) this.#refuse(target, alias);
    else this.#count(outer.reads, (this.#outer!.budget.reads -= outer.reads), depth + 1 + outer.height, alias);
    return this.fault === undefined ? structuredClone(outer!.json) : null;
  }

  #readMap(map: YAMLMap, depth: number): JsonObject {
    const own = new Map<string, Json>();
    const merged: Json[] = [];
    for (const { key, value } of map.items) {
      if (isMergeKey(key)) {
        merged.push(this.read(value, depth + 1));
        continue;
      }
      if (isMap(key)) this.#refuse("a mapping stands where a key belongs", key);
      const name = keyText(this.read(key, depth + 1));
      if (own.has(name)) this.#noteRepeat(name, key, depth);
      own.set(name, this.read(value, depth + 1));
    }
    for (const source of merged.flat()) {
      if (typeof source !== "object" || source === null) continue;
      for (const [key, value] of Object.entries(source)) if (!own.has(key)) own.set(key, value);
    }
    return Object.fromEntries(own);
  }

  /** YAML takes two objects without a separator for one mapping. */
  #noteRepeat(name: string, key: unknown, depth: number): void {
    if (depth === 0 && (name === "apiVersion" || name === "kind")) {
      this.#refuse("the next object begins here", key, "write `---` before it");
    } else this.repeats.push(offsetOf(key));
  }

  #refuse(problem: string, node: unknown, fix = "correct the YAML at this position"): void {
    this.fault ??= { problem, fix, offset: offsetOf(node) };
  }
}

function offsetOf(node: unknown): number {
  return isNode(node) ? (node.range?.[0] ?? 0) : 0;
}

function isMergeKey(key: unknown): boolean {
  return isScalar(key) && key.source === "<<" && key.type === "PLAIN";
}

function keyText(key: Json): string {
  return typeof key === "object" ? JSON.stringify(key) : String(key);
}

function scalarValue({ value, source = "", type }: Scalar, keepsWords: boolean): Json {
  switch (typeof value) {
    case "bigint": {
      const number = Number(value);
      return Number.isSafeInteger(number) ? number : value;
    }
    case "string":
      return type === "PLAIN" && /^0o[0-7]{1,15}$/.test(value) ? Number(value) : value;
    case "boolean":
      return keepsWords && source.length < 4 ? source : value;
    case "number":
      // The library takes `e5` and `.` for numbers.
      return Number.isFinite(value) ? value : source;
    default:
      return null;
  }
}
