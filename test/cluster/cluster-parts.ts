/** What real clusters are made of: Kubernetes' programs, and the images that their nodes can pull. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import type { ReferenceVersion } from "../../tools/metallb-reference.ts";
import { clusterComponents, realkubeBinaries } from "../../tools/realkube/index.ts";
import type { RealClusterOptions } from "./real-cluster.ts";
import { writeReferenceImages } from "./reference-images.ts";
import { releaseImages } from "./release-images.ts";
import { sandboxImage, writeTestImages } from "./test-images.ts";

export interface ClusterParts extends Pick<
  RealClusterOptions,
  "binaries" | "images" | "sandboxImage"
> {
  /** A directory for further parts, which is removed when this process ends. */
  readonly scratch: string;
}

/** Builds what is missing, also these versions of MetalLB. Any number of clusters can use the result. */
export async function clusterParts(
  references: readonly ReferenceVersion[] = [],
): Promise<ClusterParts> {
  const found = await realkubeBinaries({ components: [...clusterComponents], build: true });
  if (!found.ok) throw new Error(found.reason);
  process.env["PATH"] = [found.dir, process.env["PATH"]].join(delimiter);
  const directory = mkdtempSync(join(tmpdir(), "test-images-"));
  process.once("exit", () => rmSync(directory, { recursive: true }));
  const release = releaseImages();
  const images = [
    release,
    ...writeTestImages(directory, release),
    ...references.flatMap((version) => writeReferenceImages(directory, version)),
  ];
  return { binaries: found.dir, images, sandboxImage, scratch: directory };
}
