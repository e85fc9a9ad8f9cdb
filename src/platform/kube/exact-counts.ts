/** Reads JSON with counts that a double cannot represent, without bigints in other fields (ST-2). */

type Reviver = (key: string, value: unknown, context: { readonly source?: string }) => unknown;

/** Like `JSON.parse`, but integers under these keys become bigints if a double would lose digits. */
export function parseCounts(text: string, keys: ReadonlySet<string>): unknown {
  // A reviver makes parsing several times slower, and few texts have such long numbers.
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const exactly: Reviver = (key, value, { source = "" }) =>
    keys.has(key) && !Number.isSafeInteger(value) && /^-?\d+$/.test(source)
      ? BigInt(source)
      : value;
  return JSON.parse(text, exactly as Parameters<typeof JSON.parse>[1]);
}
