/** MetalLB's own programs as images, with the names in its manifests. */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  metallbReference,
  type ReferenceVersion,
  referenceManifest,
} from "../../tools/metallb-reference.ts";
import { writeImageArchive } from "./image-archive.ts";

export function writeReferenceImages(directory: string, version: ReferenceVersion): string[] {
  const manifest = readFileSync(referenceManifest(version), "utf8");
  return (["controller", "speaker"] as const).map((program) => {
    const [, name = ""] =
      new RegExp(String.raw`image: (\S*metallb/${program}:\S+)`).exec(manifest) ?? [];
    const root = join(directory, `${program}-${version}`);
    mkdirSync(join(root, "etc"), { recursive: true });
    mkdirSync(join(root, "tmp"), { mode: 0o777 });
    copyFileSync(metallbReference(version, program), join(root, program));
    writeFileSync(join(root, "etc/passwd"), "nobody:x:65534:65534:nobody:/:/bin/false\n");
    // A name without a registry means Docker's.
    const reference = name.startsWith("quay.io/") ? name : `docker.io/${name}`;
    const archive = writeImageArchive(directory, { reference, root, command: [`/${program}`] });
    rmSync(root, { recursive: true });
    return archive;
  });
}
