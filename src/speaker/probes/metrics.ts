/** The address probes that a speaker made for the controller. MetalLB does not have this metric. */
import { counter } from "../../platform/metrics/index.ts";

export const probeMetrics = {
  found: counter(
    "metallb_speaker_probes_total",
    "Addresses that this speaker probed for the controller, by result: free, used, ours, elsewhere",
    ["answer"],
  ),
};
