/** What a verb does about files whose objects are missing from its input (REPO-14, REPO-15). */
import { firstFew } from "../../base/index.ts";
import {
  type FileFinding,
  isBeyondLimit,
  type ManifestFile,
} from "../../inspect/manifests/index.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

function refuse(finding: FileFinding | undefined): void {
  if (finding !== undefined) throw new UnreadableError(`${placedText(finding)}; ${finding.fix}`);
}

function placedText({ file, line, message }: FileFinding): string {
  return `${file}:${line}: ${message}`;
}

/** Throws `UnreadableError` if a limit kept objects from being read that may count. */
export function refuseBeyondLimits(findings: readonly FileFinding[]): void {
  refuse(findings.find(isBeyondLimit));
}

/** Throws `UnreadableError` if one of the files that the user named could not be read. */
export function refuseUnreadNamed(
  findings: readonly FileFinding[],
  files: readonly ManifestFile[],
): void {
  const named = new Set<unknown>(files.filter(({ isFound }) => !isFound).map(({ name }) => name));
  refuse(findings.find(({ unread, file }) => unread !== undefined && named.has(file)));
}

/** The findings about text that gave no objects, and about builds that failed. */
export function unreadAmong(findings: readonly FileFinding[]): readonly FileFinding[] {
  return findings.filter(
    ({ unread, code, severity }) =>
      unread !== undefined || code === "REPO-7" || (code === "YAML" && severity === "error"),
  );
}

/** One note that begins with `lead`, or none. Errors come first, as they are about objects that count. */
export function unreadNotes(lead: string, findings: readonly FileFinding[]): readonly string[] {
  const sorted = findings.toSorted(
    (a, b) => Number(a.severity !== "error") - Number(b.severity !== "error"),
  );
  return sorted.length === 0 ? [] : [`${lead}: ${firstFew([...new Set(sorted.map(placedText))])}`];
}
