/** Whether a `.gitignore` covers a path, by the rules of gitignore(5). */

/** Stands for a directory whose name is not known, because it lies above the current one. */
export const anyName = "\0";

/** Whether the last line that matches ignores the path; undefined if none does. `path` leads from the file's directory. */
export function isIgnoredBy(text: string, path: readonly string[]): boolean | undefined {
  const lines = text.split(/\r?\n/).map((line) => line.trimEnd());
  const last = lines.findLast((line) => {
    if (line === "" || line.startsWith("#")) return false;
    const pattern = line.replace(/^!/, "").replace(/\/$/, "");
    const parts = pattern.split("/").filter((part) => part !== "");
    // Each `**` multiplies the work.
    if (parts.length === 0 || parts.filter((part) => part === "**").length > 2) return false;
    return matchesStart(pattern.includes("/") ? parts : ["**", ...parts], path);
  });
  return last === undefined ? undefined : !last.startsWith("!");
}

/** A pattern that matches a directory covers all that is in it. */
function matchesStart([part, ...rest]: readonly string[], path: readonly string[]): boolean {
  if (part === undefined) return true;
  if (part === "**")
    return path.some((name, at) => name !== anyName && matchesStart(rest, path.slice(at)));
  const [name, ...below] = path;
  return (
    name !== undefined && (name === anyName || matchesName(part, name)) && matchesStart(rest, below)
  );
}

function matchesName(glob: string, name: string): boolean {
  if (glob.split("*").length > 4 || name.length > 255) return false;
  const source = glob
    .replace(/[.+^${}()|]/g, "\\$&")
    .replaceAll("[!", "[^")
    .replaceAll("?", ".")
    .replaceAll("*", ".*");
  try {
    return new RegExp(`^${source}$`).test(name);
  } catch {
    return false;
  }
}
