/** Small container images, written without a container engine. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export interface ImageParts {
  reference: string;
  /** The directory with the files of the image. */
  root: string;
  command: readonly string[];
  /**
   * An archive whose first image is the base. Its layers are only referenced, because the registry has them from that
   * archive.
   */
  base?: string;
}

interface Below {
  layers: object[];
  diffIds: string[];
}

function layersOf(archive: string): Below {
  const read = (path: string) =>
    JSON.parse(execFileSync("tar", ["-xOf", archive, path], { encoding: "utf8" }));
  const blob = ({ digest }: { digest: string }) => read(`blobs/${digest.replace(":", "/")}`);
  const manifest = blob(read("index.json").manifests[0]);
  return { layers: manifest.layers, diffIds: blob(manifest.config).rootfs.diff_ids };
}

/** Writes an OCI image layout as a tar file into `directory`, and returns its path. */
export function writeImageArchive(directory: string, parts: ImageParts): string {
  const { reference, root, command, base } = parts;
  const below = base === undefined ? { layers: [], diffIds: [] } : layersOf(base);
  const layout = join(directory, reference.replaceAll(/[^a-z0-9]+/g, "-"));
  const blobs = join(layout, "blobs/sha256");
  mkdirSync(blobs, { recursive: true });
  const put = (mediaType: string, content: Buffer | object) => {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    const digest = createHash("sha256").update(bytes).digest("hex");
    writeFileSync(join(blobs, digest), bytes);
    return { mediaType, digest: `sha256:${digest}`, size: bytes.length };
  };
  const kind = "application/vnd.oci.image";
  const layer = join(layout, "layer.tar");
  execFileSync("tar", ["-C", root, "--owner=0", "--group=0", "-cf", layer, "."]);
  const content = put(`${kind}.layer.v1.tar`, readFileSync(layer));
  const config = put(`${kind}.config.v1+json`, {
    architecture: process.arch === "x64" ? "amd64" : process.arch,
    os: "linux",
    config: { Entrypoint: command, Env: ["PATH=/bin"] },
    rootfs: { type: "layers", diff_ids: [...below.diffIds, content.digest] },
  });
  const manifest = put(`${kind}.manifest.v1+json`, {
    schemaVersion: 2,
    mediaType: `${kind}.manifest.v1+json`,
    config,
    layers: [...below.layers, content],
  });
  const annotations = { "io.containerd.image.name": reference };
  const index = { schemaVersion: 2, manifests: [{ ...manifest, annotations }] };
  writeFileSync(join(layout, "index.json"), JSON.stringify(index));
  writeFileSync(join(layout, "oci-layout"), JSON.stringify({ imageLayoutVersion: "1.0.0" }));
  const archive = `${layout}.tar`;
  execFileSync("tar", ["-C", layout, "-cf", archive, "oci-layout", "index.json", "blobs"]);
  rmSync(layout, { recursive: true });
  return archive;
}
