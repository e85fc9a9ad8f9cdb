/** A reporter for Node's test runner that writes the counts of a run as JSON for the summary. */
import { relative } from "node:path";
import type { TestEvent } from "node:test/reporters";

/** A skipped test, or a skipped group of tests. */
export interface Skip {
  readonly file: string;
  readonly title: string;
  readonly reason: string;
}

/** The one reason for a skip that CI accepts, because no package adds VRFs to a kernel that was built without them. */
export const noVrfs = "this kernel has no VRFs";

export function forbiddenSkips(skips: readonly Skip[]): Skip[] {
  return skips.filter(({ reason }) => reason !== noVrfs);
}

/** Each reason once, with the tests that it kept from running. */
export function skipLines(skips: readonly Skip[]): string[] {
  return [...Map.groupBy(skips, ({ reason }) => reason)].flatMap(([reason, tests]) => [
    `Skipped (${reason}):`,
    ...tests.map(({ file, title }) => `  ${file}: ${title}`),
  ]);
}

export interface TestCounts {
  readonly passed: number;
  /** Tests that failed or were cancelled. */
  readonly failed: number;
  readonly skips: readonly Skip[];
  readonly slowest: readonly { readonly file: string; readonly seconds: number }[];
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const slowest = [];
  // The runner's own count leaves out a skipped `describe`.
  const skips: Skip[] = [];
  for await (const event of events) {
    if (event.type === "test:pass" && event.data.skip !== undefined && event.data.skip !== false) {
      const { file = "", name, skip } = event.data;
      const reason = skip === true ? "no reason given" : skip;
      skips.push({ file: relative(".", file), title: name, reason });
    }
    if (event.type !== "test:summary") continue;
    const { file, duration_ms: ms, counts } = event.data;
    if (file !== undefined) {
      slowest.push({ file: relative(".", file), seconds: Math.round(ms / 1000) });
      continue;
    }
    const { passed, skipped, todo, tests } = counts;
    const failed = tests - passed - skipped - todo;
    yield JSON.stringify({ passed, failed, skips, slowest } satisfies TestCounts);
  }
}
