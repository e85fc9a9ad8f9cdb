/** What each test file runs and how long it takes without a mutant. Measuring that is slow, so the results are cached. */
import { hash } from "node:crypto";
import * as fs from "node:fs";
import type { Profiler } from "node:inspector";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Mutant } from "./mutants.ts";
import type { WorkingCopy } from "./working-copy.ts";

/** Begins and ends at offsets in a file. Node strips types without moving the code, so they hold for the source too. */
type Range = readonly [start: number, end: number];

export interface Baseline {
  readonly hasPassed: boolean;
  readonly ms: number;
  /** By source file, the ranges that the test has run, in order. */
  readonly executed: Readonly<Record<string, readonly Range[]>>;
}

const timeoutMs = 300_000;

export function covers({ executed }: Baseline, { file, offset }: Mutant): boolean {
  return executed[file]?.some(([start, end]) => start <= offset && offset < end) ?? false;
}

/** `inputs` are the test and all files that it loads. A failure is not cached, as its cause may be the machine. */
export async function baselineOf(
  copy: WorkingCopy,
  test: string,
  inputs: readonly string[],
  cacheDirectory: string,
): Promise<Baseline> {
  const key = hash("sha256", [test, ...inputs.map((file) => copy.read(file))].join("\0"));
  const cached = join(cacheDirectory, `${key}.json`);
  if (fs.existsSync(cached)) return JSON.parse(fs.readFileSync(cached, "utf8")) as Baseline;
  const directory = copy.newDirectory();
  const beganMs = performance.now();
  const result = await copy.runTest(test, timeoutMs, { NODE_V8_COVERAGE: directory });
  const ms = performance.now() - beganMs;
  if (result !== "passed") return { hasPassed: false, ms, executed: {} };
  const baseline = { hasPassed: true, ms, executed: readCoverage(directory, copy.root) };
  fs.rmSync(directory, { recursive: true });
  fs.mkdirSync(cacheDirectory, { recursive: true });
  fs.writeFileSync(`${cached}.${process.pid}`, JSON.stringify(baseline));
  fs.renameSync(`${cached}.${process.pid}`, cached);
  return baseline;
}

/** The directory has a file for each process of the test. */
function readCoverage(directory: string, root: string): Baseline["executed"] {
  const prefix = `${pathToFileURL(root).href}/`;
  const executed: Record<string, Range[]> = {};
  for (const name of fs.readdirSync(directory)) {
    for (const { url, functions } of scriptsIn(join(directory, name))) {
      if (!url.startsWith(`${prefix}src/`) || url.endsWith(".test.ts")) continue;
      const counted = functions.flatMap(({ ranges }) => ranges);
      (executed[url.slice(prefix.length)] ??= []).push(...executedRanges(counted));
    }
  }
  return executed;
}

/** V8's ranges nest, and the innermost one has the count. */
export function executedRanges(counted: readonly Profiler.CoverageRange[]): Range[] {
  const size = (range: Profiler.CoverageRange): number => range.endOffset - range.startOffset;
  const outerFirst = counted.toSorted((a, b) => size(b) - size(a));
  const hasRun = new Uint8Array((outerFirst[0]?.endOffset ?? 0) + 1);
  for (const { startOffset, endOffset, count } of outerFirst)
    hasRun.fill(Number(count > 0), startOffset, endOffset);
  const ranges: Range[] = [];
  for (let start = hasRun.indexOf(1); start >= 0; start = hasRun.indexOf(1, ranges.at(-1)![1]))
    ranges.push([start, hasRun.indexOf(0, start)]);
  return ranges;
}

function scriptsIn(path: string): Profiler.ScriptCoverage[] {
  try {
    const text = fs.readFileSync(path, "utf8");
    return (JSON.parse(text) as { result: Profiler.ScriptCoverage[] }).result;
  } catch {
    // The test has killed the process while it wrote the file.
    return [];
  }
}
