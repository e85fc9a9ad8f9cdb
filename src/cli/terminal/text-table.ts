/** Formats a table for people. Each column is as wide as its widest cell. */
import { printable, shortenedTo } from "../../model/kube/index.ts";

/** The width is limited, because a name of 200,000 letters would otherwise pad every row. */
const longestCell = 1000;

/** One line for each row. The first row is the heading, and the last column is not padded. */
export function textTable(rows: readonly (readonly string[])[]): string[] {
  const cells = rows.map((row) => row.map((cell) => printable(shortenedTo(longestCell, cell))));
  const widths: number[] = [];
  for (const row of cells) {
    for (const [index, cell] of row.entries()) {
      widths[index] = Math.max(widths[index] ?? 0, cell.length);
    }
  }
  return cells.map((row) =>
    row
      .map((cell, index) => cell.padEnd(widths[index] ?? 0))
      .join("  ")
      .trimEnd(),
  );
}
