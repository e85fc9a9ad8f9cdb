/** Finds the lowest free position of a pool without a search through the taken ones. */
import { LowestFirst } from "./lowest-first.ts";

/**
 * The free numbers below `size`. Neither time nor memory depends on `size`. A frontier separates the numbers that were never
 * reached from those that were. Of the latter, only numbers that were given back are stored, ordered by value. Each
 * operation takes amortised O(log n), where n is how many were given back.
 */
export class FreeAddresses {
  readonly #size: bigint;
  readonly #isOpen: (position: bigint) => boolean;
  /** Invariant: each open number below the frontier is in `#returned`. */
  #frontier = 0n;
  /** Created when the first number is given back. */
  #returned: LowestFirst<bigint> | undefined;

  /** `isOpen` says whether a number can be given now. It is false for taken numbers and for those that are never given. */
  constructor(size: bigint, isOpen: (position: bigint) => boolean) {
    this.#size = size;
    this.#isOpen = isOpen;
  }

  /** The lowest open number, or undefined if there is none. */
  lowest(): bigint | undefined {
    const returned = this.#returned?.lowest();
    if (returned !== undefined) return returned;
    // The frontier never goes back, so this loop passes each number once at most.
    while (this.#frontier < this.#size && !this.#isOpen(this.#frontier)) this.#frontier += 1n;
    return this.#frontier < this.#size ? this.#frontier : undefined;
  }

  /** Must be called when the number becomes free again. */
  giveBack(position: bigint): void {
    if (position >= this.#frontier) return;
    this.#returned ??= new LowestFirst(this.#isOpen);
    this.#returned.add(position);
  }
}
