/** Creates a bundle: programs in TypeScript become files that Node can run, each with a table of source lines. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { build, type OutputChunk, type Plugin, type RolldownOutput } from "rolldown";
import { tableEnding } from "../src/platform/process/source-lines.ts";
import { sourceLineTable } from "./source-lines.ts";

const root = dirname(import.meta.dirname);

/** Whether a file is a part that several programs share. Such a file is named by its content. */
export function isChunk(file: string): boolean {
  return /-[0-9a-f]{12}\.[cm]js(?:\.\w+)?$/.test(file);
}

/**
 * The YAML parser asks the environment at each token whether to print it. That takes a tenth of the time of a large
 * file, and would print passwords.
 */
export const withoutYamlTraces: Plugin = {
  name: "without-yaml-traces",
  transform: {
    filter: { id: /node_modules\/yaml\/.*\/(?:parser|composer)\.js$/ },
    // No line moves, so the tables of source lines stay right.
    handler: (code) => ({
      code: code.replace(/\w+\.env\.LOG_(?:TOKENS|STREAM)/g, "false"),
      map: null,
    }),
  },
};

/** Bundles programs, which are given by the names of their bundles. `define` replaces expressions by JSON. */
export async function bundle(
  programs: Readonly<Record<string, string>>,
  directory: string,
  define: Readonly<Record<string, string>> = {},
): Promise<void> {
  const input = Object.entries(programs).map(([name, path]) => [name, join(root, path)]);
  const { output } = await build({
    cwd: root,
    input: Object.fromEntries(input) as Record<string, string>,
    platform: "node",
    // These packages are loaded when they are needed: native code, and the library that controls a browser.
    external: [/^@koromix\//, "playwright-core"],
    // The oldest version of Node for the verbs that need no network, see bin/metallb.mjs.
    transform: { target: "node22", define },
    plugins: [withoutYamlTraces],
    output: {
      dir: directory,
      sourcemap: "hidden",
      comments: false,
      entryFileNames: "[name].mjs",
      chunkFileNames: "[name]-[hash:12].mjs",
      hashCharacters: "hex",
    },
    write: false,
  });
  writeChunks(output, directory);
}

/** The script of `metallb ui`'s page, with its stylesheet in it. */
export async function bundlePage(directory: string): Promise<void> {
  const { output } = await build({
    cwd: root,
    input: { "ui-page": join(root, "src/cli/ui/page/main.tsx") },
    platform: "browser",
    // A checkout without the files of the type check must build too.
    tsconfig: false,
    transform: { jsx: { importSource: "preact" } },
    moduleTypes: { ".css": "text" },
    output: { dir: directory, sourcemap: "hidden", minify: true, entryFileNames: "[name].mjs" },
    write: false,
  });
  writeChunks(output, directory);
}

/** Writes each file with its table of source lines. `revise` must move no line. */
export function writeChunks(
  output: RolldownOutput["output"],
  directory: string,
  revise = (code: string): string => code,
): void {
  const chunks = output.filter((file): file is OutputChunk => file.type === "chunk");
  mkdirSync(directory, { recursive: true });
  for (const { fileName, code, map } of chunks) {
    const path = join(directory, fileName);
    writeFileSync(path, revise(code));
    const sources = map?.sources.map((source) => relative(root, resolve(directory, source ?? "")));
    writeFileSync(path + tableEnding, sourceLineTable(sources ?? [], map?.mappings ?? ""));
  }
}
