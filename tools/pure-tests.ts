/**
 * Finds the tests without shared state, which can run in one process: those beside pure code, and those that only read
 * files of the repository.
 */
import { globSync } from "node:fs";
import { dirname } from "node:path";
import { pureFolders } from "./folders.ts";

const root = dirname(import.meta.dirname);
const beside = [
  ...pureFolders.map((folder) => `${folder}/**/*.test.ts`),
  "src/controller/*.test.ts",
  "src/speaker/*.test.ts",
  "test/{layout,links,rules,tidy}.test.ts",
];
// These tests start servers and whole programs.
const without = [
  "src/controller/main.test.ts",
  "src/controller/{modern-program,pool-status-writer,webhook-*}.test.ts",
  "src/speaker/cluster-watch.test.ts",
];

/** The paths of their files from the root, sorted. */
export function pureTests(): string[] {
  return globSync(beside, { cwd: root, exclude: without }).sort();
}
