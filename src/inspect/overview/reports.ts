/** What events and the doctor say about Services and nodes, and which of the two is the later news (VIEW-2). */
import { groupByKeys } from "../../base/index.ts";
import {
  type HistoryEntry,
  type HistoryKind,
  historyKindOf,
  peerOf,
} from "../../model/history/index.ts";
import type { SetupFinding, SkippedChecks } from "../doctor/index.ts";
import { servicesOfFinding } from "./overview.ts";

/** What one speaker answered. */
export interface AskedSpeaker {
  readonly node: string;
  /** By the name of the BGPPeer, or with frr-k8s by the router's address. */
  readonly sessions: Readonly<Record<string, { readonly isUp: boolean; readonly detail: string }>>;
  /** The Services whose ports it reaches. */
  readonly reached: readonly string[];
  /** The Services that it announces. Asked only where no status objects say so. */
  readonly announced?: readonly string[] | undefined;
}

/** One run of the doctor. */
export interface Examination {
  /** When it began, by the clock of `Report.seenMs`. */
  readonly askedMs: number;
  readonly findings: readonly SetupFinding[];
  readonly skipped: readonly SkippedChecks[];
  readonly notes: readonly string[];
  readonly speakers: readonly AskedSpeaker[];
  readonly hasAllSpeakers: boolean;
}

export interface Report extends HistoryEntry {
  /** When the view received it; 0 for what was there at its start. The clocks of nodes may differ from this one. */
  readonly seenMs: number;
}

/** After this time a warning that nobody can confirm no longer counts, as its end may have gone unreported. */
const warningLastsMs = 3_600_000;

export class Reports {
  /** By object, then by series. */
  readonly #latest = new Map<string, Map<string, Report>>();
  #examination: Examination | undefined;
  #findings = new Map<string, SetupFinding[]>();
  #answers = new Map<string, AskedSpeaker>();
  #announcers = new Map<string, string[]>();
  #reached = new Set<string>();

  get examination(): Examination | undefined {
    return this.#examination;
  }

  /** An event about many moved addresses counts for each Service that it names. */
  addEntry(entry: HistoryEntry, seenMs: number): void {
    const series = [historyKindOf(entry), peerOf(entry)].join(" ").trim();
    const others = (entry.services ?? []).map((service) => `service/${service}`);
    for (const object of [entry.object, ...others]) this.add(series, { ...entry, object, seenMs });
  }

  /** What arrives by a watch is in the order of writing, which is surer than times in whole seconds. */
  add(series: string, report: Report): void {
    const own = this.#latest.get(report.object) ?? new Map<string, Report>();
    const before = own.get(series);
    const isLater = report.seenMs > 0 || report.atMs > (before?.atMs ?? 0);
    if (isLater && (report.seenMs > 0 || !before?.seenMs))
      this.#latest.set(report.object, own.set(series, report));
  }

  forget(object: string): void {
    this.#latest.delete(object);
  }

  setExamination(examination: Examination): void {
    const { findings, speakers } = examination;
    this.#examination = examination;
    this.#findings = groupByKeys(findings, (one) => [
      one.object.replace(/^Node /, "node/"),
      ...servicesOfFinding(one).map((service) => `service/${service}`),
    ]);
    this.#answers = new Map(speakers.map((one) => [one.node, one]));
    this.#announcers = groupByKeys(
      speakers.map(({ node }) => node),
      (node) => this.#answers.get(node)?.announced ?? [],
    );
    this.#reached = new Set(speakers.flatMap(({ reached }) => reached));
  }

  latest(object: string, series: string): Report | undefined {
    return this.#latest.get(object)?.get(series);
  }

  /** The reports of all series that begin so. */
  allOf(object: string, prefix: string): Report[] {
    const all = [...(this.#latest.get(object) ?? [])];
    return all.flatMap(([series, report]) => (series.startsWith(prefix) ? report : []));
  }

  /** Whether it arrived after the doctor's last run began. */
  isNews(report: Report | undefined): boolean {
    return report !== undefined && report.seenMs > (this.#examination?.askedMs ?? 0);
  }

  findingsOf(object: string): readonly SetupFinding[] {
    return this.#findings.get(object) ?? [];
  }

  answerOf(node: string): AskedSpeaker | undefined {
    return this.#answers.get(node);
  }

  announcersOf(service: string): readonly string[] {
    return this.#announcers.get(service) ?? [];
  }

  isReached(service: string): boolean {
    return this.#reached.has(service);
  }

  /** The cause of a fault that both an event of this kind and a finding with this code can report. */
  faultOf(object: string, kind: HistoryKind, code: string, nowMs: number): string | undefined {
    const report = this.latest(object, kind);
    const warning = report?.isWarning ? report : undefined;
    if (this.isNews(report)) return warning?.message;
    const found = this.findingsOf(object).find((one) => one.code === code)?.evidence;
    if (found !== undefined || this.#examination?.hasAllSpeakers) return found;
    return warning && nowMs - warning.atMs < warningLastsMs ? warning.message : undefined;
  }
}
