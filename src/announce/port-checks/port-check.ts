/** Decides when each port is checked, and when a failure is certain enough to be reported. Clock and sockets are outside. */
import { defaultHolds, FifoMap, type Holds } from "../../base/index.ts";
import {
  type PortReason,
  type PortResult,
  resultsWithoutPath,
  statusOfPort,
} from "./port-result.ts";
import type { AnnouncedPort, ClientPath } from "./service-ports.ts";

export const maxOpenChecks = 64;
/** Ten checks in one wake-up cost little more than one. Those after a failure begin singly, as the owner traces them. */
const together = 10;

/** One port with its state. A changed port gets a new object, so the result of a check that is under way is ignored. */
export interface CheckedPort {
  readonly port: AnnouncedPort;
  /** What is reported. Undefined before the first certain result. */
  result: PortResult | undefined;
  /** A problem was reported, and no pod has answered since. */
  hasAlarm: boolean;
  /** The failures since the last answer: the time of the first, and the reason of the last. */
  failures: { readonly sinceMs: number; readonly reason: PortReason } | undefined;
}

export interface DueCheck {
  readonly checked: CheckedPort;
  readonly path: ClientPath;
  /** The owner is to trace the connection, because the last one got no answer. */
  readonly isTraced: boolean;
}

/** `recovered`: a pod answers after a problem was reported. */
export type PortNews = "none" | "changed" | "recovered";

const withoutTrace: ReadonlySet<PortReason | undefined> = new Set([
  undefined,
  "Refused",
  "RejectedOnNode",
  "NoEndpoint",
  "SourceRanges",
  "NetworkPolicy",
] as const);

export class PortCheck {
  readonly #services = new Map<string, readonly CheckedPort[]>();
  readonly #queues: Readonly<Record<"doubted" | "changed" | "failing" | "resting", PacedQueue>>;
  readonly #certainMs: number;
  #open = 0;

  constructor(holds: Holds = defaultHolds) {
    this.#certainMs = holds.portFailureMs;
    this.#queues = {
      // The last check failed, and that is not reported yet.
      doubted: new PacedQueue({ waitMs: holds.portDoubtedMs, gapMs: 100 }),
      // The port is new, or it changed. kube-proxy needs a moment for its rules.
      changed: new PacedQueue({ waitMs: 1000, gapMs: 100, together }),
      failing: new PacedQueue({ waitMs: holds.portFailingMs, gapMs: 500 }),
      resting: new PacedQueue({ waitMs: holds.portRestingMs, gapMs: 1000, together }),
    };
  }

  portsOf(service: string): readonly CheckedPort[] {
    return this.#services.get(service) ?? [];
  }

  services(): IterableIterator<string> {
    return this.#services.keys();
  }

  /** The ports that have no result yet, or whose answer later failures have put in doubt. */
  undecided(): readonly CheckedPort[] {
    return [...this.#services.values()]
      .flat()
      .filter(
        ({ result, failures }) =>
          result === undefined || (failures !== undefined && statusOfPort(result) === "True"),
      );
  }

  /** Takes the ports of a Service that this node checks; none: it does not check it. Returns whether any changed. */
  setPorts(service: string, ports: readonly AnnouncedPort[], nowMs: number): boolean {
    const before = this.portsOf(service);
    const ofSame = before.filter(({ port }) => port.uid === ports[0]?.uid);
    const byTitle = new Map(ofSame.map((port) => [port.port.title, port]));
    const after = ports.map((port) => this.#follow(port, byTitle.get(port.title), nowMs));
    const kept = new Set(after);
    const gone = before.filter((port) => !kept.has(port));
    for (const queue of Object.values(this.#queues)) for (const port of gone) queue.delete(port);
    if (after.length === 0) this.#services.delete(service);
    else this.#services.set(service, after);
    return gone.length > 0 || after.length !== before.length;
  }

  #follow(port: AnnouncedPort, known: CheckedPort | undefined, nowMs: number): CheckedPort {
    if (known !== undefined && settingsOf(known.port) === settingsOf(port)) return known;
    const { path } = port;
    const result = typeof path === "string" ? resultsWithoutPath[path] : undefined;
    const checked = { port, result, hasAlarm: known?.hasAlarm ?? false, failures: undefined };
    if (typeof path !== "string") this.#queues.changed.add(checked, nowMs);
    return checked;
  }

  /** When `takeDue` has something; infinite: not before the next call of `setPorts` or `finish`. */
  get nextMs(): number {
    if (this.#open >= maxOpenChecks) return Number.POSITIVE_INFINITY;
    return Math.min(...Object.values(this.#queues).map(({ nextMs }) => nextMs));
  }

  /** Whether only ports that work wait for a check, for which a moment does not matter. */
  get isResting(): boolean {
    const { doubted, changed, failing } = this.#queues;
    return doubted.size + changed.size + failing.size === 0;
  }

  /** The checks to begin now. Each must end with `finish`. */
  takeDue(nowMs: number): DueCheck[] {
    // The queue that has waited longest comes first, so that many silent ports do not keep the others from their checks.
    const due = Object.values(this.#queues).filter(({ nextMs }) => nextMs <= nowMs);
    return due
      .sort((a, b) => a.nextMs - b.nextMs)
      .flatMap((queue) =>
        queue.take(nowMs, maxOpenChecks - this.#open).flatMap((checked) => this.#begin(checked)),
      );
  }

  #begin(checked: CheckedPort): DueCheck | [] {
    const { path } = checked.port;
    if (typeof path !== "object") return [];
    this.#open++;
    return { checked, path, isTraced: !withoutTrace.has(checked.failures?.reason) };
  }

  /** Takes what a check found. Undefined: this node could not make it, which says nothing about the port. */
  finish(checked: CheckedPort, found: PortResult | undefined, nowMs: number): PortNews {
    this.#open--;
    if (!this.portsOf(checked.port.service).includes(checked)) return "none";
    if (found === undefined || !this.#confirm(checked, found, nowMs)) {
      this.#queues[found === undefined ? "failing" : "doubted"].add(checked, nowMs);
      return "none";
    }
    const status = statusOfPort(found);
    this.#queues[status === "False" ? "failing" : "resting"].add(checked, nowMs);
    // The text may name another pod each time. That is no reason to write to the API server.
    if (checked.result?.reason === found.reason) return "none";
    const isRecovered = checked.hasAlarm && status === "True";
    checked.result = found;
    if (status !== "Unknown") checked.hasAlarm = status === "False";
    return isRecovered ? "recovered" : "changed";
  }

  /** Records a result, and returns whether it is certain. An answer is; a failure must last, with one reason twice in a row. */
  #confirm(checked: CheckedPort, found: PortResult, nowMs: number): boolean {
    const { sinceMs = nowMs, reason } = checked.failures ?? {};
    const isAnswer = statusOfPort(found) === "True";
    checked.failures = isAnswer ? undefined : { sinceMs, reason: found.reason };
    return isAnswer || (reason === found.reason && nowMs - sinceMs >= this.#certainMs);
  }
}

function settingsOf({ owner, name, targetPort, path, isOutsideRanges }: AnnouncedPort): string {
  const via =
    typeof path === "string" ? [path] : [path.interfaceIndex, path.source.value, path.ownerMac];
  return [owner, name, targetPort, isOutsideRanges, ...via].join();
}

interface QueuePace {
  /** A port waits at least this long. */
  readonly waitMs: number;
  /** The pause after each check, so the rate does not grow with the number of ports. */
  readonly gapMs: number;
  /** So many may begin at once, and their pauses add up. Default: 1. */
  readonly together?: number;
}

class PacedQueue {
  readonly #pace: QueuePace;
  /** All wait equally long, so the order of insertion is that of the times. */
  readonly #dueMs = new FifoMap<CheckedPort, number>();
  #freeMs = Number.NEGATIVE_INFINITY;

  constructor(pace: QueuePace) {
    this.#pace = pace;
  }

  get size(): number {
    return this.#dueMs.size;
  }

  get nextMs(): number {
    return Math.max(this.#dueMs.first?.[1] ?? Number.POSITIVE_INFINITY, this.#freeMs);
  }

  add(checked: CheckedPort, nowMs: number): void {
    this.#dueMs.push(checked, nowMs + this.#pace.waitMs);
  }

  delete(checked: CheckedPort): void {
    this.#dueMs.delete(checked);
  }

  take(nowMs: number, room: number): CheckedPort[] {
    const { gapMs, together: most = 1 } = this.#pace;
    const taken: CheckedPort[] = [];
    while (taken.length < Math.min(most, room) && this.nextMs <= nowMs) {
      const [checked] = this.#dueMs.first!;
      this.#dueMs.delete(checked);
      taken.push(checked);
    }
    if (taken.length > 0) this.#freeMs = nowMs + taken.length * gapMs;
    return taken;
  }
}
