/** Requests at the same time. A node has up to some hundred pods, and each millisecond loses connections. */
const atOnce = 16;

/** Returns the items for which `request` is true. */
export async function filterInParallel<T>(
  items: readonly T[],
  request: (item: T) => Promise<boolean>,
): Promise<readonly T[]> {
  const waiting = items.values();
  const changed: T[] = [];
  const work = async (): Promise<void> => {
    for (const item of waiting) if (await request(item)) changed.push(item);
  };
  // No write may be under way after a failure: the caller may go on to undo them.
  const workers = Array.from({ length: atOnce }, work);
  await Promise.allSettled(workers);
  await Promise.all(workers);
  return changed;
}
