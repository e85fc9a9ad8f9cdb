/** The times of a control plane pod that follow from `--failover-time` (CP-23). */
import { heartbeatMsFor } from "../../protocols/ring/index.ts";

export interface PodTimes {
  readonly heartbeatMs: number;
  /** The ring waits for so long, and then the address is probed. */
  readonly silenceMs: number;
  readonly probeMs: number;
  /** Between two checks of the API server. */
  readonly checkMs: number;
}

/** A fault begins half an interval after the last heartbeat, on average. */
export function podTimes(failoverMs: number): PodTimes {
  const heartbeatMs = heartbeatMsFor(failoverMs);
  const probeMs = Math.max(60, 0.75 * heartbeatMs);
  const silenceMs = failoverMs - probeMs + heartbeatMs / 2;
  return { heartbeatMs, silenceMs, probeMs, checkMs: 2 * heartbeatMs };
}
