/** Programs of Debian 13 for tests, with all that they load, in a directory of the user's cache. Nothing is installed or started. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";

const release = "trixie";
const keyring = "/usr/share/keyrings/debian-archive-keyring.gpg";
const cache = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");

export const debianRoot = (name: string): string => join(cache, name, release);

/**
 * The command line that runs a program of this root. Only for `ip netns exec`, which gives every command mounts of its own:
 * these here go with the command.
 */
export function inDebianRoot(root: string, command: readonly string[]): string[] {
  const script = `for directory in /dev /proc "$2"; do
      mkdir -p "$1$directory"; mount --rbind "$directory" "$1$directory"; done
    root=$1; shift 2; exec chroot "$root" "$@"`;
  return ["sh", "-ec", script, "sh", root, tmpdir(), ...command];
}

/** Does nothing if the root is there. `files` are texts by their paths in it, in place of what the packages' scripts would write. */
export function fetchDebianRoot(
  root: string,
  packages: readonly string[],
  files: Readonly<Record<string, string>>,
): void {
  if (existsSync(root)) return;
  // Built beside its place and moved there whole, so that nobody starts half a program.
  const work = `${root}.${process.pid}`;
  try {
    unpack(download(join(work, "apt"), packages), join(work, "root"));
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(join(work, "root", path, ".."), { recursive: true });
      writeFileSync(join(work, "root", path), text);
    }
    renameSync(join(work, "root"), root);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** apt checks the signature of the release, and by that the sum of each package. */
function download(directory: string, packages: readonly string[]): string[] {
  for (const part of ["state/lists/partial", "cache/archives/partial"]) {
    mkdirSync(join(directory, part), { recursive: true });
  }
  // Nothing is installed there: so apt fetches all that the packages depend on.
  writeFileSync(join(directory, "state/status"), "");
  const sources = join(directory, "sources.list");
  writeFileSync(sources, `deb [signed-by=${keyring}] ${debianMirror()} ${release} main\n`);
  const settings = {
    "APT::Sandbox::User": "",
    "Acquire::Languages": "none",
    "Acquire::IndexTargets::deb::DEP-11::DefaultEnabled": "false",
    "Dir::Cache": join(directory, "cache"),
    "Dir::Etc::SourceList": sources,
    "Dir::Etc::SourceParts": "/dev/null",
    "Dir::Etc::PreferencesParts": "/dev/null",
    "Dir::State": join(directory, "state"),
    "Dir::State::status": join(directory, "state/status"),
  };
  const options = Object.entries(settings).flatMap(([name, value]) => ["-o", `${name}=${value}`]);
  const apt = (...words: string[]): unknown =>
    execFileSync("apt-get", [...options, "-qq", ...words], {
      stdio: ["ignore", "ignore", "inherit"],
    });
  apt("update");
  apt("install", "--yes", "--download-only", "--no-install-recommends", ...packages);
  const archives = join(directory, "cache/archives");
  return readdirSync(archives)
    .filter((name) => name.endsWith(".deb"))
    .map((name) => join(archives, name));
}

/** The one that this machine uses. */
function debianMirror(): string {
  const uris = execFileSync("apt-get", ["update", "--print-uris"], { encoding: "utf8" });
  const mirror = /^'(\S+\/debian)\/dists\/[a-z]+\/InRelease'/m.exec(uris)?.[1];
  if (mirror !== undefined) return mirror;
  throw new Error("apt on this machine knows no mirror of Debian: add one to its sources");
}

function unpack(archives: readonly string[], place: string): void {
  // Debian has these as links, made by a package that is not among them.
  for (const name of ["bin", "sbin", "lib", "lib64"]) {
    mkdirSync(join(place, "usr", name), { recursive: true });
    symlinkSync(`usr/${name}`, join(place, name));
  }
  for (const archive of archives) execFileSync("dpkg-deb", ["-x", archive, place]);
}
