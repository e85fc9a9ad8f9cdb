/** Decides when the path to each neighbour is probed, and which paths count as proved or as failed (FWD-6). */

/** A proved path is probed again after this time. */
const againMs = 60_000;
/** An unanswered probe is repeated after half of the time without an answer, within these limits. */
const minRetryMs = 50;
const maxRetryMs = 10_000;

interface Path {
  state: "unknown" | "proved" | "failed";
  /** When the first probe without an answer was sent. */
  silentSinceMs: number | undefined;
  dueMs: number;
}

export class PathProofs {
  readonly #failureMs: number;
  readonly #paths = new Map<string, Path>();
  /** Since when no probe could be sent, and the last error. */
  #unsent:
    | { readonly sinceMs: number; readonly error: string; readonly isLasting: boolean }
    | undefined;

  /** A path fails when its probes have had no answer for `failureMs`. */
  constructor(failureMs: number) {
    this.#failureMs = failureMs;
  }

  /** `isProved` is asked for the new ones. All that have not failed get a new start: the ring or a link has changed. */
  setNeighbors(nodes: Iterable<string>, isProved: (node: string) => boolean): void {
    const wanted = new Set(nodes);
    for (const node of this.#paths.keys()) if (!wanted.has(node)) this.#paths.delete(node);
    for (const node of wanted) {
      const known = this.#paths.get(node);
      if (known?.state === "proved" && known.silentSinceMs === undefined) continue;
      const state = known?.state ?? (isProved(node) ? "proved" : "unknown");
      this.#paths.set(node, { state, silentSinceMs: undefined, dueMs: 0 });
    }
  }

  /** The nodes to probe now. The caller then says whether the probes were sent. */
  takeDue(nowMs: number): string[] {
    const due = [...this.#paths].filter(([, { dueMs }]) => dueMs <= nowMs);
    for (const [, path] of due) {
      const silentMs = nowMs - (path.silentSinceMs ??= nowMs);
      if (silentMs >= this.#failureMs) path.state = "failed";
      const untilFailureMs = path.state === "failed" ? Infinity : this.#failureMs - silentMs;
      path.dueMs = nowMs + Math.min(retryMs(silentMs), untilFailureMs);
    }
    return due.map(([node]) => node);
  }

  sent(): void {
    this.#unsent = undefined;
  }

  /** This node could not send. That says nothing about the paths. */
  notSent(error: string, nowMs: number): void {
    const sinceMs = this.#unsent?.sinceMs ?? nowMs;
    this.#unsent = { sinceMs, error, isLasting: nowMs - sinceMs >= this.#failureMs };
    this.#forgetSilence(nowMs + retryMs(nowMs - sinceMs));
  }

  /** There is no address to probe. Proofs stay, so that the next Service need not wait for them. */
  pause(): void {
    this.#unsent = undefined;
    this.#forgetSilence(Infinity);
  }

  /** Returns whether a path was paused. */
  resume(): boolean {
    const paused = [...this.#paths.values()].filter(({ dueMs }) => dueMs === Infinity);
    for (const path of paused) path.dueMs = 0;
    return paused.length > 0;
  }

  /** Why no probe has left this node for as long as a path takes to fail. */
  get sendError(): string | undefined {
    return this.#unsent?.isLasting ? this.#unsent.error : undefined;
  }

  answered(node: string, nowMs: number): void {
    // All are due at the same time, so that the process wakes once.
    const dueMs = (Math.floor(nowMs / againMs) + 1) * againMs;
    if (this.#paths.has(node))
      this.#paths.set(node, { state: "proved", silentSinceMs: undefined, dueMs });
  }

  get nextMs(): number {
    return this.#paths.values().reduce((first, { dueMs }) => Math.min(first, dueMs), Infinity);
  }

  get isWaiting(): boolean {
    return this.#paths.values().some(({ silentSinceMs }) => silentSinceMs !== undefined);
  }

  /** Sorted. */
  nodesThatAre(state: Path["state"]): string[] {
    return [...this.#paths].flatMap(([node, path]) => (path.state === state ? node : [])).sort();
  }

  /** A failure that no probe can confirm or end is no longer known. */
  #forgetSilence(dueMs: number): void {
    for (const [node, { state }] of this.#paths) {
      const known = state === "failed" ? "unknown" : state;
      this.#paths.set(node, { state: known, silentSinceMs: undefined, dueMs });
    }
  }
}

function retryMs(waitedMs: number): number {
  return Math.min(Math.max(waitedMs / 2, minRetryMs), maxRetryMs);
}
