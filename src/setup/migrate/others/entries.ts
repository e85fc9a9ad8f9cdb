/** Arithmetic on the entries of pools. An entry that cannot be read, such as one with a placeholder, stays as it is. */
import {
  type AddressRange,
  formatAddress,
  type IpAddress,
  parseAddress,
  parsePrefix,
  parseRange,
  prefixLast,
} from "../../../protocols/ip/index.ts";

export function entryRange(entry: string): AddressRange | undefined {
  const prefix = parsePrefix(entry);
  if (prefix === undefined) return parseRange(entry);
  const { family, first } = prefix;
  return { first: { family, value: first }, last: { family, value: prefixLast(prefix) } };
}

/** MetalLB takes no bare address. */
export function entryOf(text: string): string {
  const address = parseAddress(text);
  return address === undefined ? text : textOfRange({ first: address, last: address });
}

function textOfRange({ first, last }: AddressRange): string {
  if (first.value === last.value) return `${formatAddress(first)}/${first.family === 4 ? 32 : 128}`;
  return `${formatAddress(first)}-${formatAddress(last)}`;
}

const moved = ({ family, value }: IpAddress, by: bigint): IpAddress => ({
  family,
  value: value + by,
});

/** Without the first and last address, unless that leaves none. */
export function withoutEnds(entry: string): string {
  const range = entryRange(entry);
  if (range === undefined || range.last.value - range.first.value < 2n) return entry;
  return textOfRange({ first: moved(range.first, 1n), last: moved(range.last, -1n) });
}

export interface OwnedRange<Owner> extends AddressRange {
  readonly owner: Owner;
}

function isBefore(a: IpAddress, b: IpAddress): boolean {
  return a.family === b.family ? a.value < b.value : a.family < b.family;
}

/** Ranges that do not overlap, in their order, so that a search takes a few steps however many pools there are. */
export class RangeTable<Owner> {
  readonly #ranges: OwnedRange<Owner>[] = [];

  /** Adds what the table does not have of the entry. Returns that as entries, and the ranges that have the rest. */
  claim(
    entry: string,
    owner: Owner,
  ): { readonly left: readonly string[]; readonly taken: readonly OwnedRange<Owner>[] } {
    const range = entryRange(entry);
    if (range === undefined) return { left: [entry], taken: [] };
    const taken = this.overlapping(range);
    const gaps = gapsIn(range, taken);
    for (const gap of gaps) this.#ranges.splice(this.#firstFrom(gap.first), 0, { ...gap, owner });
    return { left: taken.length === 0 ? [entry] : gaps.map(textOfRange), taken };
  }

  ownerOf(address: IpAddress): Owner | undefined {
    return this.overlapping({ first: address, last: address })[0]?.owner;
  }

  overlapping({ first, last }: AddressRange): readonly OwnedRange<Owner>[] {
    const start = this.#firstFrom(first);
    let end = start;
    while (end < this.#ranges.length && !isBefore(last, this.#ranges[end]!.first)) end += 1;
    return this.#ranges.slice(start, end);
  }

  /** The entries without the addresses of the table. */
  cutFrom(entries: readonly string[]): readonly string[] {
    return entries.flatMap((entry) => {
      const range = entryRange(entry);
      const holes = range === undefined ? [] : this.overlapping(range);
      return holes.length === 0 ? entry : gapsIn(range!, holes).map(textOfRange);
    });
  }

  /** The index of the first range that does not end before the address. */
  #firstFrom(address: IpAddress): number {
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (isBefore(this.#ranges[middle]!.last, address)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** `holes` are in their order. */
function gapsIn(range: AddressRange, holes: readonly AddressRange[]): readonly AddressRange[] {
  const firsts = [range.first, ...holes.map(({ last }) => moved(last, 1n))];
  const lasts = [...holes.map(({ first }) => moved(first, -1n)), range.last];
  return firsts
    .map((first, index) => ({ first, last: lasts[index]! }))
    .filter(({ first, last }) => first.value <= last.value);
}

export function tableOf(entries: Iterable<string>): RangeTable<true> {
  const table = new RangeTable<true>();
  for (const entry of entries) table.claim(entry, true);
  return table;
}

export function without(entries: readonly string[], taken: readonly string[]): readonly string[] {
  return tableOf(taken).cutFrom(entries);
}
