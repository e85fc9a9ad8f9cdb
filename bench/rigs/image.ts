/** `--images`: metallb-ts runs from the files of the release's image, with its Node, libraries and bytecode. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Architecture, architectures, nodeIn } from "../../tools/release/architectures.ts";

/** A benchmark starts itself again without a network, so the first process makes the files and names their folder. */
const folderVariable = "METALLB_BENCH_IMAGE";

export async function makeImage(): Promise<void> {
  if (process.env[folderVariable] !== undefined) return;
  const { makeRootFolder } = await import("../../tools/release/root-folder.ts");
  const work = mkdtempSync(join(tmpdir(), "metallb-image-"));
  process.on("exit", () => rmSync(work, { recursive: true }));
  const bundle = join(import.meta.dirname, "../../dist");
  process.env[folderVariable] = makeRootFolder(ownArchitecture(), bundle, work).path;
}

/** The command that starts Node, and the folder above `dist/`. Undefined without `--images`. */
export function image(): { readonly node: readonly string[]; readonly app: string } | undefined {
  const path = process.env[folderVariable];
  if (path === undefined) return undefined;
  return { node: nodeIn(ownArchitecture(), path), app: join(path, "app") };
}

function ownArchitecture(): Architecture {
  return architectures.find(({ node }) => node === process.arch)!;
}
