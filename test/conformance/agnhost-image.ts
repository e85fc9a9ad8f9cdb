/**
 * The image for the pods of the test suite: agnhost, with a shell and the clients that the tests call. Kubernetes' own
 * image has them from Alpine, this one from the machine.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeImageArchive } from "../cluster/image-archive.ts";

/** The names in the image and on this machine. */
const programs = { sh: "dash", curl: "curl", nc: "nc.openbsd", busybox: "busybox" };

/** Debian's busybox crashes with `wget -T`, and the tests always call `wget -T 5 -qO- ADDRESS`. */
const wget = `#!/bin/sh
shift 2
exec busybox timeout 5 busybox wget "$@"
`;

/** Writes the archive into `directory` and returns its path. */
export function writeAgnhostImage(directory: string, binaries: string): string {
  const root = join(directory, "agnhost");
  mkdirSync(join(root, "bin"), { recursive: true });
  copyFileSync(join(binaries, "agnhost"), join(root, "agnhost"));
  writeFileSync(join(root, "bin/wget"), wget, { mode: 0o755 });
  for (const [name, program] of Object.entries(programs)) {
    const found = execFileSync("sh", ["-c", `command -v ${program}`], { encoding: "utf8" }).trim();
    copyFileSync(found, join(root, "bin", name));
    for (const library of librariesOf(found)) {
      execFileSync("cp", ["--dereference", "--parents", library, root]);
    }
  }
  const reference = referenceOf(binaries);
  const archive = writeImageArchive(directory, { reference, root, command: ["/agnhost"] });
  rmSync(root, { recursive: true });
  return archive;
}

function librariesOf(program: string): string[] {
  // A static program has no libraries, and ldd then ends with an error.
  const text = execFileSync("sh", ["-c", `ldd ${program} 2>&- || true`], { encoding: "utf8" });
  return text.match(/\/\S+/g) ?? [];
}

/** The suite names every version that one of its tests needs. These tests need the newest. */
function referenceOf(binaries: string): string {
  const images = execFileSync(join(binaries, "e2e.test"), ["--list-images"], { encoding: "utf8" });
  return (
    images
      .match(/^registry\.k8s\.io\/\S+\/agnhost:\S+/gm)
      ?.sort()
      .at(-1) ?? ""
  );
}
