/** Reads the further files that kustomizations and applications name, at the moment when a build asks for them. */
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { dirname, isAbsolute, join, relative, resolve } from "node:path";
import type { FileTree, ManifestFile } from "../../inspect/manifests/index.ts";
import { InputLimitError, readBounded } from "../../platform/process/bounded-input.ts";
import { withSlashes } from "../../platform/process/workstation.ts";
import { isSkipped } from "./find-files.ts";
import { FileBudget } from "./input-budget.ts";
import { foundFile, measured } from "./read-files.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

export interface DiskTree extends FileTree {
  /** The given files, and those that were read since. */
  readonly files: () => readonly ManifestFile[];
}

/** `paths` are those of the command line, and `given` the files that were read for them. Past a limit `file` throws like `readFiles`. */
export function diskTree(paths: readonly string[], given: readonly ManifestFile[]): DiskTree {
  const further: ManifestFile[] = [];
  const byName = new Map(given.map((file) => [file.name, file]));
  const budget = new FileBudget(given.reduce((sum, { text }) => sum + text.length, 0));
  let byRealPath: Map<string | undefined, ManifestFile> | undefined;
  const read = (path: string): ManifestFile | undefined => {
    const stats = statSync(path);
    // A device or a pipe would never end.
    if (!stats.isFile()) return undefined;
    byRealPath ??= new Map(
      given.map((file) => [orNone(() => realpathSync.native(file.name)), file]),
    );
    const real = realpathSync.native(path);
    const known = byRealPath.get(real);
    if (known !== undefined) return known;
    const name = withSlashes(isAbsolute(path) ? real : relative(".", real));
    const bytes = budget.take(name, readBounded(path, budget.perFile));
    const file = measured(foundFile(name, bytes), budget);
    byRealPath.set(real, file);
    if (/\.(?:ya?ml|json)$/.test(path)) further.push(file);
    return file;
  };
  return {
    file: (path) => byName.get(path) ?? (existsSync(path) ? orNone(() => read(path)) : undefined),
    names: (directory) => orNone(() => readdirSync(directory).filter((name) => !isSkipped(name))),
    tops: (file) => topsOf(file, paths).map(withSlashes),
    files: () => [...given, ...further],
  };
}

function orNone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof InputLimitError || error instanceof UnreadableError) throw error;
    return undefined;
  }
}

/** The checkout of git that has the file, then the directories that the user named, then the current one. */
function topsOf(file: string, paths: readonly string[]): readonly string[] {
  // From one drive of Windows to another, the way is an absolute path.
  const isAround = (directory: string): boolean =>
    !/^(?:\.\.|\w:\\)/.test(relative(directory, file));
  const others = [...paths, "."].filter(isAround);
  for (let directory = dirname(file); ; directory = join(directory, "..")) {
    if (existsSync(join(directory, ".git"))) return [directory, ...others];
    if (resolve(directory) === resolve(directory, "..")) return others;
  }
}
