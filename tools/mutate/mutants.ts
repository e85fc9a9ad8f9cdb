/** Finds the possible mutants of source files with Stryker's instrumenter, which parses TypeScript with Babel. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

export interface Mutant {
  /** From the root of the repository. */
  readonly file: string;
  readonly line: number;
  /** Of the first character of `original` in the file. */
  readonly offset: number;
  readonly original: string;
  readonly replacement: string;
}

/** Both numbers begin at 0. */
interface Position {
  readonly line: number;
  readonly column: number;
}

interface StrykerMutant {
  readonly location: { readonly start: Position; readonly end: Position };
  readonly mutatorName: string;
  readonly replacement: string;
}

interface Instrumenter {
  instrument(files: object[], options: object): Promise<{ mutants: StrykerMutant[] }>;
}

/** Installs it first if it is missing, or the lock file has changed. */
export function loadInstrumenter(): Instrumenter {
  const directory = join(import.meta.dirname, "instrumenter");
  const lock = readFileSync(join(directory, "package-lock.json"), "utf8");
  const stamp = join(directory, "node_modules", ".installed-lock");
  if (!existsSync(stamp) || readFileSync(stamp, "utf8") !== lock) {
    const words = ["ci", "--prefix", directory, "--ignore-scripts", "--no-audit", "--no-fund"];
    execFileSync("npm", words, { stdio: ["ignore", 2, 2] });
    writeFileSync(stamp, lock);
  }
  const stryker = createRequire(`${directory}/`)("@stryker-mutator/instrumenter") as {
    Instrumenter: new (logger: object) => Instrumenter;
  };
  return new stryker.Instrumenter({ debug() {}, info() {}, warn() {}, isDebugEnabled() {} });
}

export async function mutantsOf(
  instrumenter: Instrumenter,
  file: string,
  source: string,
): Promise<Mutant[]> {
  const { mutants } = await instrumenter.instrument(
    [{ name: file, content: source, mutate: true }],
    { plugins: null, excludedMutations: [], ignorers: [] },
  );
  const lineStarts = [0, ...source.matchAll(/\n/g).map(({ index }) => index + 1)];
  const offsetOf = ({ line, column }: Position): number => lineStarts[line]! + column;
  return mutants.map(({ location: { start, end }, mutatorName, replacement }) => ({
    file,
    line: start.line + 1,
    offset: offsetOf(start),
    original: source.slice(offsetOf(start), offsetOf(end)),
    // Only these operators are replaced by one of another precedence.
    replacement: mutatorName === "LogicalOperator" ? `(${replacement})` : replacement,
  }));
}

export function mutated(source: string, { offset, original, replacement }: Mutant): string {
  return source.slice(0, offset) + replacement + source.slice(offset + original.length);
}
