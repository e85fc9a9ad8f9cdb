/** What a soak is asked to do, and how it reports: results as lines of JSON, and progress on standard error. */

export interface SoakPlan {
  readonly minutes: number;
  readonly members: number;
  readonly lossPercent: number;
}

export interface SoakResult {
  /** The number of reports that a living member is dead. Each other member may report the same death. */
  readonly falseDeaths: number;
  /** The time until all have found the member dead that is killed at the end; null: they did not. */
  readonly agreedMs: number | null;
  /** Why the soak fails, in words. */
  readonly failures: readonly string[];
}

/** The last minute is for the death of one member. */
export const lastMs = 60_000;

const startedMs = performance.now();

/** The time since the soak began, as all lines give it. */
export function secondsAt(nowMs = performance.now()): number {
  return Math.round((nowMs - startedMs) / 100) / 10;
}

export function printLine(line: { readonly experiment: string } & Record<string, unknown>): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

export function say(text: string): void {
  process.stderr.write(`soak: ${secondsAt()} s: ${text}\n`);
}

export function ringFailures({ falseDeaths, agreedMs }: Omit<SoakResult, "failures">): string[] {
  return [
    ...(falseDeaths > 0 ? [`${falseDeaths} reports of a false death`] : []),
    ...(agreedMs === null ? ["not all members found the killed one dead"] : []),
  ];
}
