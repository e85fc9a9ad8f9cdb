/** The results of port checks. MetalLB has none of these metrics. */
import { counter, gauge, type MetricsOf } from "../../platform/metrics/index.ts";

export const portMetrics = {
  results: gauge(
    "metallb_speaker_ports",
    "Ports of Services that this speaker checks, by the reason of the condition Reached",
    ["reason"],
  ),
  unreached: gauge(
    "metallb_speaker_port_unreached",
    "1 for a checked port that clients do not reach; at most a thousand series",
    ["service", "port", "reason"],
  ),
  connections: counter(
    "metallb_speaker_port_checks_total",
    "Connections of port checks, by outcome: answered, reset, unreachable, prohibited, silent",
    ["outcome"],
  ),
};

export type PortMetrics = MetricsOf<typeof portMetrics>;
