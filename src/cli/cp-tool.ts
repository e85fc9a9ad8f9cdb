/**
 * MetalLB's `/cp-tool`: init containers copy files out of the speaker's image with it, as that image has no shell. If there is a
 * directory with the name of the file and `.d`, it is copied too. It contains what our program needs in another image.
 */
import { chmodSync, copyFileSync, cpSync, existsSync, renameSync, rmSync, statSync } from "node:fs";
import { processOutput, type Output } from "./terminal/output.ts";

const usage = `usage: cp-tool SOURCE DESTINATION

Copies a file and its mode, and the directory SOURCE.d, if there is one, to DESTINATION.d.
`;

export function runCpTool(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
): number {
  const [source, destination, ...rest] = argv;
  if (source === "-h" || source === "--help") {
    output.out(usage);
    return 0;
  }
  if (source === undefined || destination === undefined || rest.length > 0) {
    output.err(usage);
    return 2;
  }
  try {
    copyDirectory(`${source}.d`, `${destination}.d`);
    copyWhole(source, destination);
    return 0;
  } catch (error) {
    output.err(`cp-tool: ${(error as Error).message}\n`);
    return 1;
  }
}

/** Copies the targets of links, not the links. */
function copyDirectory(source: string, destination: string): void {
  if (!existsSync(source)) return;
  rmSync(destination, { recursive: true, force: true });
  cpSync(source, destination, { recursive: true, dereference: true });
}

/** Replaces the file at once, so that a program that runs keeps the old one. */
function copyWhole(source: string, destination: string): void {
  const draft = `${destination}.new`;
  copyFileSync(source, draft);
  chmodSync(draft, statSync(source).mode);
  renameSync(draft, destination);
}
