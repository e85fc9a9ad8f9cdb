/** A speaker's reporter whose events and log lines a test reads, on a clock that the test sets. */
import type { TestContext } from "node:test";
import type { EventNote } from "../../src/model/kube/index.ts";
import { createLogger } from "../../src/platform/process/index.ts";
import { Reporter, type ReporterOptions } from "../../src/speaker/core/reporter.ts";

export function recordedReports(context: TestContext, options: ReporterOptions = {}) {
  const notes: EventNote[] = [];
  const lines: Record<string, unknown>[] = [];
  const clock = { nowMs: 0 };
  context.mock.method(performance, "now", () => clock.nowMs);
  const write = (line: string): void => {
    const { ts: _, caller: __, ...fields } = JSON.parse(line);
    lines.push(fields);
  };
  const outputs = {
    nodeName: "n1",
    logger: createLogger({ form: "modern", write }),
    ownEvents: { record: (note: EventNote) => void notes.push(note) },
  };
  return { reporter: new Reporter(outputs, options), outputs, notes, lines, clock };
}
