/** Reads and removes the connections that the kernel tracks. */
import type { IpAddress } from "../../protocols/ip/index.ts";
import { protocolNumbers } from "../../protocols/netfilter/index.ts";
import { readNumberIfThere } from "../process/index.ts";
import { type ConntrackSearch, type EntryVisitor, searchConntrack } from "./conntrack-search.ts";

/** A connection as its client sends it, before any NAT. An address that was asked for is that very object. */
interface Ends {
  readonly source: IpAddress;
  readonly destination: IpAddress;
}

export interface TrackedConnection extends Ends {
  /** The time since its last packet, up to a second too long. */
  readonly idleMs: number;
}

const IPS_SEEN_REPLY = 2;
const IPS_SRC_NAT = 0x10;
const IPS_DST_NAT = 0x20;
/** The states by their numbers in which the server has answered, and one side at least has not closed. */
const openStates = { 2: "syn_recv", 3: "established", 4: "fin_wait", 5: "close_wait" };
const timeWait = 7;
const defaultTimeWaitSeconds = 120;
/** SYN_SENT and TIME_WAIT. CLOSE is left out, as a connection can recover from a reset that its peer has ignored. */
const deadStates: ReadonlySet<number> = new Set([1, timeWait]);

/** By state: the seconds that a packet may give a connection, in ascending order. */
type Timeouts = ReadonlyMap<number, readonly number[]>;

/** Whether a segment in the middle of an unknown connection begins a new one. The kernel's default is yes. */
export function isConntrackLoose(): boolean {
  return readSetting("loose") !== 0;
}

function readSetting(name: string): number | undefined {
  return readNumberIfThere(`/proc/sys/net/netfilter/nf_conntrack_tcp_${name}`);
}

/** While data is not acknowledged, or is sent again and again, a shorter time than that of the state applies. */
function readTimeouts(): Timeouts {
  const shorter = ["unacknowledged", "max_retrans"].flatMap(
    (name) => readSetting(`timeout_${name}`) ?? [],
  );
  return new Map(
    Object.entries(openStates).map(([state, name]) => {
      const usual = readSetting(`timeout_${name}`);
      const all =
        usual === undefined ? [] : [usual, ...shorter.filter((seconds) => seconds < usual)];
      return [Number(state), all.sort((a, b) => a - b)];
    }),
  );
}

function tcpTo(addresses: Iterable<IpAddress>): ConntrackSearch {
  return { protocol: protocolNumbers.TCP, among: { end: "destination", addresses } };
}

/** Reports each open connection to one of the addresses. Rejects with `SystemCallError`. */
export async function readOpenConnections(
  destinations: Iterable<IpAddress>,
  take: (connection: TrackedConnection) => void,
): Promise<void> {
  const timeouts = readTimeouts();
  const status = { bits: IPS_SEEN_REPLY, mask: IPS_SEEN_REPLY };
  await searchConntrack({ ...tcpTo(destinations), status }, (entry, destination) => {
    const possible = timeouts.get(entry.tcpState);
    if (possible === undefined) return;
    const idleMs = idleMsOf(entry.secondsLeft, possible);
    take({ source: entry.address("original", "source"), destination: destination!, idleMs });
  });
}

export interface DeadConnection extends Ends {
  /** The time since its end, up to a second too long. Undefined: it was never answered. */
  readonly endedMs: number | undefined;
}

/**
 * Reports the connections to the addresses that were never answered, or have ended, among `limit` random ones. Returns
 * whether those were all. Rejects with `SystemCallError`.
 */
export function sampleDeadConnections(
  destinations: Iterable<IpAddress>,
  limit: number,
  take: (connection: DeadConnection) => void,
): Promise<boolean> {
  const visit = forDead((connection) => (take(connection), false));
  return searchConntrack({ ...tcpTo(destinations), limit }, visit);
}

/** Removes the chosen ones of all such connections. Rejects with `SystemCallError`. */
export async function forgetDeadConnections(
  destinations: Iterable<IpAddress>,
  isChosen: (connection: DeadConnection) => boolean,
): Promise<void> {
  await searchConntrack(tcpTo(destinations), forDead(isChosen));
}

function forDead(isChosen: (connection: DeadConnection) => boolean): EntryVisitor {
  const timeouts = [readSetting("timeout_time_wait") ?? defaultTimeWaitSeconds];
  return (entry, destination) => {
    const state = entry.tcpState;
    if (!deadStates.has(state)) return false;
    const source = entry.address("original", "source");
    const endedMs = state === timeWait ? idleMsOf(entry.secondsLeft, timeouts) : undefined;
    return isChosen({ source, destination: destination!, endedMs });
  };
}

/** Reports the source after NAT of each TCP connection whose source alone is translated. Rejects with `SystemCallError`. */
export async function readTranslatedConnections(
  take: (address: IpAddress, port: number) => void,
): Promise<void> {
  const status = { bits: IPS_SRC_NAT, mask: IPS_SRC_NAT | IPS_DST_NAT };
  await searchConntrack({ protocol: protocolNumbers.TCP, status }, (entry) => {
    take(entry.address("reply", "destination"), entry.port("reply", "destination"));
  });
}

interface UdpFlow extends Ends {
  readonly port: number;
  readonly sourcePort: number;
  /** Its source after NAT. */
  readonly shownAddress: IpAddress;
  readonly shownPort: number;
}

/** Removes the chosen ones of the UDP flows from these addresses whose destination is not translated. Rejects with `SystemCallError`. */
export async function forgetUdpFlows(
  sources: Iterable<IpAddress>,
  isChosen: (flow: UdpFlow) => boolean,
): Promise<void> {
  const among = { end: "source", addresses: sources } as const;
  const status = { bits: 0, mask: IPS_DST_NAT };
  await searchConntrack({ protocol: protocolNumbers.UDP, status, among }, (entry, source) =>
    isChosen({
      source: source!,
      sourcePort: entry.port("original", "source"),
      destination: entry.address("original", "destination"),
      port: entry.port("original", "destination"),
      shownAddress: entry.address("reply", "destination"),
      shownPort: entry.port("reply", "destination"),
    }),
  );
}

/** Removes the chosen ones of the connections that NAT has led to a server which never answered. Rejects with `SystemCallError`. */
export async function forgetUnanswered(
  destinations: Iterable<IpAddress>,
  isChosen: (destination: IpAddress, server: IpAddress) => boolean,
): Promise<void> {
  const among = { end: "destination", addresses: destinations } as const;
  const status = { bits: IPS_DST_NAT, mask: IPS_DST_NAT | IPS_SEEN_REPLY };
  await searchConntrack({ status, among }, (entry, destination) =>
    isChosen(destination!, entry.address("reply", "source")),
  );
}

/** The kernel keeps no time of the last packet, but each packet starts the timeout anew. 0 if that is not known. */
function idleMsOf(secondsLeft: number | undefined, possible: readonly number[]): number {
  const left = secondsLeft ?? Number.POSITIVE_INFINITY;
  const began = possible.find((seconds) => seconds >= left);
  return began === undefined ? 0 : 1000 * (began - left);
}
