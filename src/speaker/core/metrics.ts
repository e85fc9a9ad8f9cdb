/** What this node announces, by any protocol. */
import { gauge, type MetricsOf } from "../../platform/metrics/index.ts";

export const speakerMetrics = {
  announced: gauge("metallb_speaker_announced", "1 while this node announces the address", [
    "service",
    "protocol",
    "node",
    "ip",
  ]),
};

export type SpeakerMetrics = MetricsOf<typeof speakerMetrics>;
