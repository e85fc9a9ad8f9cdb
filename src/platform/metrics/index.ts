/** Counters and gauges in the format of Prometheus. */
export type { Metric } from "./metric.ts";
export {
  type BgpMetrics,
  Metrics,
  type PoolUsageRow,
  type ClientMetrics,
  type RingMetrics,
  type SpeakerMetrics,
  type PortMetrics,
  type WireMetrics,
} from "./metrics.ts";
