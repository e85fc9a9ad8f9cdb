/**
 * The manifests and the chart in the repository are those that tools/manifests.ts writes, and it writes them for any
 * registry.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { imageHome, imageReference } from "../tools/image-names.ts";
import { releaseFiles } from "../tools/manifests.ts";

const root = join(import.meta.dirname, "..");

/** Directories in which all files are generated. */
const generated = ["manifests/crds", "charts/metallb-ts/files"];

describe("manifests and chart", () => {
  it("CRD-1, INS-20: are what their sources say: npm run -s manifests writes them", () => {
    const files = releaseFiles(imageHome({}));
    assert.ok(files.has("manifests/metallb-native.yaml"));
    const stale = [...files]
      .filter(([path, text]) => !existsSync(join(root, path)) || read(path) !== text)
      .map(([path]) => path);
    const left = generated
      .filter((directory) => existsSync(join(root, directory)))
      .flatMap((directory) =>
        readdirSync(join(root, directory), { recursive: true, withFileTypes: true }),
      )
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1))
      .filter((path) => !files.has(path));
    assert.deepEqual({ stale, left }, { stale: [], left: [] });
  });

  it("name the images of a release's own registry, in every file that names one", () => {
    const directory = mkdtempSync(join(tmpdir(), "release-files-"));
    try {
      const home = "registry.example.com/team";
      execFileSync(process.execPath, [join(root, "tools/manifests.ts"), "--to", directory], {
        env: { ...process.env, METALLB_IMAGES: `${home}/` },
      });
      for (const name of [
        "metallb.yaml",
        "metallb-native.yaml",
        "metallb-recommended.yaml",
        "metallb-frr.yaml",
      ]) {
        const text = readFileSync(join(directory, "manifests", name), "utf8");
        const images = [...text.matchAll(/^ +image: (.*)$/gm)].map(([, image]) => image);
        const named = [...new Set(images)].filter((image) => !image?.includes("/frr:")).sort();
        const expected = (["controller", "speaker"] as const).map((program) =>
          imageReference(program, home),
        );
        assert.deepEqual(named, expected);
      }
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});

function read(path: string): string {
  return readFileSync(join(root, path), "utf8");
}
