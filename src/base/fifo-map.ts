/**
 * A map that is used as a queue. The first entry of a plain Map takes longer to find with each one that was deleted before
 * it, so a long queue would cost more in each wake-up than a short one.
 */
export class FifoMap<Key, Value> {
  readonly #entries = new Map<Key, Value>();
  /** It has passed only `#first` and entries that are deleted, and never reaches its end. */
  readonly #rest = this.#entries.entries();
  #first: readonly [Key, Value] | undefined;

  get size(): number {
    return this.#entries.size;
  }

  get first(): readonly [Key, Value] | undefined {
    if (this.#entries.size > 0) this.#first ??= this.#rest.next().value;
    return this.#first;
  }

  has(key: Key): boolean {
    return this.#entries.has(key);
  }

  /** A key that is in the queue goes to its end. */
  push(key: Key, value: Value): void {
    this.delete(key);
    this.#entries.set(key, value);
  }

  delete(key: Key): void {
    if (this.#first?.[0] === key) this.#first = undefined;
    this.#entries.delete(key);
  }
}
