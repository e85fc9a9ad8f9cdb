/** Decides how long a pod goes on accepting its former keys after the key file has changed (CP-21). */
import type { PodMember } from "./pod-report.ts";

/** A node that reboots meanwhile may still have the former file. */
const agreedMs = 600_000;
/** An administrator changes the file on one node after the other. */
const changingMs = 60_000;
const maxFormerKeys = 3;

/** Keys are named by their digests. */
export class KeyChange {
  /** The current one first. */
  digests: readonly string[];
  /** The members that have had another key for long. */
  laggards: readonly string[] = [];
  #read: string;
  #differedMs = -Infinity;
  #agreedMs: number | undefined;

  constructor(digest: string) {
    this.digests = [digest];
    this.#read = digest;
  }

  /** `digest`: of the key file as it is now. Returns whether `digests` has changed. */
  review(digest: string, others: readonly PodMember[], nowMs: number): boolean {
    const before = this.digests;
    // A file that is being written may be read in part.
    if (digest === this.#read && digest !== before[0]) this.#change(digest, others, nowMs);
    this.#read = digest;
    const [current] = this.digests as [string];
    const differing = others.filter(({ key }) => key !== current);
    // The pod of an earlier release does not tell its key, and never changes it.
    const known = differing.filter(({ key }) => key !== undefined || this.digests.length > 1);
    if (differing.length > 0) this.#differedMs = nowMs;
    if (known.length === 0 || this.#agreedMs === undefined) this.#agreedMs = nowMs;
    this.laggards = nowMs - this.#agreedMs > changingMs ? known.map(({ name }) => name) : [];
    if (this.digests.length > 1 && nowMs - this.#differedMs > agreedMs) this.digests = [current];
    return this.digests !== before;
  }

  #change(digest: string, others: readonly PodMember[], nowMs: number): void {
    const isUsed = (former: string): number => Number(others.some(({ key }) => key === former));
    const former = this.digests.filter((known) => known !== digest);
    former.sort((a, b) => isUsed(b) - isUsed(a));
    this.digests = [digest, ...former.slice(0, maxFormerKeys)];
    this.#differedMs = this.#agreedMs = nowMs;
  }
}
