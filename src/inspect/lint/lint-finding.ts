/** A finding with its file. */
import { isError, type Finding } from "../../model/config/index.ts";
import { objectTitle, type Manifest, type Position } from "./manifest.ts";

/** `line` and `column` are positions in this file. */
export interface LintFinding extends Finding {
  readonly file?: string;
  /** The path of the intended field. This finding also reports that it is missing. */
  readonly meant?: string;
}

/** The findings, and whether the configuration can be applied. */
export interface LintReport {
  /** True if no finding is an error. */
  readonly valid: boolean;
  readonly findings: readonly LintFinding[];
  /** Files in directories that contain no Kubernetes objects. */
  readonly passedOver: readonly string[];
  /** What was assumed or not examined, and advice. Notes have no effect on the result. */
  readonly notes?: readonly string[];
}

export function reportOf(
  findings: readonly LintFinding[],
  passedOver: readonly string[] = [],
): LintReport {
  return { valid: !findings.some(isError), findings, passedOver };
}

export function asWarning(finding: LintFinding): LintFinding {
  return { ...finding, severity: "warning" };
}

/** Adds the file and position to a finding, and removes secrets from it (LOG-3). */
export function placed(finding: Finding, file: string, position: Position): LintFinding {
  const { value, ...rest } = finding;
  const isSecret = /pass[^.]*$/i.test(finding.path) || value === undefined;
  return { ...rest, ...(!isSecret && { value }), file, ...position };
}

/** At the position of its own field. */
export function placedIn(finding: Finding, manifest: Manifest): LintFinding {
  return placed(finding, manifest.file, manifest.positionOf(finding.path));
}

type Hint = Pick<Finding, "code" | "path" | "message" | "fix"> &
  Pick<Partial<Finding>, "value" | "example">;

/** A warning about an object. `namespace` is that of objects that do not name one. */
export function hint(manifest: Manifest, namespace: string, rest: Hint): LintFinding {
  const object = objectTitle(manifest, namespace);
  return placedIn({ severity: "warning", object, ...rest }, manifest);
}
