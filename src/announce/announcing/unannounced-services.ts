/** The Services and addresses that no node may announce, and when each is due for its Warning (L2-240, L2-241, L2-243). */
import { defaultHolds, type Holds, isSameValue } from "../../base/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { EventNote } from "../../model/kube/index.ts";
import { type AddressFault, addressFaultText } from "./address-faults.ts";
import type { AnnounceableService } from "./known-service.ts";
import type { Unannounced } from "./unannounced.ts";

/** Kubernetes keeps an event for an hour. */
const repeatMs = 50 * 60_000;

/** The cause for all addresses of a Service, or for one. */
type Fault = Unannounced | AddressFault;

interface Entry extends Omit<AddressFault, "ip"> {
  readonly object: EventNote["object"];
  readonly ips: readonly string[];
  /** Its grace is over. */
  isLasting: boolean;
  dueMs: number;
}

export class UnannouncedServices {
  readonly #entries = new Map<string, readonly Entry[]>();
  readonly #holds: Holds;

  constructor(holds: Holds = defaultHolds) {
    this.#holds = holds;
  }

  set(service: AnnounceableService, faults: readonly Fault[], nowMs: number): void {
    const entries = faults.map((fault) => this.#entryOf(service, fault, nowMs));
    this.#entries.set(service.key, entries);
  }

  /** Another cause begins a new grace. The same one in other words does not. */
  #entryOf({ key, service, ips: all }: AnnounceableService, fault: Fault, nowMs: number): Entry {
    const { reason, message } = fault;
    const ips = "ip" in fault ? [fault.ip] : all.map(formatAddress);
    const isAnnounced = "ip" in fault && fault.isAnnounced;
    const known = this.#entries.get(key)?.find((entry) => isSameValue(entry.ips, ips));
    const grace = this.#holds[reason === "no_endpoints" ? "noEndpointsMs" : "unannouncedMs"];
    const isSame = known?.reason === reason;
    const isNews = known?.message !== message;
    const dueMs = isSame ? Math.min(known.dueMs, isNews ? nowMs + grace : Infinity) : nowMs + grace;
    const isLasting = isSame && known.isLasting;
    return { object: service.reference, ips, isAnnounced, reason, message, isLasting, dueMs };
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
    for (const { dueMs } of this.#all()) first = Math.min(first, dueMs);
    return first;
  }

  /** The events that are due, as far as `mayWrite` allows them. The others stay due. */
  takeDue(nowMs: number, mayWrite: () => boolean): EventNote[] {
    const notes: EventNote[] = [];
    for (const entry of this.#all()) {
      if (entry.dueMs > nowMs) continue;
      entry.isLasting = true;
      if (!mayWrite()) continue;
      // A Service that is scaled to zero is at rest, and costs no further write.
      const isAtRest = entry.reason === "no_endpoints" && !entry.isAnnounced;
      entry.dueMs = isAtRest ? Infinity : nowMs + repeatMs;
      const message = addressFaultText({ ...entry, ip: entry.ips.join(" and ") });
      const reason = entry.isAnnounced ? "NoEndpointOfFamily" : "NotAnnounced";
      notes.push({ object: entry.object, type: "Warning", reason, message });
    }
    return notes;
  }

  /** The addresses whose grace is over. */
  *lasting(): Iterable<{ service: string; ip: string; reason: string }> {
    for (const [service, entries] of this.#entries) {
      for (const { isLasting, isAnnounced, ips, reason } of entries)
        if (isLasting && !isAnnounced) yield* ips.map((ip) => ({ service, ip, reason }));
    }
  }

  *#all(): Iterable<Entry> {
    for (const entries of this.#entries.values()) yield* entries;
  }
}
