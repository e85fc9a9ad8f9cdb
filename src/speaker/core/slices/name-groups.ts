/** Divides the names of Services among watches, each with a selector that servers and proxies accept (K8S-27). */
import type { EndpointSlice } from "../../../model/kube/index.ts";

const nameLabel = "kubernetes.io/service-name";

/** With the rest of a request this stays below the 8 KiB that nginx and Apache allow by default. */
const maxSelectorBytes = 5000;
/** The API server compares each changed slice with each name, for each speaker. Beyond this it is cheaper to send it. */
const limits = { names: 1000, bytes: 6 * maxSelectorBytes };
/** Of watches whose selector is less than half full. */
const maxSmallGroups = 8;

/** Undefined: all slices. */
export type Names = ReadonlySet<string> | undefined;

export interface Regrouping {
  /** The indices of the groups that end. */
  readonly replaced: readonly number[];
  readonly added: readonly Names[];
}

/** That of its Service. */
export function serviceNameOf({ metadata }: EndpointSlice): string {
  return metadata.labels?.[nameLabel] ?? "";
}

export function namesSelector(names: ReadonlySet<string>): string {
  return `${nameLabel} in (${[...names].join()})`;
}

/** What the names take in a URL, where a comma has three bytes. */
export function urlBytesOf(names: Iterable<string>): number {
  let bytes = 0;
  for (const name of names) bytes += name.length + 3;
  return bytes;
}

/** How to cover the wanted names, starting from these groups. `stretch` multiplies the limits beyond which all slices are watched. */
export function regroup(groups: readonly Names[], wanted: Names, stretch: number): Regrouping {
  const every = [...groups.keys()];
  const hasAll = groups.includes(undefined);
  if (
    !wanted ||
    wanted.size > limits.names * stretch ||
    urlBytesOf(wanted) > limits.bytes * stretch
  )
    return hasAll ? { replaced: [], added: [] } : { replaced: every, added: [undefined] };
  if (hasAll) return { replaced: every, added: divide([...wanted]) };
  const outside = (kept: readonly Names[]): string[] =>
    [...wanted].filter((name) => !kept.some((names) => names?.has(name)));
  if (outside(groups).length === 0) return { replaced: [], added: [] };
  const replaced = toMerge(groups.map((names) => urlBytesOf(names?.intersection(wanted) ?? [])));
  return { replaced, added: divide(outside(groups.filter((_, at) => !replaced.includes(at)))) };
}

/** Takes the bytes of each group's wanted names. A group that is larger than the other small ones together is not listed again. */
function toMerge(sizes: readonly number[]): number[] {
  const small = [...sizes.keys()].filter((at) => sizes[at]! < maxSelectorBytes / 2);
  if (small.length < maxSmallGroups) return [];
  const total = small.reduce((sum, at) => sum + sizes[at]!, 0);
  return small.filter((at) => sizes[at]! <= total / 2);
}

function divide(names: readonly string[]): Set<string>[] {
  const groups: Set<string>[] = [];
  let room = 0;
  for (const name of names) {
    const bytes = urlBytesOf([name]);
    if (bytes > room) {
      groups.push(new Set());
      room = maxSelectorBytes;
    }
    groups.at(-1)!.add(name);
    room -= bytes;
  }
  return groups;
}
