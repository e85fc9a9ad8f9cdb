/** Runs the commands on the pages of the manual unchanged, in a directory with the files that they need. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { builtGoProgram, goProgram } from "../../tools/go-programs.ts";
import { eventually } from "../support/eventually.ts";
import type { RealCluster } from "./real-cluster.ts";
import { releaseImages } from "./release-images.ts";

const root = dirname(dirname(import.meta.dirname));

/** The blocks of commands below a heading of a page. The heading is given by its first words. */
export function commandsOf(page: string, heading: string): string[] {
  const parts = readFileSync(join(root, "docs", page), "utf8").split(/^## /m);
  const text = parts.find((part) => part.startsWith(heading)) ?? "";
  const blocks = [...text.matchAll(/^```sh\n([^]*?)^```/gm)].map(([, commands = ""]) => commands);
  assert.notEqual(blocks.length, 0, `${page} has no commands below "${heading}"`);
  return blocks;
}

/** Runs these commands as a user who has built the release and installed `metallb` and Helm. Each must succeed. Returns their output. */
export async function follow(cluster: RealCluster, commands = "false"): Promise<string> {
  const directory = join(cluster.lab.stateDir, "user");
  if (!existsSync(directory)) fill(directory);
  if (commands.includes("helm ")) builtGoProgram("helm4");
  const line = `set -e; export HOME=$PWD PATH=$PWD/bin:$PATH\n${commands}`;
  const { status, stdout, stderr } = await cluster.shell(`cd ${directory}; ${line}`);
  assert.equal(status, 0, stdout + stderr);
  return stdout;
}

/** Repeats commands that change nothing until they succeed with this output, as a user does who waits for it. */
export function followUntil(
  cluster: RealCluster,
  commands: string | undefined,
  output: RegExp,
): Promise<void> {
  const look = async (): Promise<void> => assert.match(await follow(cluster, commands), output);
  return eventually(look, undefined, { withinMs: 120_000 });
}

function fill(directory: string): void {
  const release = dirname(releaseImages());
  const links = {
    "dist/release": release,
    manifests: join(root, "manifests"),
    "metallb-native.yaml": join(release, "metallb-native.yaml"),
    "bin/metallb": join(root, "bin/metallb.mjs"),
    "bin/helm": goProgram("helm4"),
  };
  for (const [name, path] of Object.entries(links)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    symlinkSync(path, join(directory, name));
  }
}
