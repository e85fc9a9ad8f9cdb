/**
 * Loads the bundle of the controller or the speaker together with the bytecode that V8 made of it at build time
 * (decision 33). V8 refuses bytecode of another version, architecture or set of flags, and then compiles the source.
 */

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
  folder: string,
) => void;

/** The exports of a file beside this one. The parts that it requires are loaded in the same way. */
export function loadCompiled(entry: string): unknown {
  const { readFileSync, existsSync } = process.getBuiltinModule("node:fs");
  const { Script } = process.getBuiltinModule("node:vm");
  const { fileURLToPath } = process.getBuiltinModule("node:url");
  const requireOther = process.getBuiltinModule("node:module").createRequire(import.meta.url);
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
