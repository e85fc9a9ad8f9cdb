/** Judges a mutant by the unit tests that run its code, nearest first. */
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import type { Profiler } from "node:inspector";
import { join, posix } from "node:path";
import { pathToFileURL } from "node:url";
import { type Mutant, mutated } from "./mutants.ts";
import type { Verdict } from "./score.ts";
import type { WorkingCopy } from "./working-copy.ts";

/** A run of a test file without a mutant. */
interface Baseline {
  readonly ms: number;
  /** By URL, the ranges that each process has counted. Node strips types without moving the code, so the offsets hold. */
  readonly coverage: ReadonlyMap<string, Profiler.CoverageRange[][]>;
}

const baselineTimeoutMs = 300_000;

export class UnitTests {
  /** The tests that do not pass without a mutant, and so judge none. */
  readonly failing: string[] = [];
  readonly #copy: WorkingCopy;
  readonly #tests: ReadonlySet<string>;
  readonly #importers = new Map<string, string[]>();
  readonly #baselines = new Map<string, Baseline>();

  constructor(copy: WorkingCopy, tests: readonly string[]) {
    this.#copy = copy;
    this.#tests = new Set(tests);
    const files = new Set(tests);
    for (const file of files) {
      // A path in a string counts too: it may be that of a worker or a child process.
      const code = copy.read(file).replaceAll(/^(?:import|export) type [^;]*;/gm, "");
      for (const [, path] of code.matchAll(/"(\.{1,2}\/[^"]+\.ts)"/g)) {
        const imported = posix.join(posix.dirname(file), path!);
        if (!existsSync(join(copy.root, imported))) continue;
        files.add(imported);
        this.#importers.set(imported, [...(this.#importers.get(imported) ?? []), file]);
      }
    }
  }

  async judge(mutant: Mutant): Promise<Verdict> {
    let verdict: Verdict = "uncovered";
    for (const test of this.#testsLoading(mutant.file)) {
      const baseline = this.#baselines.get(test) ?? (await this.#measure(test));
      if (!this.#covers(baseline, mutant)) continue;
      const source = this.#copy.read(mutant.file);
      this.#copy.write(mutant.file, mutated(source, mutant));
      // Generous, as a timeout on a busy machine would count as caught.
      const result = await this.#copy.runTest(test, 4 * baseline.ms + 15_000);
      this.#copy.write(mutant.file, source);
      if (result !== "passed") return result === "failed" ? "caught" : "timeout";
      verdict = "survived";
    }
    return verdict;
  }

  /** Those in the file's own directory come first, and otherwise those with the shortest chain of imports. */
  #testsLoading(file: string): string[] {
    const reached = new Set([file]);
    for (const path of reached)
      for (const user of this.#importers.get(path) ?? []) reached.add(user);
    const isBeside = (test: string): number => Number(test.startsWith(`${posix.dirname(file)}/`));
    const tests = [...reached].filter((path) => this.#tests.has(path));
    return tests.sort((a, b) => isBeside(b) - isBeside(a));
  }

  async #measure(test: string): Promise<Baseline> {
    const directory = this.#copy.newDirectory();
    const beganMs = performance.now();
    const result = await this.#copy.runTest(test, baselineTimeoutMs, {
      NODE_V8_COVERAGE: directory,
    });
    const ms = performance.now() - beganMs;
    if (result !== "passed") this.failing.push(test);
    const baseline = { ms, coverage: result === "passed" ? readCoverage(directory) : new Map() };
    rmSync(directory, { recursive: true });
    this.#baselines.set(test, baseline);
    return baseline;
  }

  /** Ranges nest, and the innermost one has the count. */
  #covers({ coverage }: Baseline, { file, offset, original }: Mutant): boolean {
    const endOffset = offset + original.length;
    const processes = coverage.get(pathToFileURL(join(this.#copy.root, file)).href) ?? [];
    return processes.some((ranges) => {
      const around = ranges.filter(
        (range) => range.startOffset <= offset && endOffset <= range.endOffset,
      );
      const size = (range: Profiler.CoverageRange): number => range.endOffset - range.startOffset;
      return around.sort((a, b) => size(a) - size(b))[0]?.count !== 0;
    });
  }
}

function readCoverage(directory: string): Baseline["coverage"] {
  const coverage = new Map<string, Profiler.CoverageRange[][]>();
  for (const name of readdirSync(directory)) {
    for (const { url, functions } of scriptsIn(join(directory, name))) {
      if (!url.endsWith(".ts")) continue;
      coverage.set(url, [...(coverage.get(url) ?? []), functions.flatMap(({ ranges }) => ranges)]);
    }
  }
  return coverage;
}

function scriptsIn(path: string): Profiler.ScriptCoverage[] {
  try {
    return (JSON.parse(readFileSync(path, "utf8")) as { result: Profiler.ScriptCoverage[] }).result;
  } catch {
    // The test has killed the process while it wrote the file.
    return [];
  }
}
