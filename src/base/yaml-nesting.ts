/** Finds text that is nested too deeply, before a parser would spend seconds on it. */

/** A configuration has a dozen levels at most, so this limit is reached only by a malicious text. */
const maxDepth = 500;

/**
 * The offset at which brackets, or dashes and blanks at the beginning of a line, open more than 500 levels; undefined if there
 * is none. Brackets in quotes and comments count too, which no real configuration has in such a number.
 */
export function findDeepNesting(text: string): number | undefined {
  const headAt = text.search(longHead);
  return headAt === -1 ? findDeepBracket(text) : headAt;
}

const longHead = new RegExp(`^[ ?-]{${2 * maxDepth},}`, "m");

function findDeepBracket(text: string): number | undefined {
  let depth = 0;
  for (const { 0: bracket, index } of text.matchAll(/[[\]{}]/g)) {
    const isOpening = bracket === "[" || bracket === "{";
    depth = isOpening ? depth + 1 : Math.max(0, depth - 1);
    if (depth > maxDepth) return index;
  }
  return undefined;
}
