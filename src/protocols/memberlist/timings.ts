/** Memberlist's settings: intervals, timeouts and how far messages are passed on. All times are in milliseconds. */

/** The names are memberlist's. */
export interface Timings {
  readonly tcpTimeoutMs: number;
  /** The number of members that are asked for an indirect ping. */
  readonly indirectChecks: number;
  readonly retransmitMult: number;
  readonly suspicionMult: number;
  readonly suspicionMaxTimeoutMult: number;
  readonly pushPullIntervalMs: number;
  readonly probeTimeoutMs: number;
  readonly probeIntervalMs: number;
  readonly disableTcpPings: boolean;
  readonly awarenessMaxMultiplier: number;
  readonly gossipNodes: number;
  readonly gossipIntervalMs: number;
  readonly gossipToTheDeadMs: number;
  readonly gossipVerifyIncoming: boolean;
  readonly gossipVerifyOutgoing: boolean;
  readonly enableCompression: boolean;
  /** Has no effect: this implementation has no queue between receiving and handling a message (ML-95). */
  readonly handoffQueueDepth: number;
  /** The maximum size of a packet, without label, encryption and checksum. */
  readonly udpBufferSize: number;
  /** Has no effect, for the same reason. */
  readonly queueCheckIntervalMs: number;
}

/** The default of MetalLB speakers (ML-130). */
export const lanTimings: Timings = {
  tcpTimeoutMs: 10_000,
  indirectChecks: 3,
  retransmitMult: 4,
  suspicionMult: 4,
  suspicionMaxTimeoutMult: 6,
  pushPullIntervalMs: 30_000,
  probeTimeoutMs: 500,
  probeIntervalMs: 1000,
  disableTcpPings: false,
  awarenessMaxMultiplier: 8,
  gossipNodes: 3,
  gossipIntervalMs: 200,
  gossipToTheDeadMs: 30_000,
  gossipVerifyIncoming: true,
  gossipVerifyOutgoing: true,
  enableCompression: true,
  handoffQueueDepth: 1024,
  udpBufferSize: 1400,
  queueCheckIntervalMs: 30_000,
};

/** The settings for `--ml-wan-config` (ML-130). */
export const wanTimings: Timings = {
  ...lanTimings,
  tcpTimeoutMs: 30_000,
  suspicionMult: 6,
  pushPullIntervalMs: 60_000,
  probeTimeoutMs: 3000,
  probeIntervalMs: 5000,
  gossipNodes: 4,
  gossipIntervalMs: 500,
  gossipToTheDeadMs: 60_000,
};

/** How often a message is sent. `members` is the size of the table, including dead members (ML-91). */
export function retransmitLimit({ retransmitMult }: Timings, members: number): number {
  return retransmitMult * Math.ceil(Math.log10(members + 1));
}

/** The time in which a message is likely to reach all members. */
export function broadcastMs(timings: Timings, members: number): number {
  const { gossipIntervalMs, gossipNodes } = timings;
  return Math.ceil(retransmitLimit(timings, members) / gossipNodes) * gossipIntervalMs;
}

/**
 * Above 32 members the tables are exchanged less often (ML-110). If they are compared by checksums meanwhile, the
 * interval grows as the table does, so that the traffic of a member stays the same.
 */
export function pushPullIntervalMs(timings: Timings, members: number, areCompared = false): number {
  const { pushPullIntervalMs: interval } = timings;
  if (members <= 32) return interval;
  return interval * (areCompared ? Math.ceil(members / 32) : Math.ceil(Math.log2(members) - 5) + 1);
}
