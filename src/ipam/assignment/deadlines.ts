/** Keys with a deadline each. The keys that are due are found without a search through all of them. */

import { LowestFirst } from "../allocator/index.ts";

interface Entry {
  readonly key: string;
  readonly dueMs: number;
}

/** Each operation takes amortised O(log n). All times are milliseconds of one clock. */
export class Deadlines {
  readonly #dueMs = new Map<string, number>();
  /** An entry that was replaced or deleted stays here until its old deadline. */
  readonly #entries = new LowestFirst<Entry>(
    ({ key, dueMs }) => this.#dueMs.get(key) === dueMs,
    (entry, other) => entry.dueMs < other.dueMs,
  );

  /** Replaces an earlier deadline of the key. */
  set(key: string, dueMs: number): void {
    this.#dueMs.set(key, dueMs);
    this.#entries.add({ key, dueMs });
  }

  delete(key: string): void {
    this.#dueMs.delete(key);
  }

  isAhead(key: string, nowMs: number): boolean {
    return (this.#dueMs.get(key) ?? Number.NEGATIVE_INFINITY) > nowMs;
  }

  /** The earliest deadline; infinity if there is none. */
  nextMs(): number {
    return this.#entries.lowest()?.dueMs ?? Number.POSITIVE_INFINITY;
  }

  /** Removes the keys that are due and returns them, the earliest first. */
  takeDue(nowMs: number): string[] {
    const due: string[] = [];
    for (
      let first = this.#entries.lowest();
      first !== undefined && first.dueMs <= nowMs;
      first = this.#entries.lowest()
    ) {
      due.push(first.key);
      this.#dueMs.delete(first.key);
    }
    return due;
  }
}
