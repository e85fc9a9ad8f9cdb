/** A finding with its file. */
import type { Finding } from "../../model/config/index.ts";
import type { Manifest, Position } from "./manifest.ts";

/** `line` and `column` are positions in this file. */
export interface FileFinding extends Finding {
  readonly file?: string;
  /** The path of the intended field. This finding also reports that it is missing. */
  readonly meant?: string;
  /** Why the objects of the file are missing: it is beyond a limit, or its text has a fault. */
  readonly unread?: "limit" | "fault";
}

/** The file may have objects that count, and a limit kept them from being read (REPO-14). */
export function isBeyondLimit({ unread, severity }: FileFinding): boolean {
  return unread === "limit" && severity === "error";
}

export function asWarning(finding: FileFinding): FileFinding {
  return { ...finding, severity: "warning" };
}

/** Adds the file and position to a finding, and removes secrets from it (LOG-3). */
export function placed(finding: Finding, file: string, position: Position): FileFinding {
  const { value, ...rest } = finding;
  const isSecret = /pass[^.]*$/i.test(finding.path) || value === undefined;
  return { ...rest, ...(!isSecret && { value }), file, ...position };
}

/** At the position of its own field. */
export function placedIn(finding: Finding, manifest: Manifest): FileFinding {
  return placed(finding, manifest.file, manifest.positionOf(finding.path));
}
