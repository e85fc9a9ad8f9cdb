/** Lists the sources of bundled files, from their tables of source lines. */
import { readFileSync } from "node:fs";
import { tableEnding } from "../src/platform/process/source-lines.ts";

/** The source files in one bundled file, as paths from the root. */
export function sourcesOf(path: string): readonly string[] {
  const table = readFileSync(path + tableEnding);
  return JSON.parse(table.toString("utf8", 0, table.indexOf("\n"))) as string[];
}

/** The npm packages with code in these bundled files, sorted. */
export function packagesIn(paths: readonly string[]): readonly string[] {
  const names = paths.flatMap(sourcesOf).flatMap((source) => packageName.exec(source)?.[1] ?? []);
  return [...new Set(names)].sort();
}

const packageName = /(?:^|\/)node_modules\/((?:@[^/]+\/)?[^/]+)\//;
