/** Prints results as one line of JSON each, for all benchmarks. */

/** The value below which `share` (0..1) of the samples are, by the nearest-rank method. */
export function percentile(samples: number[], share: number): number {
  const sorted = [...samples].sort((a, b) => a - b);
  const rank = Math.max(1, Math.ceil(share * sorted.length));
  return Math.round((sorted[rank - 1] ?? Number.NaN) * 1000) / 1000;
}

export function printRow(row: Record<string, string | number>): void {
  process.stdout.write(`${JSON.stringify(row)}\n`);
}

/** Reads `--name N` from the arguments. Throws if N is not a positive integer. */
export function numberFlag(args: string[], name: string, otherwise: number): number {
  const at = args.indexOf(`--${name}`);
  if (at < 0) return otherwise;
  const value = Number(args[at + 1]);
  if (!Number.isInteger(value) || value <= 0) {
    throw new Error(`--${name} needs a positive whole number, not "${args[at + 1] ?? ""}"`);
  }
  return value;
}

/** Reads `--name A,B` from the arguments. */
export function listFlag(args: string[], name: string, otherwise: string): string[] {
  const at = args.indexOf(`--${name}`);
  return (at < 0 ? otherwise : (args[at + 1] ?? "")).split(",");
}
