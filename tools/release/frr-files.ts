/**
 * Adds the files that FRR's containers copy out of the speaker's image (INS-4): the script that loads FRR's configuration, and the
 * exporter of FRR's metrics with everything that it needs in FRR's image.
 */
import { chmodSync, copyFileSync, mkdirSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Architecture } from "./architectures.ts";

const root = dirname(dirname(import.meta.dirname));

/** `path` is the root directory of the image. It must contain Node.js and the bundle already. */
export function installFrrFiles(architecture: Architecture, path: string): void {
  const scripts = {
    "frr-reloader.sh": "src/speaker/bgp/frr/frr-reloader.sh",
    "frr-metrics": "src/speaker/frr-metrics/frr-metrics.sh",
  };
  for (const [name, source] of Object.entries(scripts)) {
    copyFileSync(join(root, source), join(path, name));
    chmodSync(join(path, name), 0o755);
  }
  // These are links, as the image has the files already. cp-tool copies their targets.
  const directory = join(path, "frr-metrics.d");
  mkdirSync(directory);
  const needed = {
    node: "/bin/node",
    loader: architecture.loader,
    lib: `/lib/${architecture.triplet}`,
    app: "/app/dist",
  };
  for (const [name, target] of Object.entries(needed)) {
    symlinkSync(target, join(directory, name));
  }
}
