/**
 * Which members watch a member. All members with the same table choose the same few watchers. The choice changes only
 * when a watcher joins or leaves (rendezvous hashing), so the load of a node does not grow with the ring.
 */

/**
 * One more than needed. If both die together with the watched member, the next members in the order take over
 * (`isWatcher`), so a third watcher would only cost heartbeats.
 */
export const watcherCount = 2;

/** The first `watcherCount` of `others`, in the order that belongs to `name`. */
export function watchersOf(name: string, others: Iterable<string>): string[] {
  const nearest: Ranked[] = [];
  for (const other of others) {
    if (other === name) continue;
    const ranked = rankedFor(name, other);
    const at = nearest.findIndex((other) => isNearer(ranked, other));
    if (at >= 0) nearest.splice(at, 0, ranked);
    else if (nearest.length < watcherCount) nearest.push(ranked);
    nearest.length = Math.min(nearest.length, watcherCount);
  }
  return nearest.map(({ other }) => other);
}

/**
 * Whether `own` is among the watchers of `name`. It stops as soon as that is decided, and does not sort all members.
 */
export function isWatcher(own: string, name: string, others: Iterable<string>): boolean {
  if (own === name) return false;
  const self = rankedFor(name, own);
  let nearer = 0;
  for (const other of others) {
    if (other === own || other === name) continue;
    if (isNearer(rankedFor(name, other), self)) nearer++;
    if (nearer === watcherCount) return false;
  }
  return true;
}

/** Whether `one` comes before `another` in the order of the watchers of `name`. */
export function watchesBefore(first: string, another: string, name: string): boolean {
  return isNearer(rankedFor(name, first), rankedFor(name, another));
}

/** So many members are enough for a task that any of them could do. That none is chosen has a chance of 1 in 9 million. */
const few = 16;

/**
 * Whether `own` is one of about sixteen members that deal with `about`, in a ring of this size. In a ring of up to
 * sixteen all do. If all of a large ring sent their tables to one speaker, it would read the square of their number.
 */
export function isAmongFew(own: string, about: string, members: number): boolean {
  return members <= few || hashOf(own, "\n", about) % members < few;
}

interface Ranked {
  readonly other: string;
  readonly distance: number;
}

function rankedFor(watched: string, other: string): Ranked {
  return { other, distance: hashOf(other, "\n", watched) };
}

function isNearer(a: Ranked, b: Ranked): boolean {
  return a.distance < b.distance || (a.distance === b.distance && a.other < b.other);
}

/** FNV-1a over all texts, then mixed. The hash protects no secret; it has to be even, and the same on all nodes. */
export function hashOf(...texts: readonly string[]): number {
  let hash = 0x811c9dc5;
  for (const text of texts) {
    for (let index = 0; index < text.length; index++) {
      hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
    }
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
