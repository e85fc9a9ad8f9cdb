/** Reads the TCP connections that the kernel tracks, by netlink, with the numbers of nfnetlink_conntrack.h. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { addressFromBytes, type IpAddress } from "../ip/index.ts";
import { conntrackRequest } from "../netfilter/index.ts";
import { NetfilterSocket } from "./netfilter-socket.ts";
import { netlinkMessagesIn, parseAttributes } from "./netlink-messages.ts";

/** A connection as its client sends it, before any NAT. */
export interface TrackedConnection {
  readonly source: IpAddress;
  readonly destination: IpAddress;
}

const HEADER_BYTES = 20;
const [CTA_TUPLE_ORIG, CTA_PROTOINFO] = [1, 4];
/** From SYN_RECV to CLOSE_WAIT: the server has answered, and one side at least has not closed. */
const [firstOpenState, lastOpenState] = [2, 5];

/**
 * Reports each open connection. A node may track a million, so the reading pauses after each datagram. Rejects with
 * `SystemCallError`.
 */
export async function readOpenConnections(take: (one: TrackedConnection) => void): Promise<void> {
  const socket = new NetfilterSocket();
  try {
    socket.send(conntrackRequest());
    for (let datagram; (datagram = socket.receive()); await nextTurn()) {
      for (const message of netlinkMessagesIn(datagram)) {
        const connection = openConnectionIn(message.subarray(HEADER_BYTES));
        if (connection !== undefined) take(connection);
      }
    }
  } finally {
    socket.close();
  }
}

function openConnectionIn(body: Buffer): TrackedConnection | undefined {
  const inner = (bytes: Buffer | undefined, ...types: number[]): Buffer | undefined =>
    types.reduce((outer, type) => outer && parseAttributes(outer).get(type), bytes);
  const attributes = parseAttributes(body);
  // CTA_PROTOINFO_TCP, and in it CTA_PROTOINFO_TCP_STATE.
  const state = inner(attributes.get(CTA_PROTOINFO), 1, 1)?.at(0) ?? 0;
  if (state < firstOpenState || state > lastOpenState) return undefined;
  // CTA_TUPLE_IP has source and destination, of either family.
  const addresses = inner(attributes.get(CTA_TUPLE_ORIG), 1) ?? Buffer.alloc(0);
  const [source, destination] = parseAttributes(addresses).values().map(addressFromBytes);
  return source && destination && { source, destination };
}
