/**
 * What a bundle is made of, so that nobody makes the same one twice: the files as the file system knows them, and the
 * build's stamps. Plain JavaScript, like the launcher, which asks under whatever Node a machine has.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
/** Where a build writes down its inputs. */
export const inputsRecord = join(root, "dist", ".inputs");
const besideSources = [
  "package.json",
  "package-lock.json",
  "tools/build.ts",
  "tools/bundle.ts",
  "tools/bundle-daemons.ts",
  "tools/bytecode.mjs",
  "tools/source-lines.ts",
];

/**
 * FL-3: what the first log line tells of the build; the environment is asked first, then git. Both are undefined
 * where neither knows.
 * @returns {{ commit: string | undefined, branch: string | undefined }}
 */
export function buildStamps() {
  const { METALLB_BUILD_COMMIT: commit, METALLB_BUILD_BRANCH: branch } = process.env;
  if (commit !== undefined && branch !== undefined) return { commit, branch };
  const words = ["rev-parse", "HEAD", "--abbrev-ref", "HEAD"];
  const git = spawnSync("git", words, { cwd: root, encoding: "utf8" });
  const [ofGit, branchOfGit] = git.status === 0 ? git.stdout.trim().split("\n") : [];
  return { commit: commit ?? ofGit, branch: branch ?? branchOfGit };
}

/**
 * Changes whenever a file or a stamp does. A file's ctime cannot be set back, so it tells what the other times hide;
 * reading the files instead takes five times as long. Ask before building: a file that changes meanwhile counts next time.
 * @returns {string}
 */
export function bundleInputs() {
  const sources = ["src", "sandbox"]
    .flatMap((directory) => {
      const names = readdirSync(join(root, directory), { recursive: true });
      return names.map((name) => join(directory, String(name)));
    })
    .filter((name) => /\.(tsx?|css|json|yaml)$/.test(name) && !name.endsWith(".test.ts"));
  const hash = createHash("sha256").update(JSON.stringify(buildStamps()));
  for (const name of [...sources.sort(), ...besideSources]) {
    const { size, ctimeMs, ino } = statSync(join(root, name));
    hash.update(`${name} ${size} ${ctimeMs} ${ino}\n`);
  }
  return hash.digest("hex");
}

/**
 * The inputs of the bundle in dist/; undefined where there is none, or only a part of one.
 * @returns {string | undefined}
 */
export function builtInputs() {
  try {
    return readFileSync(inputsRecord, "utf8");
  } catch {
    return undefined;
  }
}
