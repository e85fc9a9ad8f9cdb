/** Finds the configuration files below a folder, and returns each once, even if several links lead to it. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { kustomizationNames } from "../lint/index.ts";

/** The paths of all `.yaml`, `.yml` and `.json` files, by their identity on disk. */
export async function findFiles(folder: string): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  const entered = new Set<string>();
  // Links are read last, so that a file is reported under the name of its real location.
  const links: string[] = [];
  const enter = async (path: string): Promise<void> => {
    const identity = await identityOf(path);
    if (entered.has(identity)) return;
    entered.add(identity);
    for (const entry of await readdir(path, { withFileTypes: true })) {
      const inner = join(path, entry.name);
      if (isSkipped(entry.name)) continue;
      if (entry.isDirectory()) await enter(inner);
      else if (entry.isSymbolicLink()) links.push(inner);
      else if (isWanted(entry.name)) await add(inner);
    }
  };
  const add = async (path: string): Promise<void> => {
    const identity = await identityOf(path);
    if (!found.has(identity)) found.set(identity, path);
  };
  await enter(folder);
  // The list grows while the loop enters folders behind links.
  for (const link of links) {
    const target = await stat(link).catch(() => undefined);
    if (target?.isDirectory()) await enter(link);
    else if (target !== undefined && isWanted(link)) await add(link);
  }
  return found;
}

/** Equal for all names of one file or folder. */
export async function identityOf(path: string): Promise<string> {
  const { dev, ino } = await stat(path, { bigint: true });
  return `${dev}:${ino}`;
}

/** Kubernetes stores the versions of a mounted ConfigMap in folders that begin with `..`, and puts links beside them. */
export function isSkipped(name: string): boolean {
  return name.startsWith("..") || name === ".git" || name === "node_modules";
}

function isWanted(name: string): boolean {
  return /\.(?:ya?ml|json)$/.test(name) || kustomizationNames.includes(name);
}
