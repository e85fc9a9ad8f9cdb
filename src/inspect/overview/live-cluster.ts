/** Keeps what the watches of a live view deliver, and makes the overview from it (VIEW-1). */
import { endpointsOfSlices } from "../../announce/election/index.ts";
import { definedOnly, sortedByName } from "../../base/index.ts";
import { type Config, findingText, isError, resourceLists } from "../../model/config/index.ts";
import {
  gapMsOf,
  historyEntries,
  type HistoryEntry,
  historyKindOf,
  mergeHistory,
  historyName,
} from "../../model/history/index.ts";
import {
  type EndpointSlice,
  type KubeEvent,
  type KubeObject,
  type KubePod,
  objectKey,
  printable,
  type Service,
  classOf,
  isOwnEvent,
  ClusterSnapshot,
  type Kind,
  keySubject,
  nodeSubject,
  runsSpeakers,
  serviceSubject,
  subjectTitle,
} from "../../model/kube/index.ts";
import { assignmentOfMessage } from "../../model/speaker-api/index.ts";
import type { ControlPlaneAnswer, FindingSubject } from "../doctor/index.ts";
import { compileView, missingImage, viewCluster } from "../plan/index.ts";
import { controlPlaneRow } from "./control-plane-row.ts";
import { seeNodes } from "./node-rows.ts";
import {
  type Health,
  type HistoryRow,
  type ViewNotice,
  type Overview,
  problemRank,
} from "./overview.ts";
import { announcerSeries, ownerSeries } from "./owners.ts";
import { poolRows } from "./pool-rows.ts";
import { type Examination, Reports } from "./reports.ts";
import { serviceRows } from "./service-rows.ts";
import type { Sight } from "./sight.ts";
import { doctorView, verdictOf } from "./verdict.ts";

/** What the shell knows about its watches and the doctor. */
export interface Circumstances extends Pick<Overview, "connection" | "notices"> {
  readonly nowMs: number;
  readonly isExamining: boolean;
  readonly controlPlane?: readonly ControlPlaneAnswer[];
}

interface Compiled {
  readonly config: Config | undefined;
  readonly loadBalancerClass: string;
  readonly notices: readonly ViewNotice[];
}

const configKinds = [...Object.keys(resourceLists), "ConfigMap", "DaemonSet"] as readonly Kind[];

const examinedKinds: readonly Kind[] = ["Service", "Node", "Pod", ...configKinds];

export class LiveCluster {
  readonly snapshot = new ClusterSnapshot();
  readonly #place: Overview["place"];
  readonly #msOf: (time: string) => number;
  readonly #reports = new Reports();
  /** The titles of deleted objects that a result of the doctor may still name. */
  #deleted = new Set<string>();
  #compiled: Compiled = { config: undefined, loadBalancerClass: "", notices: [] };
  #isCompiled = false;
  #configVersion = 0;
  #entries: HistoryEntry[] = [];
  /** Undefined after a new entry. */
  #history: readonly HistoryRow[] | undefined;

  constructor(place: Overview["place"], msOf: (time: string) => number) {
    this.#place = place;
    this.#msOf = msOf;
  }

  get loadBalancerClass(): string {
    return this.#compiled.loadBalancerClass;
  }

  /** Grows with each change of the configuration. */
  get configVersion(): number {
    return this.#configVersion;
  }

  /** Whether a Service was created again since the doctor's last run, which then says nothing about it. */
  get hasRenewedServices(): boolean {
    return this.snapshot
      .received("Service")
      .keys()
      .some((key) => this.#reports.isRenewed(key));
  }

  /** No row shows those of the controller, so the doctor has to look again when they change. */
  get podsWithoutImage(): readonly string[] {
    const pods = [...this.snapshot.received<KubePod>("Pod")];
    return pods.flatMap(([key, pod]) => (missingImage(pod) ? key : []));
  }

  /** Undefined: it was deleted. False if no overview can show this change, as for most of pods. */
  setObject(kind: Kind, key: string, object: KubeObject | undefined): boolean {
    const shown = (): KubeObject | undefined => {
      const kept = this.snapshot.received(kind).get(key);
      return kept && isShown(kept) ? kept : undefined;
    };
    const before = shown();
    this.snapshot.set(kind, key, object);
    const after = shown();
    this.#followInReports(kind, key, after);
    const title = subjectTitle(keySubject(kind, key));
    if (after !== undefined) this.#deleted.delete(title);
    else if (before !== undefined && examinedKinds.includes(kind)) this.#deleted.add(title);
    if (configKinds.includes(kind) && settingsOf(before) !== settingsOf(after)) {
      this.#isCompiled = false;
      this.#configVersion++;
    }
    if (kind === "EndpointSlice") return !(isServing(before) && isServing(after));
    return before !== undefined || after !== undefined;
  }

  #followInReports(kind: Kind, key: string, object: KubeObject | undefined): void {
    if (kind !== "Service" && kind !== "Node") return;
    if (object === undefined) this.#reports.forget(`${kind.toLowerCase()}/${key}`);
    else if (kind === "Service") {
      const { uid, creationTimestamp = "" } = object.metadata;
      this.#reports.setService(`service/${key}`, { uid, createdMs: this.#msOf(creationTimestamp) });
    }
  }

  setListed(kind: Kind, isListed: boolean): void {
    this.snapshot.setListed(kind, isListed);
    if (configKinds.includes(kind)) this.#isCompiled = false;
  }

  /** `seenMs` is 0 for the events that were there at the start. */
  addEvent(event: KubeEvent, seenMs: number): void {
    if (!isOwnEvent(event)) return;
    // The first occurrence of an event that was repeated is no news.
    const entries = historyEntries(event, this.#msOf);
    this.addEntries(entries.slice(0, -1), 0);
    this.addEntries(entries.slice(-1), seenMs);
    const assignment =
      event.reason === "nodeAssigned" ? assignmentOfMessage(event.message ?? "") : undefined;
    if (assignment === undefined) return;
    const { node, protocol } = assignment;
    const object = `service/${objectKey({ name: "", ...event.involvedObject })}`;
    const atMs = this.#msOf(event.lastTimestamp);
    const report = {
      object,
      atMs,
      seenMs,
      reason: event.reason,
      isWarning: false,
      message: event.message,
      owner: node,
      ...definedOnly({ uid: event.involvedObject.uid }),
    };
    if (protocol !== "bgp") this.#reports.add(ownerSeries, report);
    if (protocol !== "layer2") this.#reports.add(announcerSeries + node, report);
  }

  addEntries(entries: readonly HistoryEntry[], seenMs: number): void {
    for (const entry of entries) {
      this.#entries.push(entry);
      this.#history = undefined;
      this.#reports.addEntry(entry, seenMs);
      const { move, services = [] } = entry;
      if (move === undefined) continue;
      for (const object of [entry.object, ...services.map((service) => `service/${service}`)])
        this.#reports.add(ownerSeries, { ...entry, object, seenMs, owner: move.to });
    }
  }

  setExamination(examination: Examination): void {
    this.#reports.setExamination(examination);
    const named = [...examination.findings, ...examination.skipped].flatMap(titlesOf);
    this.#deleted = this.#deleted.intersection(new Set(named));
  }

  overview({
    nowMs,
    connection,
    notices,
    isExamining,
    controlPlane = [],
  }: Circumstances): Overview {
    const compiled = connection === "connecting" ? this.#compiled : this.#compile();
    const all = <T extends KubeObject>(kind: Kind) =>
      connection === "connecting" ? undefined : this.snapshot.all<T>(kind);
    const sight: Sight = { ...compiled, nowMs, msOf: this.#msOf, all, reports: this.#reports };
    const seen = seeNodes(sight);
    const services = sorted(sortedByName(serviceRows(sight, seen), ({ name }) => name));
    const counts = new Map<string, number>();
    for (const { owners } of services)
      for (const node of owners) counts.set(node, (counts.get(node) ?? 0) + 1);
    const nodes = sortedByName([...seen.values()], ({ row }) => row.name);
    const examination = this.#presentExamination();
    const parts = {
      place: this.#place,
      connection,
      notices: [...notices, ...compiled.notices].map((notice) => ({
        ...notice,
        text: printable(notice.text),
      })),
      ...definedOnly({ controlPlane: controlPlaneRow(controlPlane) }),
      services,
      nodes: sorted(nodes.map(({ row }) => ({ ...row, services: counts.get(row.name) ?? 0 }))),
      pools: sorted(sortedByName(poolRows(compiled.config, services), ({ name }) => name)),
      sessions: sorted(nodes.flatMap(({ sessions }) => sessions)),
      history: this.#historyRows(nowMs),
      doctor: doctorView(examination, isExamining),
    };
    return { ...parts, verdict: verdictOf(parts, examination) };
  }

  /** Without what it says of objects that were deleted since, and of Services that were created again. */
  #presentExamination(): Examination | undefined {
    const { examination } = this.#reports;
    const isPresent = (entry: FindingSubject): boolean =>
      !entry.services?.some((service) => this.#reports.isRenewed(service)) &&
      !titlesOf(entry).every((title) => this.#deleted.has(title));
    if (examination === undefined) return undefined;
    const { findings, skipped } = examination;
    return {
      ...examination,
      findings: findings.filter(isPresent),
      skipped: skipped.filter(isPresent),
    };
  }

  /** Like the programs, it keeps the last good configuration. It reads no Secret, so passwords are not checked. */
  #compile(): Compiled {
    if (this.#isCompiled) return this.#compiled;
    const { namespace } = this.#place;
    const objects = configKinds.flatMap((kind) => [...this.snapshot.received(kind).values()]);
    const { view } = viewCluster(objects, { namespace });
    const { speakers, findings } = compileView(view, { namespace });
    const accepted = speakers.kind === "accepted" ? speakers.config : undefined;
    // Without pools, all may be hidden by a missing permission.
    const config =
      accepted?.pools.size === 0 && !this.snapshot.all("IPAddressPool") ? undefined : accepted;
    const program = objects.find(runsSpeakers);
    this.#isCompiled = true;
    this.#compiled = {
      config: config ?? this.#compiled.config,
      loadBalancerClass: program === undefined ? "" : classOf(program),
      notices: findings
        .filter(isError)
        .slice(0, 3)
        .map((finding) => ({
          health: "error",
          subject: finding.subject,
          text: findingText(finding),
        })),
    };
    return this.#compiled;
  }

  #historyRows(nowMs: number): readonly HistoryRow[] {
    if (this.#history !== undefined) return this.#history;
    this.#entries = mergeHistory(this.#entries, nowMs);
    this.#history = this.#entries.toReversed().map((entry) => ({
      atMs: entry.atMs,
      object: printable(entry.object),
      kind: historyKindOf(entry) ?? "",
      reason: printable(entry.reason),
      isWarning: entry.isWarning,
      message: printable(entry.message),
      ...definedOnly({ gapMs: gapMsOf(entry) }),
    }));
    return this.#history;
  }
}

/** Of all objects that a finding is about. */
function titlesOf({ subject, services = [], nodes }: FindingSubject): string[] {
  const subjects =
    services.length > 0 ? services.map(serviceSubject) : (nodes?.map(nodeSubject) ?? [subject]);
  return subjects.map(subjectTitle);
}

/** Only the doctor and `explain` need the other Services, and the history arrives as entries. */
function isShown(object: KubeObject): boolean {
  if (object.kind === "ConfigMap") return object.metadata.name !== historyName;
  return object.kind !== "Service" || (object as Service).spec.type === "LoadBalancer";
}

function isServing(slice: KubeObject | undefined): boolean {
  return (
    slice !== undefined &&
    endpointsOfSlices([slice as EndpointSlice]).some(({ canServe }) => canServe)
  );
}

/** All but the status, which the controller writes for each address that it gives. */
function settingsOf(object: KubeObject | undefined): string {
  const { labels, annotations } = object?.metadata ?? {};
  return JSON.stringify({ ...object, metadata: { labels, annotations }, status: undefined });
}

function sorted<Row extends { readonly health: Health }>(rows: Row[]): Row[] {
  return rows.sort((a, b) => problemRank(a) - problemRank(b));
}
