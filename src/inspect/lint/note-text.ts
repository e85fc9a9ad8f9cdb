/** Keeps notes about many things to one line. */

/** The first texts, and how many more there are. */
export function firstFew(texts: readonly string[], max = 3): string {
  const more = texts.length - max;
  return [...texts.slice(0, max), ...(more > 0 ? [`${more} more`] : [])].join(", ");
}
