/**
 * Debian's kernel for emulated machines, because that of this machine may have no IPVS. It is unpacked, but not
 * installed.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";

export interface GuestKernel {
  readonly image: string;
  /** The directory that contains `lib/modules`. */
  readonly root: string;
}

const newest = "linux-image-cloud-amd64";
const kept = join(import.meta.dirname, "../../.cache/linux");

/** The kernel from the cache, or from Debian's archive (some 27 MB). */
export function debianKernel(): GuestKernel {
  const depends = execFileSync("apt-cache", ["depends", newest], { encoding: "utf8" });
  const name = /Depends: (linux-image-\S+)/.exec(depends)?.[1];
  if (name === undefined) {
    throw new Error(`apt-cache knows no package ${newest}: run apt-get update (Debian, amd64)`);
  }
  const release = name.replace("linux-image-", "");
  const root = join(kept, release);
  if (!existsSync(root)) download(name, root);
  return { root, image: join(root, "boot", `vmlinuz-${release}`) };
}

/** Unpacked into another directory first, so that this one exists only if it is complete. */
function download(name: string, root: string): void {
  mkdirSync(kept, { recursive: true });
  const draft = mkdtempSync(join(kept, "draft-"));
  try {
    const run = (program: string, ...words: string[]): void => {
      execFileSync(program, words, { cwd: draft, stdio: ["ignore", "ignore", "inherit"] });
    };
    run("apt-get", "download", "-qq", name);
    const [file = ""] = readdirSync(draft);
    run("dpkg-deb", "-x", file, "root");
    run("depmod", "-b", "root", name.replace("linux-image-", ""));
    renameSync(join(draft, "root"), root);
  } finally {
    rmSync(draft, { recursive: true });
  }
}
