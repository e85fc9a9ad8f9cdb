/** Keeps notes about many things to one line. */

/** The first texts, and how many more there are. */
export function firstFew(texts: readonly string[], most = 3): string {
  const more = texts.length - most;
  return [...texts.slice(0, most), ...(more > 0 ? [`${more} more`] : [])].join(", ");
}
