/** Builds the small programs in Go that benchmarks and tests have beside their code. */
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";

const root = dirname(import.meta.dirname);

/**
 * The path of the program in this directory of the checkout, which is built again if its sources changed. To be called
 * before the network becomes private, as modules may have to be fetched. Throws if this machine cannot build it.
 */
export function buildGoProgram(directory: string): string {
  const name = basename(directory);
  const program = join(root, ".cache", name, name);
  mkdirSync(dirname(program), { recursive: true });
  const env = { ...process.env, GOWORK: "off", CGO_ENABLED: "0" };
  const words = ["build", "-buildvcs=false", "-o", program, "."];
  try {
    execFileSync("go", words, {
      cwd: join(root, directory),
      env,
      stdio: ["ignore", "ignore", "pipe"],
    });
  } catch (error) {
    throw new Error(`Go cannot build ${directory}: ${(error as Error).message}`, { cause: error });
  }
  return program;
}
