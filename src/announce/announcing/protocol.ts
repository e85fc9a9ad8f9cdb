/**
 * A protocol, such as layer 2, brings traffic for the addresses of Services to a node. The speaker knows which Services
 * have addresses that it may announce. For each of them a protocol decides whether this node announces it, or why not.
 */
import type { Config } from "../../model/config/index.ts";
import type { AddressMove } from "../../model/speaker-api/index.ts";
import type { EventNote } from "../../model/kube/index.ts";
import type { ServiceAnnouncement } from "../../model/status/index.ts";
import type { Announcement } from "./announcement-table.ts";
import type { AnnounceableService } from "./known-service.ts";
import type { SpeakerCommand, SpeakerEvent } from "./speaker-messages.ts";

/** The event that caused a new decision about a Service. */
export type PassCause =
  | "ring"
  | "link"
  /** A speaker has gone or come back, while its node stays. */
  | "absence"
  | "claims"
  /** The first MetalLB speaker joined, or the last one left: claims became invalid or valid. */
  | "order"
  | "node"
  | "configuration"
  | "endpoints"
  | "service";

export interface Occasion {
  readonly cause: PassCause;
  /** This node's current announcement by the protocol. */
  readonly announced: Announcement | undefined;
  /** The current announcement has other addresses, so it ends with any decision. */
  readonly isChanged: boolean;
}

interface Consequences<Own> {
  /** The address moved from or to another node, and this node is to report it. */
  readonly move?: AddressMove;
  /** Further commands for other parts of the speaker. */
  readonly commands?: readonly (SpeakerCommand | Own)[];
}

export type AnnouncementDecision<Payload, Own> = Consequences<Own> &
  (
    | {
        readonly kind: "announce";
        readonly payload: Payload;
        /** Events on the Service. */
        readonly notes?: readonly EventNote[];
      }
    | {
        readonly kind: "withdraw";
        /** The reason for the log, in one word. */
        readonly reason: string;
        /** The reason as a sentence for users. */
        readonly detail?: string;
        /** Another node takes over. This one goes on to answer until the other has begun. */
        readonly isHandedOver?: boolean;
      }
  );

/** Services that need a new decision after an event. */
export interface Review {
  /** "all": Services that other nodes announce come first. */
  readonly services: Iterable<string> | "all";
  readonly cause: PassCause;
}

/**
 * `Payload`: what the protocol's edge needs for an announcement besides the addresses. `Own`: the commands that only this
 * protocol has. The speaker passes both on without looking into them.
 */
export interface Protocol<Payload = unknown, Own = unknown> {
  /** The name in logs, events and metrics, and in a ConfigMap's `protocol`. */
  readonly name: string;
  /** True: one node at a time announces an address. */
  readonly hasOneOwner?: boolean;
  /** Decides whether this node announces the Service. */
  decide(service: AnnounceableService, occasion: Occasion): AnnouncementDecision<Payload, Own>;
  /** What the Service's status object shows of an announcement. Undefined: there is to be no such object. */
  statusOf?(payload: Payload): ServiceAnnouncement | undefined;
  /** Called for a Service that was deleted, or that this protocol does not announce. */
  release?(key: string, reason: string): readonly (SpeakerCommand | Own)[];
  /** Takes every event before the speaker acts on it. Returns the Services that need a new decision. */
  take?(event: SpeakerEvent, config: Config | undefined): Review | undefined;
  /** True: decisions depend on each other, so the speaker decides once for all events that arrive together. */
  readonly decidesTogether?: boolean;
  /** Called before a pass with all Services. Returns those that need a new decision because of the others. */
  compare?(services: () => Iterable<AnnounceableService>): Iterable<string>;
  /** Log lines and events about the protocol as a whole; called after each event. */
  report?(): readonly (SpeakerCommand | Own)[];
}
