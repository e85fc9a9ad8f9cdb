/**
 * Packages of the npm registry for either architecture. `npm ci` installs those of this machine alone, so a release asks
 * for both by name, in the version and with the checksum of package-lock.json.
 */
import { mkdirSync, mkdtempSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "./commands.ts";

const root = dirname(dirname(import.meta.dirname));

export interface LockedPackage {
  readonly version: string;
  readonly license?: string;
  readonly integrity?: string;
}

/** The entries of package-lock.json, by the name of the package. */
export function lockedPackages(): ReadonlyMap<string, LockedPackage> {
  const lock = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8")) as {
    packages: Record<string, LockedPackage>;
  };
  const directory = "node_modules/";
  return new Map(
    Object.entries(lock.packages)
      .filter(([path]) => path.startsWith(directory))
      .map(([path, locked]) => [path.slice(directory.length), locked]),
  );
}

/** Unpacks a package from the lock file below `work`, and returns its directory. */
export function fetchPackage(name: string, work: string): string {
  const locked = lockedPackages().get(name);
  if (locked === undefined) throw new Error(`package-lock.json has no package "${name}"`);
  const { directory, integrity } = unpack(`${name}@${locked.version}`, work);
  if (integrity !== locked.integrity) {
    const what = `${name}@${locked.version} has the checksum ${integrity}`;
    throw new Error(`${what}, and package-lock.json says ${locked.integrity}`);
  }
  return directory;
}

/** The same for a package that is not in the lock file. The caller names the version. */
export function fetchUnlockedPackage(name: string, version: string, work: string): string {
  return unpack(`${name}@${version}`, work).directory;
}

function unpack(wanted: string, work: string): { directory: string; integrity: string } {
  mkdirSync(work, { recursive: true });
  const place = mkdtempSync(join(work, "npm-"));
  const packed = run("npm", ["pack", "--json", "--pack-destination", place, wanted], { cwd: work });
  const answer = JSON.parse(packed) as unknown;
  // npm 10 and 11 return a list, and later versions an object with the names as keys.
  const [first] = Object.values(answer as Record<string, { filename: string; integrity: string }>);
  if (first === undefined) throw new Error(`npm pack ${wanted} packed nothing`);
  run("tar", ["-C", place, "-xf", join(place, first.filename)]);
  return { directory: join(place, "package"), integrity: first.integrity };
}
