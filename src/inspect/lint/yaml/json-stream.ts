/**
 * Splits JSON objects that follow each other without a separator, as `jq '.items[]'` prints them. kubectl accepts them.
 */

/** The offsets at which the objects begin. */
export function jsonStreamStarts(text: string): readonly number[] {
  const starts: number[] = [];
  let depth = 0;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') at = endOfString(text, at);
    else if (character === "{" || character === "[") {
      if (depth === 0) starts.push(at);
      depth += 1;
    } else if (character === "}" || character === "]") depth -= 1;
  }
  return starts;
}

function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at;
}
