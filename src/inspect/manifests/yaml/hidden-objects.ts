/** Finds an object that wrong indentation has made a part of the one before it (REPO-13). */
import { customResourceDefinitions } from "../../../model/crds/index.ts";
import { contentStart } from "./outline.ts";

const usedKinds = [
  ...customResourceDefinitions.map(({ spec }) => spec.names.kind),
  String.raw`Service|Node|Namespace|Endpoints|EndpointSlice|ConfigMap|Secret|DaemonSet`,
  String.raw`Gateway|Kustomization|Application\w*|Helm\w+|Cilium\w+|\w*List`,
].join("|");
const usedHead = new RegExp(
  String.raw`\bkind["']? *: +["']?(?:${usedKinds})\b|\bapiVersion["']? *: +["']?metallb\.`,
);
const blockHeader = /(?:^|[:-] +)(?:[&!]\S* +){0,2}[|>][-+\d]{0,2}(?: +#.*)?\s*$/;

interface Line {
  /** That of its first sign, which may be a dash. */
  readonly indentation: number;
  /** That of what follows the dashes. */
  readonly column: number;
  readonly rest: string;
}

interface Mapping {
  readonly column: number;
  /** A kind or a version that is used. */
  hasHead?: boolean;
  hasName?: boolean;
  hasBody?: boolean;
}

/** Whether a kind that is used stands below the top of the text, and neither in a block of text nor in a reference to an object. */
export function mayHideObject(text: string): boolean {
  const start = contentStart(text, { start: 0, end: text.length });
  // Between brackets the indentation means nothing.
  if (text[start] === "{" || text[start] === "[") return false;
  if (!usedHead.test(text)) return false;
  /** From the top down. The first is the object itself. */
  const open: Mapping[] = [];
  const closeFrom = (column: number): boolean => {
    while (open.length > 1 && open.at(-1)!.column >= column) {
      const { hasHead, hasName, hasBody } = open.pop()!;
      // A reference has its name beside its kind.
      if (hasHead && (hasBody || !hasName)) return true;
    }
    return false;
  };
  for (const { indentation, column, rest } of linesOutsideBlocks(text)) {
    // A dash begins a new mapping, and ends the one in its column.
    if (closeFrom(indentation + 1) || beginsObject(rest)) return true;
    if (open.at(-1)?.column !== column) open.push({ column });
    noteKey(open.at(-1)!, rest);
  }
  return closeFrom(0);
}

function beginsObject(line: string): boolean {
  if (line.startsWith("---")) return true;
  return line.startsWith("{") && usedHead.test(line) && line.includes("metadata");
}

function noteKey(mapping: Mapping, line: string): void {
  mapping.hasHead ||= /^["']?(?:kind|apiVersion)\b/.test(line) && usedHead.test(line);
  mapping.hasName ||= /^["']?(?:name|plural|group)["']? *:/.test(line);
  mapping.hasBody ||= /^["']?(?:metadata|spec|items)["']? *:/.test(line);
}

/** Without empty lines, comments and the texts after `|` or `>`. */
function* linesOutsideBlocks(text: string): Generator<Line> {
  /** Until the first line of a block has shown its indentation, that is only the least one. */
  let block: { indentation: number; hasBegun: boolean } | undefined;
  for (const [, lead = "", dashes = "", rest = ""] of text.matchAll(/^( *)((?:- +){0,9})(\S.*)/gm)) {
    const indentation = lead.length;
    if (block !== undefined && indentation >= block.indentation) {
      if (!block.hasBegun) block = { indentation, hasBegun: true };
      continue;
    }
    block = undefined;
    if (rest.startsWith("#")) continue;
    const column = indentation + dashes.length;
    if (blockHeader.test(rest.slice(-200))) {
      block = { indentation: (/^[|>]/.test(rest) ? indentation : column) + 1, hasBegun: false };
    }
    yield { indentation, column, rest };
  }
}
