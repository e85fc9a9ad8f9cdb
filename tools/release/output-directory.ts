/** Puts the files of a release into the user's directory, which may have other files. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const sumsName = "SHA256SUMS";
/** The names that a release of any version has. */
const releaseName = /^(?:metallb-ts-v[^/]+|metallb(?:-native|-frr)?\.yaml|namespace\.yaml)$/;

/**
 * Moves the files of `made` to `to`, with their checksums, in place of an earlier release. Throws, and changes nothing, if
 * that would overwrite a file that no release wrote, or one that was edited since.
 */
export function deliver(made: string, to: string): string[] {
  const names = readdirSync(made).sort();
  const earlier = earlierRelease(to);
  for (const name of [...names, sumsName]) {
    if (!existsSync(join(to, name)) || earlier.includes(name)) continue;
    const fix = "move it away, or name another directory with --to";
    throw new Error(`${join(to, name)} is not as a release wrote it, and would be lost: ${fix}`);
  }
  const sums = names.map((name) => `${sumOf(join(made, name))}  ${name}\n`);
  for (const name of earlier) rmSync(join(to, name));
  writeFileSync(join(to, sumsName), sums.join(""));
  for (const name of names) renameSync(join(made, name), join(to, name));
  return [...names, sumsName];
}

/** The files in `directory` that are still as the checksums of a release list them, and the file of these checksums. */
function earlierRelease(directory: string): string[] {
  if (!existsSync(join(directory, sumsName))) return [];
  const lines = readFileSync(join(directory, sumsName), "utf8").trimEnd().split("\n");
  const listed = lines.map((line) => ({ sum: line.slice(0, 64), name: line.slice(66) }));
  const isOfRelease =
    listed.every(({ name }) => releaseName.test(name)) &&
    listed.some(({ name }) => name.startsWith("metallb-ts-"));
  if (!isOfRelease) return [];
  const unchanged = listed.filter(
    ({ sum, name }) => existsSync(join(directory, name)) && sumOf(join(directory, name)) === sum,
  );
  return [...unchanged.map(({ name }) => name), sumsName];
}

function sumOf(path: string): string {
  return createHash("sha256").update(readFileSync(path)).digest("hex");
}
