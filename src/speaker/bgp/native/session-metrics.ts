/** The metrics of all sessions, written anew at each scrape: series of peers that are gone vanish (BGP-105). */
import type { SessionCounts, SessionStatus } from "../../../protocols/bgp/index.ts";
import type { Peer } from "../../../model/config/index.ts";
import type { BgpMetrics } from "../metrics.ts";
import type { BfdSessionView } from "../bfd/bfd-thread.ts";
import { peerText } from "../../peering/peer-settings.ts";

interface SessionView {
  readonly peer: Peer;
  readonly status: SessionStatus;
  readonly counts: Readonly<SessionCounts>;
}

/** FRR's name for the default VRF. */
const defaultVrf = "default";

export function showSessions(metrics: BgpMetrics, sessions: readonly SessionView[]): void {
  const { sessionUp, updates, announcedPrefixes, pendingPrefixes, messages } = metrics;
  const all = [sessionUp, updates, announcedPrefixes, pendingPrefixes, ...Object.values(messages)];
  for (const metric of all) metric.reset();
  for (const { peer, status, counts } of sessions) {
    const labels = { peer: peerText(peer) };
    sessionUp.set(status.state === "established" ? 1 : 0, labels);
    updates.set(counts.updatesSent, labels);
    announcedPrefixes.set(status.prefixesSent, labels);
    pendingPrefixes.set(status.prefixesWanted, labels);
    for (const [name, count] of Object.entries(messagesOf(counts))) {
      const metric = messages[name as keyof BgpMetrics["messages"]];
      metric.set(count, { ...labels, vrf: peer.vrf ?? defaultVrf });
    }
  }
}

function messagesOf(counts: Readonly<SessionCounts>): Record<keyof BgpMetrics["messages"], number> {
  const { opensSent, updatesSent, keepalivesSent, notificationsSent } = counts;
  const { opensReceived, updatesReceived, keepalivesReceived } = counts;
  const others = counts.notificationsReceived + counts.refreshesReceived;
  return {
    opens_sent: opensSent,
    opens_received: opensReceived,
    notifications_sent: notificationsSent,
    updates_total_received: updatesReceived,
    keepalives_sent: keepalivesSent,
    keepalives_received: keepalivesReceived,
    // The speaker uses no routes of peers, so it never asks for a refresh.
    route_refresh_sent: 0,
    total_sent: opensSent + updatesSent + keepalivesSent + notificationsSent,
    total_received: opensReceived + updatesReceived + keepalivesReceived + others,
  };
}

export function showBfd(metrics: BgpMetrics, sessions: readonly BfdSessionView[]): void {
  const { bfdSessionUp, bfdCounts } = metrics;
  for (const metric of [bfdSessionUp, ...Object.values(bfdCounts)]) metric.reset();
  for (const { address: peer, vrf = defaultVrf, state, counts } of sessions) {
    const labels = { peer, vrf };
    bfdSessionUp.set(state === "up" ? 1 : 0, labels);
    bfdCounts.control_packet_input.inc(counts.controlReceived, labels);
    bfdCounts.control_packet_output.inc(counts.controlSent, labels);
    bfdCounts.echo_packet_input.inc(counts.echoesReceived, labels);
    bfdCounts.echo_packet_output.inc(counts.echoesSent, labels);
    bfdCounts.session_up_events.inc(counts.ups, labels);
    bfdCounts.session_down_events.inc(counts.downs, labels);
  }
}
