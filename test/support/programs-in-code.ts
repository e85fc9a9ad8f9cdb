/** Finds the programs that tests run, by reading their code and that of the rigs that they import. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const root = join(import.meta.dirname, "../..");
const name = String.raw`([a-z][\w.+-]*|/usr/[\w./+-]+)`;
const string = String.raw`"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|\x60(?:[^\x60\\]|\\[^])*\x60`;

/** Places where a word is a program, whatever it is. */
const calls = [
  String.raw`(?<![.\w])(?:spawn|execFile)(?:Sync)?\(\s*["'\x60]${name}["'\x60]`,
  String.raw`promisify\(execFile\)\(\s*"${name}"`,
  // A command on a host of a test network or a lab.
  String.raw`\.(?:run|on|spawn|start|commandLine)\(\s*[^,()[\]{}]+,\s*\[\s*"${name}"`,
  String.raw`\.\.\.[\w.#]+\.on\([^()]*\),\s*"${name}"`,
  String.raw`new LineProgram\(\s*\[\s*"${name}"`,
].map((source) => new RegExp(source, "g"));
const needs = /\bwhy(?:Not|NoNamespaces)\(([^)]*)\)/g;
const scripts = new RegExp(
  String.raw`(?:\b(?:shell|bash|sh|execSync)\(|"(?:ba)?sh",\s*"-e?c",)\s*(${string})`,
  "g",
);
const shellWords = new Set(
  "break case cd command continue do done echo elif else esac eval exec exit export fi for if kill local read return set shift source then trap ulimit umask unset until wait while".split(
    " ",
  ),
);

/** The first word of each command of a script, as it stands in the code with its quotes. */
function commandsOf(literal: string): string[] {
  const script = literal
    .slice(1, -1)
    .replaceAll("\\n", "\n")
    .replace(/\$\{[^}]*\}/g, "$")
    .replace(/<<-?\s*'?(\w+)[^]*?(\n\s*\1|$)/g, "")
    .replace(/'[^']*'|"[^"]*"/g, "''");
  const start = String.raw`(?:^|[|;&\n]|\$\()\s*(?:(?:do|then|else|if|while|until|exec|!)\s+)*`;
  return [...script.matchAll(new RegExp(`${start}${name}(?=[\\s;|)]|$)`, "g"))]
    .map(([, word = ""]) => word)
    .filter((word) => !shellWords.has(word));
}

/** `known` programs are also found at the start of any list of words. */
export function programsIn(code: string, known: ReadonlySet<string>): Set<string> {
  const captures = (pattern: RegExp, text = code): string[] =>
    [...text.matchAll(pattern)].map(([, capture = ""]) => capture);
  // Such as `const run = promisify(execFile)`.
  const aliases = captures(/(\w+) = promisify\(execFile\)/g).map(
    (alias) => new RegExp(String.raw`\b${alias}\(\s*"${name}"`, "g"),
  );
  return new Set([
    ...[...calls, ...aliases].flatMap((pattern) => captures(pattern)),
    ...captures(needs).flatMap((list) => captures(new RegExp(`"${name}"`, "g"), list)),
    ...captures(/\.on\(\s*[^,()[\]{}]+,\s*"([a-z][\w.+-]*)",\s*["`]/g),
    ...captures(scripts).flatMap(commandsOf),
    ...captures(new RegExp(String.raw`\[\s*"${name}",`, "g")).filter((word) => known.has(word)),
  ]);
}

const texts = new Map<string, string>();

export function codeOf(path: string): string {
  return texts.getOrInsertComputed(path, () => readFileSync(join(root, path), "utf8"));
}

/** These files and all that they load, except the product. */
export function withRigs(files: readonly string[]): Set<string> {
  const reached = new Set(files);
  for (const file of reached) {
    const code = codeOf(file).replace(/^import type [^;]*;/gm, "");
    for (const [, relative = ""] of code.matchAll(/"(\.{1,2}\/[^"]+\.(?:ts|mjs))"/g)) {
      const path = join(dirname(file), relative);
      if (!path.startsWith("src/") && existsSync(join(root, path))) reached.add(path);
    }
  }
  return reached;
}
