/** The report as one JSON object for scripts. */
import { formatJson } from "../../../base/index.ts";
import type { LintReport } from "../lint-finding.ts";

/** Every finding has all keys. Those that do not apply are null. */
export function reportJson({ valid, findings, passedOver, notes = [] }: LintReport): string {
  const rows = findings.map((one) => ({
    code: one.code,
    severity: one.severity,
    object: one.object,
    path: one.path,
    value: one.value ?? null,
    message: one.message,
    fix: one.fix,
    example: one.example ?? null,
    file: one.file ?? null,
    line: one.line ?? null,
    column: one.column ?? null,
  }));
  return `${formatJson({ valid, findings: rows, passedOver, ...(notes.length > 0 && { notes }) })}\n`;
}
