/** A reporter for Node's test runner that writes the counts of a run as JSON for the summary. */
import { relative } from "node:path";
import type { TestEvent } from "node:test/reporters";

export interface TestCounts {
  readonly passed: number;
  /** Tests that failed or were cancelled. */
  readonly failed: number;
  readonly skipped: number;
  readonly slowest: readonly { readonly file: string; readonly seconds: number }[];
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const slowest = [];
  for await (const event of events) {
    if (event.type !== "test:summary") continue;
    const { file, duration_ms: ms, counts } = event.data;
    if (file !== undefined) {
      slowest.push({ file: relative(".", file), seconds: Math.round(ms / 1000) });
      continue;
    }
    const { passed, skipped, todo, tests } = counts;
    const failed = tests - passed - skipped - todo;
    yield JSON.stringify({ passed, failed, skipped, slowest } satisfies TestCounts);
  }
}
