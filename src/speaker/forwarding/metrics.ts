/** Balanced Services, as each node serves them. MetalLB has none of these metrics. */
import { counter, gauge, type MetricsOf } from "../../platform/metrics/index.ts";

export const forwardingMetrics = {
  packets: counter(
    "metallb_speaker_balanced_packets_total",
    "Packets of clients for a balanced Service that this node has served",
    ["service", "node"],
  ),
  bytes: counter("metallb_speaker_balanced_bytes_total", "The bytes of these packets", [
    "service",
    "node",
  ]),
  problems: gauge(
    "metallb_speaker_forwarding_problems",
    "Reasons why this node does not keep connections or balance Services, though it is asked to",
  ),
};

export type ForwardingMetrics = MetricsOf<typeof forwardingMetrics>;
