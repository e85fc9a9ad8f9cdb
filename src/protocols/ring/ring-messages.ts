/** The settings of a ring, the events that it takes, and the commands that it returns. */
import type { Holds } from "../../base/index.ts";
import type { GossipCommand, GossipEvent, GossipOptions } from "../memberlist/index.ts";
import type { AbsenceTimes } from "./absences.ts";
import type { ClaimChanges } from "./claim-gossip.ts";
import type { ClaimedAddressUse } from "./claims.ts";
import type { DeadNodeCommand } from "./dead-nodes.ts";
import type { NodeAnswer, ResolveCommand } from "./detector/detector-tools.ts";
import type { DetectorNews } from "./detector/detector.ts";
import type { PresenceCommand } from "./presence.ts";
import type { MetaFields } from "./speaker-meta.ts";

export interface RingOptions extends Omit<
  GossipOptions,
  "meta" | "extendSuspicion" | "isIsolated" | "isFresh" | "comparesTables" | "skipsProbes"
> {
  /** The time between two heartbeats; 0 switches the fast detector off. */
  readonly heartbeatMs: number;
  /**
   * The first sequence number of heartbeats and inquiries, from 0 to 2^32 - 1. It must be above all numbers of earlier
   * processes of this speaker, so that recorded packets do not count as new ones.
   */
  readonly firstSeq: number;
  /** Random bytes of this process. With them it sends short heartbeats, if the metadata of all members have `shortField`. */
  readonly shortSecret?: Uint8Array | undefined;
  /** Whether speakers find out together if a node died with its speaker. Default: false. */
  readonly findsDeadNodes?: boolean;
  /** Absent: nodes are not asked, and only members count in elections, as in MetalLB. */
  readonly absence?: AbsenceTimes | undefined;
  /** For a ring without `absence`. Absent: two missing heartbeats and an inquiry decide. */
  readonly failoverMs?: number;
  readonly holds?: Holds;
}

export type RingEvent =
  | GossipEvent
  /** The addresses of all speaker pods. */
  | { readonly kind: "addresses"; readonly addresses: ReadonlySet<string> }
  /** The interface with the address of this speaker can send again. */
  | { readonly kind: "link-returned" }
  /** The metadata that other speakers need about this one. The event may come before the start. */
  | { readonly kind: "meta"; readonly fields: MetaFields }
  | { readonly kind: "use"; readonly use: ClaimedAddressUse }
  /** Another part of the speaker has a user message for a member. */
  | { readonly kind: "send-message"; readonly member: string; readonly payload: Uint8Array }
  /** The answer to the command `check-node`. */
  | ({ readonly kind: "node-checked"; readonly node: string } & NodeAnswer)
  /** Answers to the commands `ask-node` and `ask-network`. */
  | { readonly kind: "node-answered"; readonly node: string }
  | { readonly kind: "network-answered" }
  /** Whether the Node object shows that the node shuts down or is removed. */
  | { readonly kind: "node-ending"; readonly node: string; readonly isEnding: boolean }
  /** This speaker is about to leave, and its node is not to keep its addresses. */
  | { readonly kind: "hand-over" }
  /** The command `node-dead` was carried out. */
  | { readonly kind: "node-marked"; readonly node: string };

export type RingCommand =
  | Exclude<
      GossipCommand,
      { kind: "user" | "user-state" | "ack-time" | "suspected" | "ping-answered" | "member" }
    >
  /** `silentMs`: the time since its last heartbeat; undefined if this speaker does not watch it. */
  | (Extract<GossipCommand, { kind: "member" }> & { readonly silentMs: number | undefined })
  | ResolveCommand
  /** A user message that is not about the ring. */
  | { readonly kind: "message"; readonly payload: Uint8Array }
  | { readonly kind: "detector-news"; readonly news: DetectorNews }
  | Exclude<DeadNodeCommand | PresenceCommand, GossipCommand>
  | ({ readonly kind: "claims" } & ClaimChanges);
