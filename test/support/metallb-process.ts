/** The controller or the speaker as a child process of a test. */
import { setPriority } from "node:os";
import { fileURLToPath } from "node:url";
import type { Holds } from "../../src/base/index.ts";
import { LineProgram } from "./line-program.ts";

/** A suite names the bundle that it has just built, which starts four times as fast. A file that runs alone uses the sources. */
export const metallbProgram =
  process.env["METALLB_BUNDLE"] ?? fileURLToPath(new URL("../../src/cli/main.ts", import.meta.url));

export const metallbCommand: readonly string[] = [
  process.execPath,
  "--disable-warning=ExperimentalWarning",
  metallbProgram,
];

export interface MetallbOptions {
  /** Of the test's own variables, the program gets only those that Node needs. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** A command that runs the program, such as `ip netns exec NAME`. */
  readonly launcher?: readonly string[] | undefined;
  /** Holds that differ from their defaults. A run with `REAL_HOLDS=1` keeps the defaults, and must pass too. */
  readonly holds?: Partial<Holds> | undefined;
}

/** Starts the program and waits until it serves. `words` begin with the verb. */
export function startMetallb(
  words: readonly string[],
  options: MetallbOptions = {},
): Promise<LineProgram> {
  return untilServing(spawnMetallb(words, options));
}

/**
 * Resolves when the program handles signals and listens on its ports. Rejects with its log if it ends before. Its log
 * level must include `info`.
 */
export async function untilServing(program: LineProgram): Promise<LineProgram> {
  try {
    await program.log.expect({ op: "startup", msg: "serving" });
    prioritize(program);
    return program;
  } catch (error) {
    await program.stop("SIGKILL");
    throw error;
  }
}

/**
 * On a node a pod's request gives it the CPU beside busy neighbours. Here other tests would stop a speaker for
 * seconds, which its ring rightly takes for a death.
 */
export function prioritize({ pid }: LineProgram): void {
  try {
    setPriority(pid, -15);
  } catch {
    // Only root may, and the program may have ended.
  }
}

/** Starts the program without a wait, for tests of the start itself. */
export function spawnMetallb(
  words: readonly string[],
  { env, launcher = [], holds = {} }: MetallbOptions = {},
): LineProgram {
  const { PATH, NODE_COMPILE_CACHE } = process.env;
  const list = Object.entries(process.env["REAL_HOLDS"] ? {} : holds).map((pair) => pair.join("="));
  const own = { PATH, NODE_COMPILE_CACHE, METALLB_TEST_HOLDS: list.join() || undefined };
  return new LineProgram([...launcher, ...metallbCommand, ...words], { ...own, ...env });
}
