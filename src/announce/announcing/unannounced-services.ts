/** The Services that no node may announce, and when each is due for its Warning (L2-240, L2-241). */
import { defaultHolds, type Holds } from "../../base/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { EventNote } from "../../model/kube/index.ts";
import type { AnnounceableService } from "./known-service.ts";
import type { Unannounced } from "./unannounced.ts";

/** Kubernetes keeps an event for an hour. */
const repeatMs = 50 * 60_000;

interface Entry extends Unannounced {
  readonly object: EventNote["object"];
  readonly ips: readonly string[];
  /** Its grace is over. */
  isLasting: boolean;
  dueMs: number;
}

export class UnannouncedServices {
  readonly #entries = new Map<string, Entry>();
  readonly #holds: Holds;

  constructor(holds: Holds = defaultHolds) {
    this.#holds = holds;
  }

  /** Another cause begins a new grace. The same one in other words does not. */
  set({ key, service, ips }: AnnounceableService, why: Unannounced, nowMs: number): void {
    const known = this.#entries.get(key);
    const grace = this.#holds[why.reason === "no_endpoints" ? "noEndpointsMs" : "unannouncedMs"];
    const isSame = known?.reason === why.reason;
    const isNews = known?.message !== why.message;
    const dueMs = isSame ? Math.min(known.dueMs, isNews ? nowMs + grace : Infinity) : nowMs + grace;
    const isLasting = isSame && known.isLasting;
    const about = { object: service.reference, ips: ips.map(formatAddress) };
    this.#entries.set(key, { ...why, ...about, isLasting, dueMs });
  }

  delete(key: string): void {
    this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
  }

  /** Infinity if nothing is to be written. */
  nextDueMs(): number {
    let first = Infinity;
    for (const { dueMs } of this.#entries.values()) first = Math.min(first, dueMs);
    return first;
  }

  /** The events that are due, as far as `mayWrite` allows them. The others stay due. */
  takeDue(nowMs: number, mayWrite: () => boolean): EventNote[] {
    const notes: EventNote[] = [];
    for (const entry of this.#entries.values()) {
      if (entry.dueMs > nowMs) continue;
      entry.isLasting = true;
      if (!mayWrite()) continue;
      // A Service that is scaled to zero is at rest, and costs no further write.
      entry.dueMs = entry.reason === "no_endpoints" ? Infinity : nowMs + repeatMs;
      const message = `no node announces ${entry.ips.join(" and ")}: ${entry.message}`;
      notes.push({ object: entry.object, type: "Warning", reason: "NotAnnounced", message });
    }
    return notes;
  }

  /** The addresses whose grace is over. */
  *lasting(): Iterable<{ service: string; ip: string; reason: string }> {
    for (const [service, { isLasting, ips, reason }] of this.#entries) {
      if (isLasting) yield* ips.map((ip) => ({ service, ip, reason }));
    }
  }
}
