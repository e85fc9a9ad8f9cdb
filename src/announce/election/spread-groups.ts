/** Groups the addresses to spread by their candidates. Only the number that each node has of each group matters. */

export interface SpreadAddress {
  /** Canonical text. Each address occurs once. */
  readonly address: string;
  /**
   * The nodes that may announce it now, at least one. Addresses with the same candidates usually share one list object.
   */
  readonly candidates: readonly string[];
  /** The current node: the candidate that has claimed the address, or else the first in MetalLB's order. */
  readonly at: string;
  /** Addresses with a claim move last. */
  readonly isClaimed: boolean;
  /** The address must not move (`metallb-ts/preempt: "false"`). */
  readonly isFixed: boolean;
}

/** Addresses with the same candidates. Which of them move is decided at the end. */
export interface Group {
  /** Sorted by name. */
  readonly candidates: readonly string[];
  readonly at: Map<string, SpreadAddress[]>;
  /** By node: how many addresses it is to have, and how many of them may still move. */
  readonly count: Map<string, number>;
  readonly movable: Map<string, number>;
}

export function groupsOf(addresses: Iterable<SpreadAddress>): Group[] {
  const byList = new Map<readonly string[], Group>();
  const byNames = new Map<string, Group>();
  for (const address of addresses) {
    const group = byList.get(address.candidates) ?? groupOf(address.candidates, byNames);
    byList.set(address.candidates, group);
    const { at, count, movable } = group;
    const there = at.get(address.at) ?? [];
    there.push(address);
    at.set(address.at, there);
    count.set(address.at, there.length);
    if (!address.isFixed) movable.set(address.at, (movable.get(address.at) ?? 0) + 1);
  }
  // Sorted, so that the order of the addresses has no effect.
  return [...byNames].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group);
}

function groupOf(list: readonly string[], byNames: Map<string, Group>): Group {
  const candidates = [...list].sort();
  const names = candidates.join("\n");
  const group = byNames.get(names) ?? {
    candidates,
    at: new Map(),
    count: new Map(),
    movable: new Map(),
  };
  byNames.set(names, group);
  return group;
}

/** Moves one address from one node to another. */
export function moveOne({ count, movable }: Group, from: string, to: string): void {
  add(count, from, -1);
  add(movable, from, -1);
  add(count, to, 1);
  add(movable, to, 1);
}

function add(counts: Map<string, number>, name: string, more: number): void {
  counts.set(name, (counts.get(name) ?? 0) + more);
}
