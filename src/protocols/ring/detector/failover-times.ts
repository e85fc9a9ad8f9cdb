/** The times of the detector that follow from `--failover-time` (ML-203). */

/**
 * Two missing heartbeats and the delays of a busy machine stay below half a second. A shorter interval would wake
 * sender and receiver more often.
 */
export const defaultHeartbeatMs = 200;
/** Sequence numbers must not grow faster than those with which a process begins. */
export const minHeartbeatMs = 50;
export const minFailoverMs = 250;
const defaultFailoverMs = 500;

/** From 0 for the shortest failover time to 1 for the default and above. */
function shareOf(failoverMs: number): number {
  return Math.min(1, (failoverMs - minFailoverMs) / (defaultFailoverMs - minFailoverMs));
}

/** The longest interval that leaves time for two missing heartbeats and an inquiry. */
export function heartbeatMsFor(failoverMs: number): number {
  return Math.floor(minHeartbeatMs + shareOf(failoverMs) * (defaultHeartbeatMs - minHeartbeatMs));
}

/**
 * No member is declared dead for a shorter silence. A fault begins up to one interval after the last heartbeat. So a
 * takeover comes no later than 50 ms after the failover time, and a link that is out for 150 ms less moves nothing.
 */
export function deadlySilenceMs(failoverMs: number): number {
  return failoverMs + 50 * shareOf(failoverMs);
}
