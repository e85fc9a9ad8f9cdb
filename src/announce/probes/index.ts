/** Address probes: whether an address is free on the network. */
export { type ProbeStep, type WireProbeResult, WireProbes } from "./wire-probes.ts";
