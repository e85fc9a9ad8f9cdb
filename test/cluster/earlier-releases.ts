/** Releases of earlier commits, made once by their own tools into the user's cache. They need the git history. */
import { execFileSync } from "node:child_process";
import { existsSync, globSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";

const root = dirname(dirname(import.meta.dirname));
const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");

/** The path of the release's file that matches the pattern. */
export function earlierReleaseFile(commit: string, pattern: string): string {
  const directory = join(cache, "metallb-releases", commit);
  if (!existsSync(directory)) release(commit, directory);
  return globSync(join(directory, pattern))[0]!;
}

function release(commit: string, directory: string): void {
  const cwd = `${directory}.${process.pid}`;
  mkdirSync(cwd, { recursive: true });
  try {
    execFileSync("git", ["clone", "--quiet", "--no-checkout", root, "."], { cwd });
    execFileSync("git", ["checkout", "--quiet", commit], { cwd });
    const architecture = process.arch === "x64" ? "amd64" : process.arch;
    // They have today's version, so the images need other names.
    const flags = [`--architecture=${architecture}`, `--images=registry.test/${commit}`];
    execFileSync("npm", ["run", "-s", "release", "--", ...flags], { cwd });
    renameSync(join(cwd, "dist/release"), directory);
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
