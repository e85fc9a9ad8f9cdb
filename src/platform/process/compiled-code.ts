/**
 * Loads the bundle of the controller or the speaker together with the bytecode that V8 made of it at build time
 * (decision 33). V8 refuses bytecode of another version, architecture or set of flags, and then compiles the source.
 */

import type * as Fs from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type * as Vm from "node:vm";

/** The suffix that is added to the name of a file for its bytecode. */
const bytecodeEnding = ".code";

/** Whether this code runs from `dist/`. Tests and tools run the sources directly. */
export const isBundled = !import.meta.url.endsWith(".ts");

/** Each file is CommonJS inside this function, so that the loader need not copy its source to wrap it. */
export const moduleWrapper = {
  banner: "(function (exports, require, __filename, __dirname) {",
  footer: "})",
} as const;

type ModuleFunction = (
  exports: object,
  require: (name: string) => unknown,
  file: string,
  directory: string,
) => void;

/** The exports of a file beside this one. The parts that it requires are loaded in the same way. */
export function loadCompiled(entry: string): unknown {
  const requireOther = createRequire(import.meta.url);
  // An import would evaluate all exports of these modules, and load many more of Node's.
  const { readFileSync, existsSync } = requireOther("node:fs") as typeof Fs;
  const { Script } = requireOther("node:vm") as typeof Vm;
  const loaded = new Map<string, object>();
  const load = (name: string): unknown => {
    if (!name.startsWith("./")) return requireOther(name);
    const known = loaded.get(name);
    if (known !== undefined) return known;
    const url = new URL(name, import.meta.url);
    const file = fileURLToPath(url);
    const bytecode = file + bytecodeEnding;
    const cachedData = existsSync(bytecode) ? readFileSync(bytecode) : undefined;
    const script = new Script(readFileSync(file, "utf8"), { filename: url.href, cachedData });
    const exports = {};
    loaded.set(name, exports);
    (script.runInThisContext() as ModuleFunction)(exports, load, file, import.meta.dirname);
    return exports;
  };
  return load(`./${entry}`);
}
