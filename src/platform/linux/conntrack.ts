/** Reads and removes the connections that the kernel tracks, by netlink, with the numbers of nfnetlink_conntrack.h. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { addressFromBytes, type IpAddress } from "../../protocols/ip/index.ts";
import {
  conntrackDeletion,
  conntrackRequest,
  protocolNumbers,
  type StatusFilter,
} from "../../protocols/netfilter/index.ts";
import { readNumberIfThere } from "../process/index.ts";
import { attributeIn, bodyOf, NetfilterSocket } from "./netfilter-socket.ts";
import { netlinkMessagesIn, parseAttributes } from "./netlink-messages.ts";

/** A connection as its client sends it, before any NAT. */
export interface TrackedConnection {
  readonly source: IpAddress;
  readonly destination: IpAddress;
  /** The time since its last packet, up to a second too long. */
  readonly idleMs: number;
}

type Ends = Pick<TrackedConnection, "source" | "destination">;
/** Its attributes by their types. */
type Entry = ReadonlyMap<number, Buffer>;

const CTA_TUPLE_ORIG = 1;
const CTA_TUPLE_REPLY = 2;
const CTA_STATUS = 3;
const CTA_PROTOINFO = 4;
const CTA_TIMEOUT = 7;
const CTA_ID = 12;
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

/** Reports each open connection. Rejects with `SystemCallError`. */
export async function readOpenConnections(
  take: (connection: TrackedConnection) => void,
): Promise<void> {
  const timeouts = readTimeouts();
  await readEntries((entry) => {
    const possible = timeouts.get(tcpStateOf(entry));
    if (possible === undefined || (statusOf(entry) & IPS_SEEN_REPLY) === 0) return;
    const ends = endsOf(entry);
    if (ends) take({ ...ends, idleMs: idleMsOf(entry.get(CTA_TIMEOUT), possible) });
  });
}

export interface DeadConnection extends Ends {
  /** The time since its end, up to a second too long. Undefined: it was never answered. */
  readonly endedMs: number | undefined;
}

/** Reports each connection that was never answered, or has ended. Rejects with `SystemCallError`. */
export function readDeadConnections(take: (connection: DeadConnection) => void): Promise<void> {
  return readEntries(forDead(take));
}

/** Removes the chosen ones of them. Rejects with `SystemCallError`. */
export function forgetDeadConnections(
  isChosen: (connection: DeadConnection) => boolean,
): Promise<void> {
  return forget(forDead(isChosen));
}

function forDead<T>(visit: (connection: DeadConnection) => T): (entry: Entry) => T | false {
  const timeouts = [readSetting("timeout_time_wait") ?? defaultTimeWaitSeconds];
  return (entry) => {
    const state = tcpStateOf(entry);
    const ends = deadStates.has(state) && endsOf(entry);
    const endedMs = state === timeWait ? idleMsOf(entry.get(CTA_TIMEOUT), timeouts) : undefined;
    return !!ends && visit({ ...ends, endedMs });
  };
}

/** Reports the source after NAT of each TCP connection whose source alone is translated. Rejects with `SystemCallError`. */
export function readTranslatedConnections(
  take: (address: IpAddress, port: number) => void,
): Promise<void> {
  const only = { bits: IPS_SRC_NAT, mask: IPS_SRC_NAT | IPS_DST_NAT };
  return readEntries((entry) => {
    if ((statusOf(entry) & only.mask) !== only.bits || tcpStateOf(entry) === 0) return;
    const port = attributeIn(entry.get(CTA_TUPLE_REPLY), 2, 3)?.readUInt16BE() ?? 0;
    const reply = endsOf(entry, CTA_TUPLE_REPLY);
    if (reply) take(reply.destination, port);
  }, only);
}

interface UdpFlow extends Ends {
  readonly port: number;
  readonly sourcePort: number;
  /** Its source after NAT. */
  readonly shownAddress: IpAddress;
  readonly shownPort: number;
}

/** Removes the chosen ones of the UDP flows whose destination is not translated. Rejects with `SystemCallError`. */
export function forgetUdpFlows(isChosen: (flow: UdpFlow) => boolean): Promise<void> {
  return forget((entry) => {
    // CTA_TUPLE_PROTO has the protocol, the source port and the destination port.
    const isUdp = attributeIn(entry.get(CTA_TUPLE_ORIG), 2, 1)?.at(0) === protocolNumbers.UDP;
    if (!isUdp || statusOf(entry) & IPS_DST_NAT) return false;
    const [port = 0, shownPort = 0] = [CTA_TUPLE_ORIG, CTA_TUPLE_REPLY].map((tuple) =>
      attributeIn(entry.get(tuple), 2, 3)?.readUInt16BE(),
    );
    const sourcePort = attributeIn(entry.get(CTA_TUPLE_ORIG), 2, 2)?.readUInt16BE() ?? 0;
    const [ends, reply] = [endsOf(entry), endsOf(entry, CTA_TUPLE_REPLY)];
    return (
      !!ends &&
      !!reply &&
      isChosen({ ...ends, port, sourcePort, shownAddress: reply.destination, shownPort })
    );
  });
}

/** Removes the chosen ones of the connections that NAT has led to a server which never answered. Rejects with `SystemCallError`. */
export function forgetUnanswered(
  isChosen: (destination: IpAddress, server: IpAddress) => boolean,
): Promise<void> {
  const only = { bits: IPS_DST_NAT, mask: IPS_DST_NAT | IPS_SEEN_REPLY };
  return forget((entry) => {
    if ((statusOf(entry) & only.mask) !== only.bits) return false;
    const [ends, reply] = [endsOf(entry), endsOf(entry, CTA_TUPLE_REPLY)];
    return !!ends && !!reply && isChosen(ends.destination, reply.source);
  }, only);
}

async function forget(isChosen: (entry: Entry) => boolean, only?: StatusFilter): Promise<void> {
  // Its answers are not read: the only one to expect is that an entry has expired meanwhile.
  const socket = new NetfilterSocket();
  await readEntries((entry) => {
    const [tuple, id] = [entry.get(CTA_TUPLE_ORIG), entry.get(CTA_ID)];
    if (tuple && id && isChosen(entry))
      socket.send(conntrackDeletion(endsOf(entry)!.source.family, tuple, id));
  }, only).finally(() => socket.close());
}

/** A node may track a million, so the reading pauses after each datagram. */
async function readEntries(take: (entry: Entry) => void, only?: StatusFilter): Promise<void> {
  const socket = new NetfilterSocket();
  try {
    socket.send(conntrackRequest(only));
    for (let datagram; (datagram = socket.receive()); await nextTurn())
      for (const message of netlinkMessagesIn(datagram)) take(parseAttributes(bodyOf(message)));
  } finally {
    socket.close();
  }
}

function statusOf(entry: Entry): number {
  return entry.get(CTA_STATUS)?.readUInt32BE() ?? 0;
}

/** CTA_PROTOINFO_TCP, and in it CTA_PROTOINFO_TCP_STATE. 0 for other protocols. */
function tcpStateOf(entry: Entry): number {
  return attributeIn(entry.get(CTA_PROTOINFO), 1, 1)?.at(0) ?? 0;
}

function endsOf(entry: Entry, tuple = CTA_TUPLE_ORIG): Ends | undefined {
  // CTA_TUPLE_IP has source and destination, of either family.
  const addresses = attributeIn(entry.get(tuple), 1) ?? Buffer.alloc(0);
  const [source, destination] = parseAttributes(addresses).values().map(addressFromBytes);
  return source && destination && { source, destination };
}

/** The kernel keeps no time of the last packet, but each packet starts the timeout anew. 0 if that is not known. */
function idleMsOf(timeout: Buffer | undefined, possible: readonly number[]): number {
  const left = timeout?.readUInt32BE() ?? Number.POSITIVE_INFINITY;
  const began = possible.find((seconds) => seconds >= left);
  return began === undefined ? 0 : 1000 * (began - left);
}
