/** The findings of `metallb doctor` as text for people. */
import { firstFew, counted } from "../../base/index.ts";
import { printable, shortenedTo } from "../../model/kube/index.ts";
import { type Paint, exampleLines } from "../../inspect/lint/index.ts";
import {
  controlPlaneLine,
  type ControlPlaneSight,
  type SetupFinding,
  type SkippedChecks,
  type FindingSubject,
  namesAfterKind,
} from "../../inspect/doctor/index.ts";

export interface DoctorReport {
  readonly findings: readonly SetupFinding[];
  readonly skipped: readonly SkippedChecks[];
  readonly notes: readonly string[];
  readonly controlPlane?: ControlPlaneSight | undefined;
  /** All that the user asked about was examined. */
  readonly isComplete: boolean;
  /** Notes name checks that the speakers cannot make here, or that are switched off. */
  readonly isLimited: boolean;
  /** The only node that the user asked about. */
  readonly node: string | undefined;
}

/** The errors of API servers and speakers have their cause at the end. */
const longestEvidence = 600;
const maxEvidence = 5;
/** More codes tell a reader nothing. `-o json` has them all. */
const maxCodes = 3;

export function doctorText(report: DoctorReport, paint: Paint): string {
  const { findings, skipped, notes, controlPlane } = report;
  // A fault that many nodes have is shown once, also if each one names its own address in the evidence.
  const alike = Map.groupBy(
    findings,
    ({ code, severity, subject, evidence, message, fix, example }) =>
      JSON.stringify([code, severity, message, fix, example, subject.kind === "Node" || evidence]),
  );
  const shown = [...alike.values()].flatMap((group) => [...findingLines(group, paint), ""]);
  const lines = [
    ...shown,
    ...(controlPlane ? [printable(controlPlaneLine(controlPlane)), ""] : []),
    ...notes.flatMap((note) => [`note: ${printable(note)}`, ""]),
    ...skippedLines(skipped),
    summary(report),
  ];
  return `${lines.join("\n")}\n`;
}

function findingLines(group: readonly SetupFinding[], paint: Paint): readonly string[] {
  const [first] = group;
  if (first === undefined) return [];
  const { code, severity, message, fix, details } = first;
  const colour = severity === "error" ? "red" : "yellow";
  const objects = named([...new Map(group.map((finding) => [finding.object, finding])).values()]);
  return [
    `${paint("bold", `${printable(objects)}:`)} ${paint(colour, `${severity} ${code}`)}: ${printable(message)}`,
    ...evidenceLines(group),
    `  ${paint("cyan", "fix:")} ${printable(fix)}`,
    ...exampleLines(first),
    ...(details === undefined ? [] : [`  details: ${printable(details)}`]),
  ];
}

function evidenceLines(group: readonly SetupFinding[]): readonly string[] {
  const alike = [...Map.groupBy(group, ({ evidence }) => evidence)];
  const lines = alike.slice(0, maxEvidence).map(([evidence, findings]) => {
    const where = alike.length > 1 ? `${named(findings)}: ` : "";
    return `  found: ${printable(where + shortenedTo(longestEvidence, evidence))}`;
  });
  const more = alike.length - maxEvidence;
  return [...lines, ...(more > 0 ? [`  and ${more} more; see -o json`] : [])];
}

/** `Node n1, n2` */
function named(all: readonly FindingSubject[]): string {
  const kind = all[0]?.subject.kind;
  const names = all.map(
    (entry, at) => (at > 0 && entry.subject.kind === kind && namesAfterKind(entry)) || entry.object,
  );
  return firstFew(names, 10);
}

function skippedLines(skipped: readonly SkippedChecks[]): readonly string[] {
  const alike = Map.groupBy(skipped, ({ reason, codes }) => JSON.stringify([reason, codes]));
  const lines = [...alike.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const objects = named(group);
    const { isNodeDown } = first;
    if (isNodeDown !== undefined) {
      const [is, its] = group.length > 1 ? ["are", "their"] : ["is", "its"];
      const why = isNodeDown ? "down" : "without a speaker that answers";
      return printable(`${objects} ${is} ${why}, so ${its} checks were skipped`);
    }
    const { codes } = first;
    const what = codes.length > maxCodes ? `${codes.length} checks` : codes.join(", ");
    return `not checked: ${what} (${printable(`${objects}: ${first.reason}`)})`;
  });
  return lines.length === 0 ? [] : [...lines, ""];
}

function summary({ findings, isComplete, isLimited, node }: DoctorReport): string {
  if (findings.length === 0) {
    if (!isComplete) return "no verdict: the checks named above could not be made";
    return node === undefined
      ? `no faults found${isLimited ? " in what the speakers check; see the notes" : ""}`
      : printable(`no faults found on node ${node}; the rest of the cluster was not examined`);
  }
  const errors = findings.filter(({ severity }) => severity === "error").length;
  return `${counted(errors, "error")}, ${counted(findings.length - errors, "warning")}${isComplete ? "" : "; not all could be examined"}`;
}
