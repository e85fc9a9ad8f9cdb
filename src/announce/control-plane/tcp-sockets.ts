/** What the node's TCP sockets say about its API server, as `/proc/net/tcp` and `tcp6` list them (CP-18, CP-22). */
import {
  addressFromBytes,
  formatAddress,
  type IpAddress,
  isSameAddress,
} from "../../protocols/ip/index.ts";

export interface TcpSocket {
  readonly local: IpAddress;
  readonly localPort: number;
  readonly remotePort: number;
  readonly state: number;
  /** Bytes that the other end has not acknowledged. */
  readonly unacknowledged: number;
}

const states = { established: 1, finWait2: 5, timeWait: 6, listening: 10 } as const;
const etcdPort = 2379;
const row = /^ *\d+: (\w{8}|\w{32}):(\w{4}) \w+:(\w{4}) (\w{2}) (\w{8}):/gm;

export function parseTcpSockets(text: string): TcpSocket[] {
  return Array.from(text.matchAll(row), ([, local, ...fields]) => {
    const [localPort, remotePort, state, unacknowledged] = fields.map((hex) =>
      Number.parseInt(hex, 16),
    ) as [number, number, number, number];
    return { local: addressOf(local!), localPort, remotePort, state, unacknowledged };
  });
}

/** Each word of 32 bits has its lowest byte first. A socket of both families shows IPv4 as a mapped address. */
function addressOf(hex: string): IpAddress {
  const bytes = Buffer.from(hex, "hex").swap32();
  return addressFromBytes(hex.startsWith("0000000000000000FFFF0000") ? bytes.subarray(12) : bytes)!;
}

/** The addresses on which the port is open, unless it is open for all of `wanted` or for none at all. */
export function boundElsewhere(
  sockets: readonly TcpSocket[],
  port: number,
  wanted: readonly IpAddress[],
): string | undefined {
  const bound = sockets
    .filter(({ state, localPort }) => state === states.listening && localPort === port)
    .map(({ local }) => local);
  const isOpen = (ip: IpAddress): boolean =>
    bound.some(
      (local) => isSameAddress(local, ip) || (local.value === 0n && local.family >= ip.family),
    );
  if (bound.length === 0 || wanted.every(isOpen)) return undefined;
  return [...new Set(bound.map(formatAddress))].join(", ");
}

/**
 * An API server has dozens of connections to etcd, and sends on most of them twice a minute. When etcd is out of reach these get
 * stuck and end, while a few that are never used stay open.
 */
export class EtcdConnections {
  /** How many were left when most were stuck. */
  #left = 0;

  /** Whether they work. */
  review(sockets: readonly TcpSocket[]): boolean {
    const open = sockets.filter(
      ({ state, remotePort }) => state === states.established && remotePort === etcdPort,
    );
    const working = open.filter(({ unacknowledged }) => unacknowledged === 0).length;
    if (2 * working < open.length) this.#left = working;
    else if (working > this.#left) this.#left = 0;
    return working > this.#left;
  }
}

/** Those on which this node may still send. */
export function connectionsTo(
  sockets: readonly TcpSocket[],
  addresses: readonly IpAddress[],
): number {
  const ended: readonly number[] = [states.finWait2, states.timeWait, states.listening];
  return sockets.filter(
    ({ state, local }) =>
      !ended.includes(state) && addresses.some((ip) => isSameAddress(ip, local)),
  ).length;
}
