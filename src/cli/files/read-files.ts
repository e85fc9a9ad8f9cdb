/** Reads the files that are named on a command line. */
import { stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { getSystemErrorMap } from "node:util";
import { setFlagsFromString } from "node:v8";
import {
  collectBounded,
  InputLimitError,
  readBounded,
} from "../../platform/process/bounded-input.ts";
import { textOfBytes } from "../../platform/process/text-of-bytes.ts";
import { withSlashes } from "../../platform/process/workstation.ts";
import { largeInputBytes, type ManifestFile } from "../../inspect/manifests/index.ts";
import { findFiles, identityOf } from "./find-files.ts";
import { FileBudget } from "./input-budget.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

/**
 * Reads files, the `.yaml`, `.yml` and `.json` files below directories, and standard input for `-`. A file that is named
 * twice is read once. Throws UnreadableError or InputLimitError.
 */
export async function readFiles(paths: readonly string[]): Promise<readonly ManifestFile[]> {
  const read: (readonly ManifestFile[])[] = [];
  const budget = new FileBudget();
  const seen = new Set<string>();
  for (const path of paths) read.push(await readPath(withSlashes(path), seen, budget));
  return read.flat().map((file) => measured(file, budget));
}

/** Joins the results of several readings. Of a file that is in two, the later one counts if the user named it there. */
export function eachOnce(files: readonly ManifestFile[]): readonly ManifestFile[] {
  const same = Map.groupBy(files, (file) => (file.name === "-" ? file : identityOf(file.name)));
  return [...same.values()].map((all) => all.findLast(({ isFound }) => !isFound) ?? all[0]!);
}

/** The file with what its parser needs to know about the rest of the input. */
export function measured(file: ManifestFile, { spentBytes, heapBytes }: FileBudget): ManifestFile {
  return { ...file, isAmongMany: spentBytes > largeInputBytes, heapBytes };
}

async function readPath(
  path: string,
  seen: Set<string>,
  budget: FileBudget,
): Promise<readonly ManifestFile[]> {
  if (path === "-") {
    const bytes = await collectBounded(process.stdin, "standard input", budget.perFile);
    return [namedFile(path, budget.take("standard input", bytes))];
  }
  const bytesOf = (file: string): Buffer => budget.take(file, readBounded(file, budget.perFile));
  const isNew = (identity: string): boolean => seen.size < seen.add(identity).size;
  try {
    if (!(await stat(path)).isDirectory()) {
      return isNew(identityOf(path)) ? [namedFile(path, bytesOf(path))] : [];
    }
    const found = findFiles(path);
    if (found.size > 0) {
      const top = dirname(withSlashes(join(path, "file")));
      const paths = [...found]
        .filter(([identity]) => isNew(identity))
        .map(([, file]) => withSlashes(file));
      if (paths.length > manyFiles) keepYoungHeapSmall();
      // One after the other, as a repository may have more files than a process may open.
      return paths.sort().map((path) => ({
        ...foundFile(path, bytesOf(path)),
        isAtTop: dirname(path) === top,
      }));
    }
  } catch (error) {
    if (error instanceof UnreadableError || error instanceof InputLimitError) throw error;
    throw new UnreadableError(`cannot read ${path}: ${reasonOf(error, path)}`);
  }
  throw new UnreadableError(`${path} holds no *.yaml, *.yml or *.json`);
}

const manyFiles = 2000;

/** Each of many small texts outlives a collection, for which V8 would enlarge its space for young objects by 50 MiB. */
function keepYoungHeapSmall(): void {
  setFlagsFromString("--semi-space-growth-factor=1");
}

/** kubectl also accepts URLs. */
function reasonOf(error: unknown, path: string): string {
  if (/^https?:/.test(path)) return "it is no file; download it, or give - and pipe it in";
  const { errno = 0, message } = error as NodeJS.ErrnoException;
  const [, reason = message] = getSystemErrorMap().get(errno) ?? [];
  return reason;
}

/** A binary file must not be taken for an empty one. */
function namedFile(name: string, bytes: Buffer): ManifestFile {
  const text = textOfBytes(bytes);
  if (text === undefined) throw new UnreadableError(`cannot read ${name}: it is not text in UTF-8`);
  return { name, text };
}

/** A directory may contain files of other programs, so the others are still read. */
export function foundFile(name: string, bytes: Buffer): ManifestFile {
  const text = textOfBytes(bytes);
  if (text !== undefined) return { name, text, isFound: true };
  return { name, text: bytes.toString("latin1"), isFound: true, isForeign: true };
}
