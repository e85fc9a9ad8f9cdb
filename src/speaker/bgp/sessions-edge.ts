/** What the three implementations of BGP have in common: the speaker's own sessions, FRR and frr-k8s. */
import type { BgpRoutes } from "../../announce/announcing/index.ts";
import type { BfdProfile, Peer } from "../../model/config/index.ts";
import type { ProtocolEdge } from "../core/protocol-edge.ts";

export interface SessionsEdge extends ProtocolEdge<BgpRoutes> {
  /** Takes the peers with which this node is to have a session, and free text for FRR. */
  setPeers(peers: readonly Peer[], profiles: ReadonlyMap<string, BfdProfile>, extras: string): void;
}
