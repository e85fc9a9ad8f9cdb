/**
 * Bundles the controller and the speaker, each by itself, so that it has no code that only others use (decision 33). The
 * files are scripts, as V8 takes bytecode for those. Bytecode fits any source of the same length, so files are named by their content.
 */
import { execFileSync } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { build, type InputOptions, type Plugin } from "rolldown";
import { partsOfPrograms } from "../src/model/features/description.ts";
import { moduleWrapper } from "../src/platform/process/compiled-code.ts";
import { tableEnding } from "../src/platform/process/source-lines.ts";
import { isChunk, withoutYamlTraces, writeChunks } from "./bundle.ts";
import { sourceLineTable } from "./source-lines.ts";

const root = dirname(import.meta.dirname);

/** Blanks the parts of the features' descriptions that only the command line reads, 50 KiB. Every position in the file stays. */
const withoutPartsOfTools: Plugin = {
  name: "without-parts-of-tools",
  transform: {
    filter: { code: "= describeFeature({" },
    handler(source) {
      const properties = this.parse(source, { lang: "ts" }).body.flatMap((node) => {
        const declared = node.type === "ExportNamedDeclaration" ? node.declaration : undefined;
        const call = declared?.type === "VariableDeclaration" && declared.declarations[0]?.init;
        if (!call || call.type !== "CallExpression") return [];
        const [parts] = call.arguments;
        const isDescription = "name" in call.callee && call.callee.name === "describeFeature";
        return isDescription && parts?.type === "ObjectExpression" ? parts.properties : [];
      });
      let code = source;
      for (const { start, end } of properties) {
        const text = source.slice(start, source[end] === "," ? end + 1 : end);
        if (partsOfPrograms.some((name) => name === /^\w+/.exec(text)?.[0])) continue;
        code = code.slice(0, start) + text.replace(/[^\n]/g, " ") + code.slice(start + text.length);
      }
      return { code, map: null };
    },
  },
};

/** `define` replaces expressions by JSON. */
export async function bundleDaemons(
  directory: string,
  define: Readonly<Record<string, string>> = {},
): Promise<void> {
  const parser = await bundleScript(directory, "yaml-parser", {
    input: "yaml",
    plugins: [withoutYamlTraces],
  });
  // A fifth of a daemon's code, which custom resources do not need. This file loads it at its first use.
  const onFirstUse = `new Proxy({}, { get: (_, name) => require("./${parser}")[name] })`;
  writeScript(directory, "yaml.cjs", `Object.setPrototypeOf(exports, ${onFirstUse});`);
  for (const name of ["controller", "speaker"]) {
    const entry = await bundleScript(directory, name, {
      input: join(root, "src", name, "index.ts"),
      plugins: [withoutPartsOfTools],
      external: [/^@koromix\//, "yaml"],
      // `-h` runs on the oldest Node of the command line too.
      transform: { target: "node22", define },
    });
    writeScript(directory, `${name}.cjs`, `Object.assign(exports, require("./${entry}"));`);
  }
}

/** Writes the bytecode of the daemons' files in a directory. `node` is the command that starts the Node which will run them. */
export function compileDaemons(
  directory: string,
  node: readonly string[] = [process.execPath],
): void {
  const files = readdirSync(directory).filter((file) => file.endsWith(".cjs") && isChunk(file));
  // With a fixed seed the hashes of strings, and so the bytes of the files, are the same each time.
  const words = ["--random-seed=1", "--no-warnings", join(root, "tools/bytecode.mjs")];
  const [command = "", ...first] = node;
  execFileSync(command, [...first, ...words, ...files.sort()], { cwd: directory, env: {} });
}

/** Returns the name of the entry's file. */
export async function bundleScript(
  directory: string,
  name: string,
  input: InputOptions,
): Promise<string> {
  const { output } = await build({
    ...input,
    cwd: root,
    platform: "node",
    // Code that a later part shares with the entry stays in the entry, and makes no small file of its own.
    preserveEntrySignatures: "allow-extension",
    // A module is loaded for what it exports, and not because the index of its directory names it.
    treeshake: { moduleSideEffects: (id) => id.includes("node_modules") },
    output: {
      dir: directory,
      format: "cjs",
      postBanner: moduleWrapper.banner,
      postFooter: moduleWrapper.footer,
      strict: true,
      exports: "named",
      dynamicImportInCjs: false,
      paths: { yaml: "./yaml.cjs" },
      sourcemap: "hidden",
      comments: false,
      entryFileNames: `${name}-[hash:12].cjs`,
      chunkFileNames: `${name}-[name]-[hash:12].cjs`,
      hashCharacters: "hex",
    },
    write: false,
  });
  writeChunks(output, directory, inAscii);
  return output[0].fileName;
}

function writeScript(directory: string, name: string, code: string): void {
  writeFileSync(join(directory, name), `${moduleWrapper.banner}${code}${moduleWrapper.footer}\n`);
  writeFileSync(join(directory, name + tableEnding), sourceLineTable([], ""));
}

/** One other character makes V8 keep the whole source with two bytes for each. */
function inAscii(code: string): string {
  return code.replace(/[\u0080-\uffff]/g, (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}
