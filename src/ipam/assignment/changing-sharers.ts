/**
 * Services that share an address and change together. One `kubectl apply` changes them one after the other, so for a moment
 * the first one does not fit the others. It keeps the address for two seconds, in which the others can follow.
 */
import type { Allocator } from "../allocator/index.ts";

const graceMs = 2000;

export class ChangingSharers {
  readonly #allocator: Allocator;
  /** The Services that have changed, and until when the others may follow. */
  readonly #untilMs = new Map<string, number>();

  constructor(allocator: Allocator) {
    this.#allocator = allocator;
  }

  mayWait(key: string, nowMs: number): boolean {
    return nowMs < (this.#untilMs.get(key) ?? Infinity);
  }

  /** Lets the Service wait, and returns when to evaluate it again. */
  wait(key: string, nowMs: number): number {
    const untilMs = this.#untilMs.get(key) ?? nowMs + graceMs;
    this.#untilMs.set(key, untilMs);
    return untilMs;
  }

  settled(key: string): void {
    this.#untilMs.delete(key);
  }

  /**
   * Once all Services that share the address have changed, frees it and returns them, so that they can take it again under
   * their new terms. Before that the list is empty.
   */
  takeGroup(key: string): readonly string[] {
    const group = [key, ...this.#allocator.sharersWith(key)];
    if (!group.every((member) => this.#untilMs.has(member))) return [];
    for (const member of group) {
      this.#allocator.unassign(member);
      this.#untilMs.delete(member);
    }
    return group;
  }
}
