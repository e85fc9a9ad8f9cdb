/** The options, events and commands of the state machine of a BGP session. */
import type { Family, IpAddress } from "../ip/index.ts";
import type { Capabilities, Role } from "./capabilities.ts";
import type { Notice } from "./message.ts";
import type { AttemptFailure } from "./retry-delay.ts";
import type { RouteTable } from "./route-table.ts";
import type { Route } from "./update-message.ts";

/** How a connection failed before the first BGP message. */
export type ConnectionFailure = Exclude<AttemptFailure, "denied">;

export interface SessionSettings {
  /** The peer's address, for messages. */
  readonly peer: string;
  readonly localAsn: number;
  /** A number, or which kind of peer is accepted. */
  readonly peerAsn: number | "internal" | "external";
  readonly holdSeconds: number;
  readonly keepaliveSeconds?: number;
  /** A fixed time between attempts, which replaces the back-off. */
  readonly connectSeconds?: number;
  /** Undefined: the ID is derived from the connection (BGP-35). */
  readonly routerId?: IpAddress;
  readonly nodeName: string;
  /** The address families whose routes the session carries. */
  readonly families: readonly Family[];
  readonly hasPassword: boolean;
  /** The password begins or ends with white space, which is seldom meant. */
  readonly isPasswordPadded?: boolean;
  /** The role of this node (RFC 9234). Undefined: no role is sent. */
  readonly role?: Role;
  /** The restart time for graceful restart. Undefined: the peer drops the routes when the speaker stops. */
  readonly restartSeconds?: number;
}

export interface SessionOptions extends SessionSettings {
  /** Returns an addition to the reason of a failure, such as the source address of the connection. */
  readonly hint?: (failure: ConnectionFailure) => string;
  /** Between 0 and 1. */
  readonly random: () => number;
}

/** The speaker's end of a connection. */
export interface LocalEnd {
  readonly address: IpAddress;
  /** The other addresses of the same interface, the most lasting first. Routes of the other family use one as their next hop. */
  readonly others: readonly IpAddress[];
}

export type SessionEvent =
  | { readonly kind: "start" }
  | { readonly kind: "connected"; readonly local: LocalEnd }
  /** The connection could not be opened. `why` is a text for the user. */
  | { readonly kind: "failed"; readonly failure: ConnectionFailure; readonly why: string }
  | { readonly kind: "received"; readonly bytes: Uint8Array }
  | { readonly kind: "closed"; readonly why: string }
  | { readonly kind: "timer"; readonly name: SessionTimer }
  /** The peer reads too slowly, or has caught up. */
  | { readonly kind: "writable"; readonly isWritable: boolean }
  | SpeakerOrder;

/** The events that do not come from the connection. */
export type SpeakerOrder =
  /** All routes that the peer is to have. */
  | {
      readonly kind: "routes";
      readonly routes: readonly Route[] | RouteTable;
      /** Default: true. False: the speaker has just started, and does not know all Services yet. */
      readonly areAll?: boolean;
    }
  /** The addresses of the connection's interface have changed. */
  | { readonly kind: "addresses"; readonly others: readonly IpAddress[] }
  /** The node no longer has the address of the connection. */
  | { readonly kind: "source-lost" }
  /** Settings that need no new OPEN; see `Session.fits`. */
  | { readonly kind: "settings"; readonly settings: SessionSettings }
  /** BFD has lost the peer (RFC 9384). */
  | { readonly kind: "lost" }
  /** Ends the session for good. Undefined: the peer keeps the routes for a while (graceful restart). */
  | { readonly kind: "stop"; readonly notice: Notice | undefined };

export type SessionTimer = "open" | "hold" | "keepalive" | "retry" | "send-hold" | "end-of-rib";

export type SessionCommand =
  | { readonly kind: "connect" }
  | { readonly kind: "send"; readonly bytes: Uint8Array }
  | { readonly kind: "close" }
  | { readonly kind: "set-timer"; readonly name: SessionTimer; readonly ms: number }
  | { readonly kind: "cancel-timer"; readonly name: SessionTimer }
  | {
      readonly kind: "log";
      readonly level: "info" | "warn";
      readonly fields: Readonly<Record<string, unknown>>;
    };

/**
 * A session waits for its next attempt in `active` if the connection failed, and in `idle` if BGP ended it. It accepts no
 * connection in either (BGP-87), so a collision can only arise at the router, which reports it by NOTIFICATION 6/7.
 */
export type SessionState =
  | "idle"
  | "connect"
  | "active"
  | "open-sent"
  | "open-confirm"
  | "established";

/** `refused`: nothing listens on the router's port. `otherSpeaker`: the router has a session with another program of this node. */
export type SessionFailure = "refused" | "otherSpeaker" | "other";

export interface SessionStatus {
  readonly state: SessionState;
  /** The time when the session last came up or went down. */
  readonly sinceMs: number;
  /** Why there is no session, or why the last one ended; undefined: none ended. */
  readonly lastError: string | undefined;
  /** The cause of `lastError`. */
  readonly lastFailure: SessionFailure | undefined;
  readonly prefixesWanted: number;
  readonly prefixesSent: number;
  /** The number of prefixes that the peer sent back, which proves that it accepted them. */
  readonly prefixesTaken: number;
  /** Why the peer does not get all prefixes, in words. */
  readonly notSent: string | undefined;
  /** The families that have routes, and that the session does not carry. */
  readonly familiesNotSent: readonly Family[];
  readonly peerCapabilities: Capabilities | undefined;
  readonly holdSeconds: number | undefined;
}

/** The numbers of messages since the session was configured. */
export interface SessionCounts {
  opensSent: number;
  opensReceived: number;
  updatesSent: number;
  updatesReceived: number;
  keepalivesSent: number;
  keepalivesReceived: number;
  notificationsSent: number;
  notificationsReceived: number;
  refreshesReceived: number;
}
