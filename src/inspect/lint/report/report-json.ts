/** The report as one JSON object for scripts. */
import { formatJson } from "../../../base/index.ts";
import type { LintReport } from "../lint-finding.ts";

/** Every finding has all keys. Those that do not apply are null. */
export function reportJson({ valid, findings, passedOver, notes = [] }: LintReport): string {
  const rows = findings.map((finding) => ({
    code: finding.code,
    severity: finding.severity,
    object: finding.object,
    path: finding.path,
    value: finding.value ?? null,
    message: finding.message,
    fix: finding.fix,
    example: finding.example ?? null,
    file: finding.file ?? null,
    line: finding.line ?? null,
    column: finding.column ?? null,
  }));
  return `${formatJson({ valid, findings: rows, passedOver, ...(notes.length > 0 && { notes }) })}\n`;
}
