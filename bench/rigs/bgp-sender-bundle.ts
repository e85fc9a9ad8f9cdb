/**
 * Builds the sender as the speaker is built: a script with its bytecode. From the sources it would also have Node's
 * stripper of types in memory, which no speaker has.
 */
import { mkdtempSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bundle } from "../../tools/bundle.ts";
import { bundleScript, compileDaemons } from "../../tools/bundle-daemons.ts";
import { image } from "./image.ts";

/** Returns the command that runs the program. Its files vanish with the benchmark's private world. */
export async function bundleSender(program: string): Promise<readonly string[]> {
  const { node = [process.execPath], app = join(import.meta.dirname, "../..") } = image() ?? {};
  const directory = mkdtempSync(join(tmpdir(), "bgp-sender-"));
  symlinkSync(join(app, "node_modules"), join(directory, "node_modules"));
  const script = await bundleScript(directory, "sender", {
    input: program,
    external: [/^@koromix\//, "yaml"],
  });
  compileDaemons(directory, node);
  const start = { start: "bench/rigs/bgp-sender-start-program.ts" };
  await bundle(start, directory, { "process.env.SENDER_SCRIPT": JSON.stringify(script) });
  return [...node, "--disable-warning=ExperimentalWarning", join(directory, "start.mjs")];
}
