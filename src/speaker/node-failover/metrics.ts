/** The results of node failover. MetalLB has none of these metrics. */
import { counter, gauge } from "../../platform/metrics/index.ts";

export const failoverMetrics = {
  detoured: gauge(
    "metallb_speaker_detoured_services",
    "Services whose new connections this node sends past the pods of silent nodes",
  ),
  found: counter(
    "metallb_speaker_dead_nodes_total",
    "What was found about nodes whose speaker died: node-alive, node-dead, node-returned, or network-fault",
    ["result"],
  ),
};
