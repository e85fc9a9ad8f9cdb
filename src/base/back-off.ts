/** Exponential back-off: the pause doubles with each failure in a row, up to a maximum. */

interface BackOff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** `earlierFailures` is 0 for the first failure after a success. */
export function backOffMs({ firstMs, maxMs }: BackOff, earlierFailures: number): number {
  return Math.min(maxMs, firstMs * 2 ** earlierFailures);
}
