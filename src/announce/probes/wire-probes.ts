/**
 * Address probes: checks whether addresses are free, many at once. This is a state machine; its clock and sockets are
 * outside.
 *
 * RFC 5227 section 2.1.1 sends three probes, one to two seconds apart, and then waits two seconds: seven seconds are
 * too long for a Service. On the wired LAN of a cluster a machine answers in a millisecond. Three probes 200 ms apart
 * tolerate a lost frame and a busy CPU, and 200 ms more remain for the last answer.
 */
import { formatAddress, type IpAddress, type MacAddress } from "../../protocols/ip/index.ts";

const probeCount = 3;
const pauseMs = 200;
/** Only a hostile client would ask for more at once. */
const maxAtOnce = 512;

export type WireProbeResult =
  | { readonly kind: "free" }
  /** `probes`: the machine probes the address for itself at the same time. */
  | {
      readonly kind: "used";
      readonly mac: MacAddress;
      readonly on: string;
      readonly how: "has" | "probes";
    }
  /** No probe was sent on one of the interfaces. */
  | { readonly kind: "unsent" }
  /** No machine answered, but not all frames were inspected. */
  | { readonly kind: "not-inspected" };

export type ProbeStep =
  | { readonly kind: "send"; readonly ip: IpAddress; readonly on: ReadonlySet<string> }
  | { readonly kind: "result"; readonly ip: IpAddress; readonly result: WireProbeResult };

export interface ProbeSighting {
  readonly ip: IpAddress;
  readonly mac: MacAddress;
  readonly on: string;
  readonly kind: "answers" | "claims" | "uses" | "probes";
}

interface Probe {
  readonly ip: IpAddress;
  readonly on: ReadonlySet<string>;
  readonly sinceMs: number;
  /** Interfaces on which a probe was sent. */
  readonly sent: Set<string>;
  rounds: number;
  nextMs: number;
}

export class WireProbes {
  readonly #open = new Map<string, Probe>();
  /** Interface -> when a received frame was last skipped. */
  readonly #skippedMs = new Map<string, number>();

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /**
   * Begins to probe the address on these interfaces, or joins a running probe. False: too many addresses are being
   * probed.
   */
  begin(ip: IpAddress, on: ReadonlySet<string>, nowMs: number): boolean {
    const text = formatAddress(ip);
    if (this.#open.has(text)) return true;
    if (this.#open.size >= maxAtOnce) return false;
    this.#open.set(text, { ip, on, sinceMs: nowMs, sent: new Set(), rounds: 0, nextMs: nowMs });
    return true;
  }

  /** Records the interfaces on which a probe was sent. */
  sent(ip: IpAddress, names: Iterable<string>): void {
    const probe = this.#open.get(formatAddress(ip));
    for (const name of names) probe?.sent.add(name);
  }

  /** Records that a received frame was not inspected: it may have been an answer. */
  skipFrame(on: string, nowMs: number): void {
    this.#skippedMs.set(on, nowMs);
  }

  /** Takes a frame of another machine. The caller leaves out frames of this machine. */
  takeSighting({ ip, mac, on, kind }: ProbeSighting): ProbeStep[] {
    const text = formatAddress(ip);
    if (this.#open.get(text)?.on.has(on) !== true) return [];
    this.#open.delete(text);
    const how = kind === "probes" ? "probes" : "has";
    return [{ kind: "result", ip, result: { kind: "used", mac, on, how } }];
  }

  /** Returns the probes to send and the results. */
  step(nowMs: number): ProbeStep[] {
    const steps: ProbeStep[] = [];
    for (const [text, probe] of this.#open) {
      const { ip, on, rounds, nextMs } = probe;
      if (nextMs > nowMs) continue;
      if (rounds === probeCount) {
        this.#open.delete(text);
        steps.push({ kind: "result", ip, result: this.#silence(probe) });
        continue;
      }
      steps.push({ kind: "send", ip, on });
      probe.rounds++;
      // Counted from now, so that a late timer does not shorten the time for answers.
      probe.nextMs = nowMs + pauseMs;
    }
    return steps;
  }

  /** The result if no machine answered. */
  #silence({ on, sent, sinceMs }: Probe): WireProbeResult {
    const names = [...on];
    if (!names.every((name) => sent.has(name))) return { kind: "unsent" };
    const isHeard = names.every((name) => (this.#skippedMs.get(name) ?? -Infinity) < sinceMs);
    return { kind: isHeard ? "free" : "not-inspected" };
  }

  /** When to call `step` again; Infinity: no probe is running. */
  nextMs(): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const probe of this.#open.values()) nextMs = Math.min(nextMs, probe.nextMs);
    return nextMs;
  }
}
