/** The results of wire checks. MetalLB has none of these metrics. */
import { counter, gauge, type MetricsOf } from "../../platform/metrics/index.ts";

export const wireMetrics = {
  seen: gauge(
    "metallb_speaker_wire_addresses",
    "Addresses of other nodes that this one checks, by result: yes (the owner answers), nobody, wrong, two, unknown",
    ["seen"],
  ),
  failing: gauge(
    "metallb_speaker_wire_failing",
    "1 for a checked address with a problem: nobody, wrong, two",
    ["ip", "seen"],
  ),
  requests: counter("metallb_speaker_wire_requests_total", "Requests sent on each interface", [
    "protocol",
  ]),
  conflicts: gauge(
    "metallb_speaker_wire_conflicts",
    "Other machines that answer for the address or claim it; no series: none",
    ["ip"],
  ),
  claims: counter(
    "metallb_speaker_wire_claims_total",
    "Frames of other machines about an address that this node announces",
    ["kind"],
  ),
  dropped: counter(
    "metallb_speaker_wire_dropped_total",
    "Frames that were not inspected, because there were too many",
    ["reason"],
  ),
};

export type WireMetrics = MetricsOf<typeof wireMetrics>;
