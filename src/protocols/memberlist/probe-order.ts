/** The order of probes: each member once in a round, in a new random order each time (ML-80, ML-81). */

/** A random number, at least 0 and below 1. */
export type Random = () => number;

export class ProbeOrder {
  readonly #random: Random;
  #names: string[] = [];
  #known = new Set<string>();
  #at = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** A new member gets a random position, so that not all others ping it at the same time. */
  add(name: string): void {
    if (this.#known.has(name)) return;
    this.#known.add(name);
    this.#names.splice(Math.floor(this.#random() * (this.#names.length + 1)), 0, name);
  }

  /**
   * The next name for which `isCandidate` is true, or undefined if there is none in a whole round. `onRoundEnd` may
   * forget members, and returns the names for the next round.
   */
  next(
    isCandidate: (name: string) => boolean,
    onRoundEnd: () => Iterable<string>,
  ): string | undefined {
    for (let looked = 0, max = this.#names.length; looked <= max; looked++) {
      if (this.#at >= this.#names.length) {
        this.#names = shuffled([...onRoundEnd()], this.#random);
        this.#known = new Set(this.#names);
        this.#at = 0;
      }
      const name = this.#names[this.#at++];
      if (name !== undefined && isCandidate(name)) return name;
    }
    return undefined;
  }
}

/** The algorithm of Fisher and Yates. */
export function shuffled<T>(items: readonly T[], random: Random): T[] {
  const result = [...items];
  for (let last = result.length - 1; last > 0; last--) {
    const other = Math.floor(random() * (last + 1));
    [result[last], result[other]] = [result[other]!, result[last]!];
  }
  return result;
}

/** Up to `count` random items. If few of many items are needed, it does not touch the others. */
export function pick<T>(items: readonly T[], count: number, random: Random): T[] {
  if (count >= items.length) return shuffled(items, random);
  const chosen = new Map<number, T>();
  while (chosen.size < count) {
    const index = Math.floor(random() * items.length);
    chosen.set(index, items[index]!);
  }
  return [...chosen.values()];
}
