/** Further images for a test cluster: one that holds a pod's namespaces, and a web server. */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { writeImageArchive } from "./image-archive.ts";

export const sandboxImage = "registry.test/pause:1";

/** The image name of the tutorial's application is in its manifest. */
const webImages = ["registry.test/web:1", "docker.io/grafana/grafana:7.3.6"];
/** That of getting started, which listens on port 80. */
const nginxImage = "docker.io/library/nginx:latest";
const webServer = fileURLToPath(new URL("web-server.ts", import.meta.url));

/**
 * Writes the archives into `directory`, and returns their paths. The web server runs on the Node in the release's image.
 */
export function writeTestImages(directory: string, release: string): string[] {
  const roots = { pause: join(directory, "pause"), web: join(directory, "web") };
  for (const root of Object.values(roots)) mkdirSync(root, { recursive: true });
  const busybox = execFileSync("sh", ["-c", "command -v busybox"], { encoding: "utf8" }).trim();
  copyFileSync(busybox, join(roots.pause, "busybox"));
  copyFileSync(webServer, join(roots.web, "web-server.ts"));
  const pause = { reference: sandboxImage, command: ["/busybox", "sleep", "infinity"] };
  const node = ["/bin/node", "--disable-warning=ExperimentalWarning", "/web-server.ts"];
  const files = [
    writeImageArchive(directory, { ...pause, root: roots.pause }),
    ...webImages.map((reference) =>
      writeImageArchive(directory, { reference, root: roots.web, command: node, base: release }),
    ),
    writeImageArchive(directory, {
      reference: nginxImage,
      root: roots.web,
      command: [...node, "80"],
      base: release,
    }),
  ];
  for (const root of Object.values(roots)) rmSync(root, { recursive: true });
  return files;
}
