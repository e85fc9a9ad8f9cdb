/** Counts and lists in messages, and the order of strings. */

/** Orders by code unit, as Go does for ASCII, whatever the locale. Can be passed to `sort`. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** Orders by name as people do, with `node2` before `node10`. For long lists it is much faster than a collator. */
export function sortedByName<Item>(items: readonly Item[], nameOf: (item: Item) => string): Item[] {
  const keyOf = (item: Item): string =>
    nameOf(item).replace(/\d+/g, (digits) => digits.padStart(20, "0"));
  return items
    .map((item) => ({ item, key: keyOf(item) }))
    .sort((a, b) => compareText(a.key, b.key))
    .map(({ item }) => item);
}

/** "1 node", "2 nodes". */
export function counted(count: number, singular: string, many = `${singular}s`): string {
  return `${count} ${count === 1 ? singular : many}`;
}

/** The first `max` items, and "and 3 more" as a last item if there are more. */
export function listWithMore(items: readonly string[], max: number, and = "and "): string[] {
  const more = items.length - max;
  return more > 0 ? [...items.slice(0, max), `${and}${more} more`] : [...items];
}

/** "a, b, 3 more" */
export function firstFew(items: readonly string[], max = 3): string {
  return listWithMore(items, max, "").join(", ");
}

/** "a, b and 3 more" */
export function andMore(items: readonly string[], max: number): string {
  const shown = listWithMore(items, max);
  return [shown.slice(0, max).join(", "), ...shown.slice(max)].join(" ");
}

/** Without a last part after a semicolon, such as a fix that is shown apart. */
export function withoutEnd(text: string, end: string | undefined): string {
  const part = `; ${end}`;
  return end !== undefined && text.endsWith(part) ? text.slice(0, -part.length) : text;
}

/** Such as `1.5 MiB`. A size that would look like the `limit` beside it is given in bytes. */
export function sizeText(bytes: number, limit?: number): string {
  if (bytes < 1024 || (limit !== undefined && sizeText(bytes) === sizeText(limit)))
    return `${bytes} bytes`;
  const power = Math.min(3, Math.floor(Math.log2(bytes) / 10));
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${"KMG"[power - 1]}iB`;
}
