/**
 * Converts the source map of a bundled file to the table that src/platform/process/source-lines.ts reads, which is three times
 * smaller.
 */
import { decode } from "@jridgewell/sourcemap-codec";
import { entryBytes } from "../src/platform/process/source-lines.ts";

const largest = 0xffff;

/** One entry for each position where the source line changes, and for the first position in each line of the bundle. */
export function sourceLineTable(files: readonly string[], mappings: string): Buffer {
  const entries: Buffer[] = [];
  for (const [line, segments] of decode(mappings).entries()) {
    let before = "";
    for (const segment of segments) {
      if (segment.length === 1) continue; // not from any source
      const [column, file, sourceLine] = segment;
      if (before === `${file}:${sourceLine}`) continue;
      before = `${file}:${sourceLine}`;
      const entry = Buffer.alloc(entryBytes);
      // Positions further right in a very long line are stored with this column. No code of the project is there.
      const numbers = [line, Math.min(column, largest), file, sourceLine + 1];
      for (const [index, number] of numbers.entries()) entry.writeUInt16LE(number, index * 2);
      entries.push(entry);
    }
  }
  return Buffer.concat([Buffer.from(`${JSON.stringify(files)}\n`), ...entries]);
}
