/** The speaker's own BGP and BFD sessions (BGP-101..BGP-104). */
import {
  counter,
  gauge,
  type MetricOptions,
  type MetricsOf,
} from "../../platform/metrics/index.ts";

/** The label `peer` has the address and port of the router; for BFD only the address. */
const ofPeer = ["peer"];
const ofVrf = ["peer", "vrf"];

export const bgpMetrics = {
  sessionUp: gauge("metallb_bgp_session_up", "1 while the BGP session is established", ofPeer),
  updates: counter("metallb_bgp_updates_total", "UPDATE messages sent", ofPeer),
  announcedPrefixes: gauge(
    "metallb_bgp_announced_prefixes_total",
    "Prefixes that the peer was sent",
    ofPeer,
  ),
  pendingPrefixes: gauge(
    "metallb_bgp_pending_prefixes_total",
    "Prefixes that the peer is to have",
    ofPeer,
  ),
  // Names and texts as those of MetalLB with FRR (BGP-106, BGP-111).
  messages: countersOf("metallb_bgp_", {
    opens_sent: "OPEN messages sent",
    opens_received: "OPEN messages received",
    notifications_sent: "NOTIFICATION messages sent",
    updates_total_received: "UPDATE messages received",
    keepalives_sent: "KEEPALIVE messages sent",
    keepalives_received: "KEEPALIVE messages received",
    route_refresh_sent: "ROUTE-REFRESH messages sent",
    total_sent: "Messages sent",
    total_received: "Messages received",
  }),
  bfdSessionUp: gauge("metallb_bfd_session_up", "1 while the BFD session is up", ofVrf),
  bfdCounts: countersOf("metallb_bfd_", {
    control_packet_input: "BFD control packets received",
    control_packet_output: "BFD control packets sent",
    echo_packet_input: "Own BFD echo packets that came back",
    echo_packet_output: "BFD echo packets sent",
    session_up_events: "How often the BFD session came up",
    session_down_events: "How often the BFD session went down",
  }),
};

/** `helps` has the help text of each counter, by its name behind the prefix. */
function countersOf<Name extends string>(
  prefix: string,
  helps: Record<Name, string>,
): Record<Name, MetricOptions> {
  const counters = Object.entries<string>(helps).map(([name, help]) => [
    name,
    counter(prefix + name, help, ofVrf),
  ]);
  return Object.fromEntries(counters) as Record<Name, MetricOptions>;
}

export type BgpMetrics = MetricsOf<typeof bgpMetrics>;
