/** The file system of an emulated machine: one archive with programs of this machine, which stays in memory. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

export interface Contents {
  /** Paths, or names on the PATH. They are copied to /bin, with their libraries. */
  readonly programs: readonly string[];
  /** The path in the machine -> the path here. Directories are copied with all their contents. */
  readonly copies: Readonly<Record<string, string>>;
  /** The path in the machine -> the content of the executable file. */
  readonly texts: Readonly<Record<string, string>>;
}

/** Writes the archive `file`. The directory `draft` must not exist. It gets links to the contents. */
export function writeInitramfs(file: string, draft: string, contents: Contents): void {
  const { programs, copies, texts } = contents;
  const place = (path: string): string => {
    const inside = join(draft, path);
    mkdirSync(dirname(inside), { recursive: true });
    return inside;
  };
  const link = (path: string, from: string): void => {
    if (!existsSync(place(path))) symlinkSync(realpathSync(from), place(path));
  };
  for (const directory of ["proc", "sys", "dev", "run", "tmp", "var/lib"]) {
    mkdirSync(join(draft, directory), { recursive: true });
  }
  for (const [path, text] of Object.entries(texts)) {
    writeFileSync(place(path), text, { mode: 0o755 });
  }
  for (const [path, from] of Object.entries(copies)) link(path, from);
  for (const program of programs) {
    const from = execFileSync("which", [program], { encoding: "utf8" }).trim();
    link(`/bin/${basename(program)}`, from);
    for (const library of librariesOf(from)) link(library, library);
  }
  // -L follows these links.
  const archive = `find -L . | busybox cpio -o -L -H newc > "$1"`;
  execFileSync("sh", ["-ec", archive, "sh", file], {
    cwd: draft,
    stdio: ["ignore", "ignore", "pipe"],
  });
}

/** The paths of the shared libraries that a program loads at its start, and of the loader. */
function librariesOf(program: string): string[] {
  const found = execFileSync("ldd", [program], { encoding: "utf8" });
  return found.match(/\/\S+(?= \(0x)/g) ?? [];
}
