/** `--images`: metallb-ts runs from the files of the release's image, with its Node, libraries and bytecode. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Architecture, architectures, nodeIn } from "../../tools/release/architectures.ts";

/** A benchmark starts itself again without a network, so the first process makes the files and names their directory. */
const directoryVariable = "METALLB_BENCH_IMAGE";

export async function makeImage(): Promise<void> {
  if (process.env[directoryVariable] !== undefined) return;
  const { makeRootDirectory } = await import("../../tools/release/root-directory.ts");
  const work = mkdtempSync(join(tmpdir(), "metallb-image-"));
  process.on("exit", () => rmSync(work, { recursive: true }));
  const bundle = join(import.meta.dirname, "../../dist");
  process.env[directoryVariable] = makeRootDirectory(ownArchitecture(), bundle, work).path;
}

/** The command that starts Node, and the directory above `dist/`. Undefined without `--images`. */
export function image(): { readonly node: readonly string[]; readonly app: string } | undefined {
  const path = process.env[directoryVariable];
  if (path === undefined) return undefined;
  return { node: nodeIn(ownArchitecture(), path), app: join(path, "app") };
}

function ownArchitecture(): Architecture {
  return architectures.find(({ node }) => node === process.arch)!;
}
