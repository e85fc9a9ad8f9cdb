/** Builds the programs in Go that a benchmark needs. Each has a directory below this one. */
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";

/**
 * The path of the program, which is built again if its sources changed. To be called before the network becomes
 * private, as modules may have to be fetched. Throws if this machine cannot build it.
 */
export function buildGoProgram(name: "go-asker" | "go-bgp" | "go-member"): string {
  const directory = join(import.meta.dirname, name);
  const program = join(import.meta.dirname, "../../.cache", name, name);
  mkdirSync(dirname(program), { recursive: true });
  const env = { ...process.env, GOWORK: "off", CGO_ENABLED: "0" };
  const words = ["build", "-buildvcs=false", "-o", program, "."];
  try {
    execFileSync("go", words, { cwd: directory, env, stdio: ["ignore", "ignore", "pipe"] });
  } catch (error) {
    throw new Error(`Go cannot build bench/${name}: ${(error as Error).message}`, { cause: error });
  }
  return program;
}
