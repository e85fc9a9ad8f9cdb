/** The events and commands of the gossip state machine. */

import type { Outgoing } from "./broadcast-queue.ts";
import type { Member, SocketAddress } from "./member.ts";
import type { PacketMessage, StreamMessage } from "./codec/index.ts";

export type GossipEvent =
  | { readonly kind: "start" }
  | {
      readonly kind: "packet";
      readonly from: SocketAddress;
      readonly messages: readonly PacketMessage[];
    }
  /** The kernel refused the packet at once (ML-85). */
  | { readonly kind: "send-failed"; readonly to: SocketAddress }
  | { readonly kind: "timer"; readonly name: string }
  /** Exchange the tables with each of these addresses (ML-154). */
  | { readonly kind: "join"; readonly addresses: readonly SocketAddress[] }
  /** Another member opened a connection and sent this message. */
  | { readonly kind: "stream-message"; readonly stream: string; readonly message: StreamMessage }
  /** The answer on a connection that this speaker opened. */
  | { readonly kind: "stream-answer"; readonly stream: string; readonly message: StreamMessage }
  /** A connection that this speaker opened ended without an answer. */
  | { readonly kind: "stream-failed"; readonly stream: string; readonly error: string }
  /** Leave the ring. "departed" follows when all members had time to hear of it (ML-108). */
  | { readonly kind: "leave" };

export type MemberChange = "join" | "leave" | "update";

export type GossipCommand =
  | {
      readonly kind: "send";
      readonly to: SocketAddress;
      readonly messages: readonly Outgoing[];
      /** Whether the packet gets a checksum: not every version of memberlist reads one (ML-33). */
      readonly withChecksum: boolean;
    }
  /** Open a connection, send the message, wait up to `timeoutMs` for one answer, and close it. */
  | {
      readonly kind: "dial";
      readonly stream: string;
      readonly to: SocketAddress;
      readonly message: StreamMessage;
      readonly timeoutMs: number;
    }
  /** Answer on a connection that another member opened, and close it. Without a message it is only closed. */
  | {
      readonly kind: "answer";
      readonly stream: string;
      readonly message: StreamMessage | undefined;
    }
  /** Set a timer, or move the one that has the same name. */
  | { readonly kind: "set-timer"; readonly name: string; readonly ms: number }
  | { readonly kind: "cancel-timer"; readonly name: string }
  /** `reportedBy` is the member that found this one dead, or the member itself if it left. */
  | {
      readonly kind: "member";
      readonly change: MemberChange;
      readonly member: Member;
      readonly reportedBy: string | undefined;
    }
  /** A message of another metallb-ts speaker, which MetalLB speakers would ignore (ML-27d). */
  | { readonly kind: "user"; readonly from: SocketAddress; readonly payload: Uint8Array }
  /** The state that came with the table of another member; never empty. */
  | { readonly kind: "user-state"; readonly bytes: Uint8Array }
  /** The time that a member took to answer a ping. */
  | { readonly kind: "ack-time"; readonly name: string; readonly ms: number }
  /**
   * This speaker suspects the member. It did not answer a probe, or is suspect or dead in the table of another member.
   */
  | { readonly kind: "suspected"; readonly name: string }
  /** A ping of `Gossip.ping` was answered. */
  | { readonly kind: "ping-answered"; readonly name: string }
  /** All addresses of a join were tried. */
  | { readonly kind: "joined"; readonly reached: number; readonly failed: readonly FailedJoin[] }
  /** This speaker has left the ring and may end. */
  | { readonly kind: "departed" }
  | {
      readonly kind: "log";
      readonly level: "debug" | "info" | "warn";
      readonly fields: Readonly<Record<string, unknown>>;
    };

/** Gives a suspect more time: `waitMs`, or the shortest time of a suspicion. */
export interface SuspicionExtension {
  readonly commands: readonly GossipCommand[];
  readonly waitMs?: number;
}

export interface FailedJoin {
  readonly to: SocketAddress;
  readonly error: string;
}

export function setTimer(name: string, ms: number): GossipCommand {
  return { kind: "set-timer", name, ms: Math.max(0, ms) };
}

export function logLine(
  level: "debug" | "info" | "warn",
  fields: Readonly<Record<string, unknown>>,
): GossipCommand {
  return { kind: "log", level, fields };
}

export function memberChange(
  change: MemberChange,
  member: Member,
  reportedBy?: string,
): GossipCommand {
  return { kind: "member", change, member, reportedBy };
}
