/** Loads the controller or the speaker. In `dist/` each has a bundle of its own. */
import { isBundled, loadCompiled } from "../platform/process/compiled-code.ts";

type Daemon = (argv: string[], env: NodeJS.ProcessEnv) => Promise<number>;

export async function loadDaemon(name: "controller" | "speaker"): Promise<Daemon> {
  // The path is computed, so that the bundle of the command line does not get a second copy.
  const source = new URL(`../${name}/index.ts`, import.meta.url).href;
  const exported: unknown = isBundled ? loadCompiled(`${name}.cjs`) : await import(source);
  return (exported as Record<string, Daemon>)[name === "speaker" ? "runSpeaker" : "runController"]!;
}
