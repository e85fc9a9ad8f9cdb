/**
 * A protocol, such as layer 2, brings traffic for the addresses of Services to a node. The speaker knows which Services
 * have addresses that it may announce. For each of them a protocol decides whether this node announces it, or why not.
 */
import type { Config, Generation, Pool } from "../../model/config/index.ts";
import type { AddressMove, ServiceEndpoint } from "../election/index.ts";
import type { BgpPath } from "../routes/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";
import type { EventNote } from "../../model/kube/index.ts";
import type { KnownService } from "./known-service.ts";
import type { SpeakerCommand, SpeakerEvent } from "./speaker-messages.ts";

/** A Service of type LoadBalancer with addresses that this speaker may announce. */
export interface AnnounceableService {
  /** `namespace/name` */
  readonly key: string;
  readonly service: KnownService;
  /** The addresses in its status, in that order; never empty. */
  readonly ips: readonly IpAddress[];
  /** The pool that contains all addresses. */
  readonly pool: Pool;
  readonly generation: Generation;
  readonly endpoints: readonly ServiceEndpoint[];
}

/** What a node announces for a Service by one protocol. */
export interface Announcement {
  /** In the order of the Service's status. */
  readonly ips: readonly IpAddress[];
  readonly pool: string;
  /** The protocol's name. */
  readonly protocol: string;
  /** Names of interfaces that the advertisements list, including ones that this node does not have; undefined: all. */
  readonly interfaces: ReadonlySet<string> | undefined;
  /** BGP: the routes for each peer. */
  readonly routes?: ReadonlyMap<string, readonly BgpPath[]>;
}

/** The event that caused a new decision about a Service. */
export type PassCause =
  | "ring"
  | "link"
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

interface Consequences {
  /** The address moved from or to another node, and this node is to report it. */
  readonly move?: AddressMove;
  /** Further commands for other parts of the speaker. */
  readonly commands?: readonly SpeakerCommand[];
}

export type AnnouncementDecision = Consequences &
  (
    | {
        readonly kind: "announce";
        /** Names of interfaces on which to announce; undefined: all. */
        readonly interfaces?: ReadonlySet<string> | undefined;
        /** False: this node has none of those interfaces. Default: true. */
        readonly isReachable?: boolean;
        /** BGP: the routes for each peer. */
        readonly routes?: ReadonlyMap<string, readonly BgpPath[]>;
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

export interface Protocol {
  /** The name in logs, events and metrics, and in a ConfigMap's `protocol`. */
  readonly name: string;
  /** Decides whether this node announces the Service. */
  decide(service: AnnounceableService, occasion: Occasion): AnnouncementDecision;
  /** Called for a Service that was deleted, or that this protocol does not announce. */
  release?(key: string, reason: string): readonly SpeakerCommand[];
  /** Takes every event before the speaker acts on it. Returns the Services that need a new decision. */
  take?(event: SpeakerEvent, config: Config | undefined): Review | undefined;
  /** True: decisions depend on each other, so the speaker decides once for all events that arrive together. */
  readonly decidesTogether?: boolean;
  /** Called before a pass with all Services. Returns those that need a new decision because of the others. */
  compare?(services: () => Iterable<AnnounceableService>): Iterable<string>;
  /** Log lines and events about the protocol as a whole; called after each event. */
  report?(): readonly SpeakerCommand[];
}
