/**
 * Finds entries of conntrack, of which a node may have a million (FWD-16). The kernel leaves out what it can. Older
 * kernels ignore some filters or all, so each entry that arrives is checked again.
 */
import type { Family, IpAddress } from "../../protocols/ip/index.ts";
import {
  type ConntrackFilter,
  conntrackRequest,
  protocolNumbers,
} from "../../protocols/netfilter/index.ts";
import { type ConnectionEnd, ConntrackEntry } from "./conntrack-entry.ts";
import { datagramBytes, NetfilterSocket } from "./netfilter-socket.ts";

export interface ConntrackSearch extends Pick<ConntrackFilter, "protocol" | "status"> {
  /** That end, before any NAT, has one of the addresses. */
  readonly among?: { readonly end: ConnectionEnd; readonly addresses: Iterable<IpAddress> };
  /** It ends after about so many entries of a family, whatever their addresses. */
  readonly limit?: number;
}

/** `address` is the object from `among`. The entry is valid until the function returns. True: it is to be removed. */
export type EntryVisitor = (
  entry: ConntrackEntry,
  address: IpAddress | undefined,
) => boolean | void;

/** A filter has one address, and the kernel goes through the whole table for each. So many such walks cost as much as a list of all. */
const walksPerList = 12;
/** The kernel lists entries in the order of their hashes, so the first ones are a random sample. */
const sampleSize = 300;

/** Returns false if it has ended at the limit. Rejects with `SystemCallError`. */
export async function searchConntrack(
  search: ConntrackSearch,
  visit: EntryVisitor,
): Promise<boolean> {
  const { among, limit, ...shared } = search;
  const addresses = [...(among?.addresses ?? [])];
  let isWhole = true;
  for (const family of [4, 6] as const) {
    const filter = { ...shared, family };
    const own = addresses.filter((address) => address.family === family);
    const open = new Map(own.map((address) => [address.value, address]));
    if (among && open.size === 0) continue;
    const isRemoved = (entry: ConntrackEntry): boolean | void => {
      const address = among && open.get(entry.addressValue("original", among.end));
      return (address !== undefined || !among) && fits(entry, filter) && visit(entry, address);
    };
    if (among && limit === undefined && (await isWorthFiltering(filter, among.end, open)))
      await listEach(filter, among.end, open, isRemoved);
    else if (!(await list(filter, isRemoved, limit))) isWhole = false;
  }
  return isWhole;
}

async function isWorthFiltering(
  filter: ConntrackFilter,
  end: ConnectionEnd,
  open: ReadonlyMap<bigint, IpAddress>,
): Promise<boolean> {
  // Given an IPv6 address, most kernels list all entries but those with it.
  if (filter.family === 6) return false;
  if (open.size === 1) return true;
  // The other searches leave out most of the table anyway.
  if (filter.protocol !== protocolNumbers.TCP || open.size >= walksPerList) return false;
  let [seen, others] = [0, 0];
  const count = (entry: ConntrackEntry): void => {
    seen++;
    if (!open.has(entry.addressValue("original", end))) others++;
  };
  return !(await list(filter, count, sampleSize)) && open.size < (walksPerList * others) / seen;
}

/** Takes each address out of `open` when it is done. */
async function listEach(
  filter: ConntrackFilter,
  end: ConnectionEnd,
  open: Map<bigint, IpAddress>,
  isRemoved: (entry: ConntrackEntry) => boolean | void,
): Promise<void> {
  for (const asked of open.values()) {
    let wasIgnored = false;
    await list({ ...filter, [end]: asked }, (entry) => {
      wasIgnored ||= entry.addressValue("original", end) !== asked.value;
      return isRemoved(entry);
    });
    if (wasIgnored) return;
    open.delete(asked.value);
  }
}

function fits(entry: ConntrackEntry, { protocol, status }: ConntrackSearch): boolean {
  if (status !== undefined && (entry.status & status.mask) !== status.bits) return false;
  return protocol === undefined || entry.protocol === protocol;
}

/** Entries are removed after each datagram, before a client can begin another connection with the same ports. False: ended at the limit. */
async function list(
  filter: ConntrackFilter,
  isRemoved: (entry: ConntrackEntry) => boolean | void,
  limit = Infinity,
): Promise<boolean> {
  let seen = 0;
  const visit = (entry: ConntrackEntry): boolean | void => (seen++, isRemoved(entry));
  const socket = new NetfilterSocket();
  // Its answers are not read: the only one to expect is that an entry has expired meanwhile.
  let removing: NetfilterSocket | undefined;
  const deletions = new Uint8Array(datagramBytes);
  try {
    await socket.sendAside(conntrackRequest(filter));
    for await (const datagram of socket.receiveList()) {
      if (seen >= limit) return false;
      const length = visitAll(datagram, filter.family, visit, new DataView(deletions.buffer));
      if (length > 0) (removing ??= new NetfilterSocket()).send(deletions.subarray(0, length));
    }
    return true;
  } finally {
    socket.close();
    removing?.close();
  }
}

/** Returns the length of the deletions. */
function visitAll(
  datagram: Buffer,
  family: Family,
  isRemoved: (entry: ConntrackEntry) => boolean | void,
  deletions: DataView,
): number {
  const entry = new ConntrackEntry(datagram, family);
  let written = 0;
  for (let at = 0; at + 4 <= datagram.length;) {
    const end = at + datagram.readUInt32LE(at);
    if (end <= at || end > datagram.length) break;
    if (entry.moveTo(at, end) && isRemoved(entry))
      written = entry.writeDeletion(deletions, written);
    at = (end + 3) & ~3;
  }
  return written;
}
