/** Tries a mutant with the unit tests that run its code, nearest first. */
import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import { type Baseline, baselineOf, covers } from "./baselines.ts";
import { type Mutant, mutated } from "./mutants.ts";
import type { MutantResult } from "./score.ts";
import type { WorkingCopy } from "./working-copy.ts";

/** Hundreds of test files run some code. One that is far from it seldom notices what the nearest ones miss. */
const maxTestsPerMutant = 12;

export class UnitTests {
  /** The tests that do not pass without a mutant, and so are left out. */
  readonly failing: string[] = [];
  readonly #copy: WorkingCopy;
  readonly #cacheDirectory: string;
  readonly #tests: ReadonlySet<string>;
  readonly #imports = new Map<string, string[]>();
  readonly #importers = new Map<string, string[]>();
  readonly #baselines = new Map<string, Baseline>();

  constructor(copy: WorkingCopy, tests: readonly string[], cacheDirectory: string) {
    this.#copy = copy;
    this.#cacheDirectory = cacheDirectory;
    this.#tests = new Set(tests);
    const files = new Set(tests);
    for (const file of files) {
      // A path in a string counts too: it may be that of a worker or a child process.
      const code = copy.read(file).replaceAll(/^(?:import|export) type [^;]*;/gm, "");
      for (const [, path] of code.matchAll(/"(\.{1,2}\/[^"]+\.ts)"/g)) {
        const imported = posix.join(posix.dirname(file), path!);
        if (!existsSync(join(copy.root, imported))) continue;
        files.add(imported);
        this.#imports.getOrInsert(file, []).push(imported);
        this.#importers.getOrInsert(imported, []).push(file);
      }
    }
  }

  async try(mutant: Mutant): Promise<MutantResult> {
    let passedCount = 0;
    for await (const { test, ms } of this.#testsRunning(mutant)) {
      const source = this.#copy.read(mutant.file);
      this.#copy.write(mutant.file, mutated(source, mutant));
      // Generous, as a timeout on a busy machine would count as caught.
      const result = await this.#copy.runTest(test, 4 * ms + 15_000);
      this.#copy.write(mutant.file, source);
      if (result !== "passed") return result === "failed" ? "caught" : "timeout";
      if (++passedCount === maxTestsPerMutant) break;
    }
    return passedCount > 0 ? "survived" : "uncovered";
  }

  async isCovered(mutant: Mutant): Promise<boolean> {
    return (await this.#testsRunning(mutant).next()).done !== true;
  }

  async *#testsRunning(mutant: Mutant): AsyncGenerator<{ test: string; ms: number }> {
    for (const test of this.#testsLoading(mutant.file)) {
      const baseline = this.#baselines.get(test) ?? (await this.#measure(test));
      if (covers(baseline, mutant)) yield { test, ms: baseline.ms };
    }
  }

  /** First the file's own test, then those of its directory, and otherwise those with the shortest chain of imports. */
  #testsLoading(file: string): string[] {
    const nearness = (test: string): number =>
      Number(test === file.replace(/ts$/, "test.ts")) +
      Number(test.startsWith(`${posix.dirname(file)}/`));
    return reachable(file, this.#importers)
      .filter((path) => this.#tests.has(path))
      .sort((a, b) => nearness(b) - nearness(a));
  }

  async #measure(test: string): Promise<Baseline> {
    const inputs = reachable(test, this.#imports);
    const baseline = await baselineOf(this.#copy, test, inputs, this.#cacheDirectory);
    if (!baseline.hasPassed) this.failing.push(test);
    this.#baselines.set(test, baseline);
    return baseline;
  }
}

/** By distance, beginning with the file itself. */
function reachable(file: string, edges: ReadonlyMap<string, readonly string[]>): string[] {
  const reached = new Set([file]);
  for (const path of reached) for (const next of edges.get(path) ?? []) reached.add(next);
  return [...reached];
}
