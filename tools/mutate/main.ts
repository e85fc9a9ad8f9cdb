/**
 * `npm run mutate -- [PATH...] [--sample N] [--seed S]`: plants bugs in a copy of the checkout, one at a time, and reports those
 * that no unit test notices. `--uncovered` plants none, and lists the lines that no unit test runs.
 *
 * Stryker finds the mutants. Its own runner is not used: it has no plugin for `node:test` with coverage, so its command runner
 * would run all tests for each mutant, and it cannot draw a sample.
 */
import { existsSync, globSync } from "node:fs";
import { join, posix } from "node:path";
import { parseArgs } from "node:util";
import { filesOf } from "../test-layers.ts";
import { loadInstrumenter, type Mutant, mutantsOf } from "./mutants.ts";
import { isCaught, mutantLine, sampleOf, scoreLine, type MutantResult } from "./score.ts";
import { UnitTests } from "./unit-tests.ts";
import { WorkingCopy } from "./working-copy.ts";

const checkout = join(import.meta.dirname, "../..");
const defaultPaths = ["ipam", "announce", "protocols", "controller", "platform/kube", "speaker"];

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    sample: { type: "string" },
    seed: { type: "string", default: "1" },
    uncovered: { type: "boolean" },
  },
});
if (flags.sample !== undefined && !/^[1-9]\d*$/.test(flags.sample))
  refuse("--sample takes the number of mutants for each path");
const paths = (positionals.length > 0 ? positionals : defaultPaths).map((given) => {
  const path = posix.join("src", given.replace(/^(\.\/)?src(\/|$)/, ""), ".");
  const isSource = `${path}/`.startsWith("src/") && existsSync(join(checkout, path));
  return isSource ? path : refuse(`${given} is no directory or file in src/`);
});

const instrumenter = loadInstrumenter();
const copy = new WorkingCopy(checkout);
process.on("exit", () => copy.remove());
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));
if (!copy.isIsolated)
  console.error("unshare or ip does not work here, so mutants run with this machine's network");
const unitTests = [...filesOf("pure"), ...filesOf("loopback")];
const tests = new UnitTests(
  copy,
  unitTests.filter((test) => test.startsWith("src/")),
  join(checkout, ".cache/mutate"),
);

const results: MutantResult[] = [];
for (const path of paths) {
  const mutants = await mutantsIn(path);
  if (flags.uncovered) await printUncovered(path, mutants);
  else results.push(...(await trySample(path, mutants)));
}
for (const test of tests.failing) console.log(`left out, as it fails without a mutant: ${test}`);
if (paths.length > 1 && !flags.uncovered) console.log(scoreLine("all", results));

async function mutantsIn(path: string): Promise<Mutant[]> {
  const pattern = path.endsWith(".ts") ? path : `${path}/**/*.ts`;
  const mutants: Mutant[] = [];
  for (const file of globSync(pattern, { cwd: copy.root, exclude: ["**/*.test.ts"] }).sort())
    mutants.push(...(await mutantsOf(instrumenter, file, copy.read(file))));
  return mutants;
}

/** Prints each survivor and the score at once, as a run is long and may be interrupted. */
async function trySample(path: string, mutants: readonly Mutant[]): Promise<MutantResult[]> {
  const sample = sampleOf(mutants, Number(flags.sample ?? Infinity), flags.seed);
  console.error(`${path}: trying ${sample.length} of ${mutants.length} mutants`);
  const found: MutantResult[] = [];
  for (const mutant of sample) {
    const result = await tests.try(mutant);
    found.push(result);
    if (!isCaught(result)) console.log(`${result} ${mutantLine(mutant)}`);
  }
  console.log(scoreLine(path, found));
  return found;
}

async function printUncovered(path: string, mutants: readonly Mutant[]): Promise<void> {
  const uncovered: Mutant[] = [];
  for (const mutant of mutants) if (!(await tests.isCovered(mutant))) uncovered.push(mutant);
  for (const [file, found] of Map.groupBy(uncovered, (mutant) => mutant.file))
    console.log(`${file}: ${[...new Set(found.map(({ line }) => line))].join(" ")}`);
  console.log(`${path}: no test runs ${uncovered.length} of ${mutants.length} mutants`);
}

function refuse(problem: string): never {
  console.error(problem);
  process.exit(2);
}
