/** Addresses that no node announces. MetalLB does not have this metric. */
import { gauge } from "../../platform/metrics/index.ts";

export const reportMetrics = {
  unannounced: gauge(
    "metallb_speaker_unannounced",
    "1 while no node may announce the address; one speaker of the ring has it",
    ["service", "ip", "reason"],
  ),
};
