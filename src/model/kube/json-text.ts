/** Reads and writes JSON with exact int64 numbers: those beyond 2^53 become bigints (ST-2). */

/** `JSON.rawJSON` is new in ECMAScript 2026, and TypeScript's library does not have it yet. */
const { rawJSON } = JSON as unknown as { rawJSON: (digits: string) => unknown };

const minInt64 = -(2n ** 63n);
const maxInt64 = 2n ** 63n - 1n;

/** Like `JSON.parse`, but integers that a number cannot represent exactly become bigints. */
export function parseJson(text: string): unknown {
  // The reviver makes parsing several times slower, and few texts have such long numbers.
  return /\d{16}/.test(text) ? JSON.parse(text, exactInteger as never) : JSON.parse(text);
}

function exactInteger(_key: string, value: unknown, { source }: { source: string }): unknown {
  if (typeof value !== "number" || Number.isSafeInteger(value)) return value;
  if (!/^-?\d+$/.test(source)) return value;
  const whole = BigInt(source);
  return whole >= minInt64 && whole <= maxInt64 ? whole : value;
}

/** Like `JSON.stringify`, but bigints are allowed, and written as numbers. */
export function formatJson(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch (error) {
    // Bigints are rare, and a replacer would make all other texts slower.
    if (!(error instanceof TypeError)) throw error;
    return JSON.stringify(value, digits);
  }
}

function digits(_key: string, value: unknown): unknown {
  return typeof value === "bigint" ? rawJSON(String(value)) : value;
}
