/** The members of the ring, their delays, and dropped messages. MetalLB has none of these metrics. */
import { counter, gauge, type MetricsOf } from "../../platform/metrics/index.ts";

export const ringMetrics = {
  members: gauge(
    "metallb_speaker_ring_members",
    "Speakers that this one counts as alive, itself included",
  ),
  absent: gauge(
    "metallb_speaker_ring_absent_speakers",
    "Nodes that keep their addresses while their speaker is not in the ring",
  ),
  changes: counter("metallb_speaker_ring_changes_total", "Changes of the list of speakers", [
    "event",
  ]),
  findings: counter(
    "metallb_speaker_ring_findings_total",
    "Results of the fast failure detector: dead, isolated, cleared, widened, paused, returned; about absent speakers: node-serves, node-released, cut-off",
    ["finding"],
  ),
  dropped: counter("metallb_speaker_ring_dropped_total", "Packets of gossip that were dropped", [
    "reason",
  ]),
  silence: gauge(
    "metallb_speaker_ring_silence_limit_seconds",
    "Silence after which other speakers are asked about this one; rises by itself on a slow network",
    ["node"],
  ),
  ackTime: gauge("metallb_speaker_ring_ack_seconds", "How long a speaker takes to answer a ping", [
    "node",
  ]),
};

export type RingMetrics = MetricsOf<typeof ringMetrics>;
