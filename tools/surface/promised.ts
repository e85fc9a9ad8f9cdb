/** The committed list of the public surface, which may only grow (PUB-2). */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const listPath = "docs/public-surface.txt";

const heading =
  "# What users may rely on. Lines are added by `npm run -s surface`, and never removed: see docs/rules/public-surface.md.";

const linesOf = (text: string): string[] =>
  text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));

/** `root` is a checkout. */
export function readPromised(root: string): string[] {
  const path = join(root, listPath);
  return existsSync(path) ? linesOf(readFileSync(path, "utf8")) : [];
}

/** Adds lines to the list, and returns those that are new. */
export function addPromised(root: string, lines: readonly string[]): string[] {
  const before = new Set(readPromised(root));
  const all = [...new Set([...before, ...lines])].sort();
  writeFileSync(join(root, listPath), `${[heading, ...all].join("\n")}\n`);
  return all.filter((line) => !before.has(line));
}

/** All lines that the list had in a commit. Empty without git or its history. */
export function everPromised(root: string): string[] {
  const words = ["log", "--format=", "--patch", "--unified=0", "--no-color", "--no-ext-diff"];
  const { stdout } = spawnSync("git", [...words, "--full-history", "--", listPath], {
    cwd: root,
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  const added = (stdout ?? "").split("\n").filter((line) => /^\+(?!\+\+ )/.test(line));
  return [...new Set(linesOf(added.map((line) => line.slice(1)).join("\n")))];
}

export function missingFrom(lines: readonly string[], wanted: readonly string[]): string[] {
  const present = new Set(lines);
  return wanted.filter((line) => !present.has(line));
}
