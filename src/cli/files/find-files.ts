/** Finds the configuration files below a directory, and returns each once, even if several links lead to it. */
import { readdirSync, statSync, type Stats } from "node:fs";
import { join } from "node:path";
import { kustomizationNames } from "../../inspect/manifests/index.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

const maxFiles = 100_000;
const maxEntries = 1_000_000;

/** The paths of all `.yaml`, `.yml` and `.json` files, by their identity on disk. Throws `UnreadableError` past a limit. */
export function findFiles(directory: string): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  const entered = new Set<string>();
  // Links are read last, so that a file is reported under the name of its real location.
  const links: string[] = [];
  let entries = 0;
  const refuse = (limit: number, what: string): never => {
    const fix = "name only the directories with MetalLB's configuration and the Services";
    throw new UnreadableError(
      `${directory} has more than ${limit} ${what}, which is the limit: ${fix}`,
    );
  };
  const enter = (path: string): void => {
    const identity = identityOf(path);
    if (entered.has(identity)) return;
    entered.add(identity);
    for (const entry of readdirSync(path, { withFileTypes: true })) {
      const inner = join(path, entry.name);
      if ((entries += 1) > maxEntries) refuse(maxEntries, "files and directories");
      if (isSkipped(entry.name)) continue;
      if (entry.isDirectory()) enter(inner);
      else if (entry.isSymbolicLink()) links.push(inner);
      // A pipe or a device may never end.
      else if (entry.isFile() && isWanted(entry.name)) add(inner);
    }
  };
  const add = (path: string): void => {
    const identity = identityOf(path);
    if (!found.has(identity)) found.set(identity, path);
    if (found.size > maxFiles) refuse(maxFiles, "files of YAML or JSON");
  };
  enter(directory);
  // The list grows while the loop enters directories behind links.
  for (const link of links) {
    const target = targetOf(link);
    if (target?.isDirectory()) enter(link);
    else if (target?.isFile() && isWanted(link)) add(link);
  }
  return found;
}

/** Undefined for a link that leads nowhere. */
function targetOf(link: string): Stats | undefined {
  try {
    return statSync(link);
  } catch {
    return undefined;
  }
}

/** Equal for all names of one file or directory. */
export function identityOf(path: string): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev}:${ino}`;
}

/** Kubernetes stores the versions of a mounted ConfigMap in directories that begin with `..`, and puts links beside them. */
export function isSkipped(name: string): boolean {
  return name.startsWith("..") || name === ".git" || name === "node_modules";
}

function isWanted(name: string): boolean {
  return /\.(?:ya?ml|json)$/.test(name) || kustomizationNames.includes(name);
}
