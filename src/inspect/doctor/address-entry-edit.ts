/** How to write an entry of a pool without some of its addresses. */
import {
  formatAddress,
  formatPrefix,
  parsePrefix,
  parseRange,
  prefixLast,
  type Family,
  type Prefix,
} from "../../protocols/ip/index.ts";

interface Range {
  readonly family: Family;
  readonly first: bigint;
  readonly last: bigint;
}

/** Undefined if no entry has an address of the prefix. */
export function withoutPrefix(entries: readonly string[], taken: Prefix): string | undefined {
  const last = prefixLast(taken);
  for (const entry of entries) {
    const range = rangeOf(entry);
    if (range === undefined || range.family !== taken.family) continue;
    if (range.last < taken.first || last < range.first) continue;
    const { family } = range;
    const left = [
      { family, first: range.first, last: taken.first - 1n },
      { family, first: last + 1n, last: range.last },
    ].filter((part) => part.first <= part.last);
    return left.length === 0
      ? `remove ${entry}`
      : `write ${left.map(textOf).join(" and ")} in place of ${entry}`;
  }
  return undefined;
}

function rangeOf(entry: string): Range | undefined {
  const prefix = parsePrefix(entry);
  if (prefix !== undefined) return { ...prefix, last: prefixLast(prefix) };
  const range = parseRange(entry);
  return range && { family: range.first.family, first: range.first.value, last: range.last.value };
}

function textOf({ family, first, last }: Range): string {
  if (first === last) return formatPrefix({ family, first, bits: family === 4 ? 32 : 128 });
  return [first, last].map((value) => formatAddress({ family, value })).join("-");
}
