/** Which mutants are tried, and what their results add up to. */
import { hash } from "node:crypto";
import type { Mutant } from "./mutants.ts";

/** `timeout` counts as caught, and `uncovered`, which no test runs, as survived. */
export type MutantResult = "caught" | "timeout" | "survived" | "uncovered";

/** Each mutant draws its own lot, so an edit of other files, or a larger size, keeps most of a sample. */
export function sampleOf(mutants: readonly Mutant[], size: number, seed: string): Mutant[] {
  const lotOf = ({ file, offset, original, replacement }: Mutant): string =>
    hash("sha256", JSON.stringify([seed, file, offset, original, replacement]));
  const drawn = mutants
    .map((mutant) => ({ mutant, lot: lotOf(mutant) }))
    .sort((a, b) => (a.lot < b.lot ? -1 : 1));
  return drawn.slice(0, size).map(({ mutant }) => mutant);
}

export function isCaught(result: MutantResult): boolean {
  return result === "caught" || result === "timeout";
}

/** The share is rounded down, so that no score seems to reach a goal that it misses. */
export function scoreLine(name: string, results: readonly MutantResult[]): string {
  if (results.length === 0) return `${name}: no mutants`;
  const count = (wanted: MutantResult): number =>
    results.filter((found) => found === wanted).length;
  const caught = results.filter(isCaught).length;
  const percent = Math.floor((100 * caught) / results.length);
  const details = `${count("timeout")} by timeout; ${count("uncovered")} run by no test`;
  return `${name}: ${caught} of ${results.length} caught, ${percent} % (${details})`;
}

export function mutantLine({ file, line, original, replacement }: Mutant): string {
  return `${file}:${line}: ${shortened(original)}  ->  ${shortened(replacement)}`;
}

function shortened(code: string): string {
  const text = code.replaceAll(/\s+/g, " ");
  return text.length > 100 ? `${text.slice(0, 97)}...` : text;
}
