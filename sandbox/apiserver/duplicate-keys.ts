/** Finds keys that occur twice in one object of a JSON text. JSON.parse ignores them. */

const tokenPattern = /"(?:[^"\\]|\\.)*"|[{}[\],:]/g;

interface Level {
  /** The keys of an object so far; undefined for a list. */
  keys: Set<string> | undefined;
  path: string;
  index: number;
}

/** The paths of repeated keys, such as "data.a". `text` must be valid JSON. */
export function duplicateKeys(text: string): string[] {
  const found: string[] = [];
  const levels: Level[] = [];
  let path = "";
  let word = "";
  for (const [token] of text.matchAll(tokenPattern)) {
    const top = levels.at(-1);
    if (token.startsWith('"')) word = token;
    else if ("{[".includes(token)) levels.push(opened(token, top, path));
    else if ("}]".includes(token)) levels.pop();
    else if (token === ",") {
      if (top) top.index++;
    } else if (top?.keys) {
      const key = JSON.parse(word) as string;
      path = top.path ? `${top.path}.${key}` : key;
      if (top.keys.has(key)) found.push(path);
      top.keys.add(key);
    }
  }
  return found;
}

/**
 * The path of the value that a brace or bracket begins: an item of the list around it, or the value of the last key.
 */
function opened(token: string, top: Level | undefined, path: string): Level {
  const here = top && !top.keys ? `${top.path}[${top.index}]` : path;
  return { keys: token === "{" ? new Set() : undefined, path: here, index: 0 };
}
