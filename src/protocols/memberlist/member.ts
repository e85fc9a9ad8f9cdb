/** A member of the ring, as one speaker knows it. */

import type { SuspectOrDead, Alive, PushPullNode } from "./codec/index.ts";

export type AliveMessage = Alive;
export type SuspectMessage = SuspectOrDead & { readonly kind: "suspect" };
export type DeadMessage = SuspectOrDead & { readonly kind: "dead" };

export const memberStates = ["alive", "suspect", "dead", "left"] as const;
export type MemberState = (typeof memberStates)[number];

export interface Member {
  /** The Kubernetes node name, byte for byte (ML-151). */
  readonly name: string;
  /** 4 or 16 bytes. An IPv4 address that is mapped into 16 bytes is another address (ML-27b). */
  readonly addr: Uint8Array;
  /** The address as text, for sending packets. */
  readonly address: string;
  readonly port: number;
  /** Metadata that the member announces, at most 512 bytes. */
  readonly meta: Uint8Array;
  /** Protocol versions: pmin, pmax, pcur, dmin, dmax, dcur (ML-27c). Empty if the member did not announce any. */
  readonly vsn: Uint8Array;
  readonly incarnation: number;
  readonly state: MemberState;
  /** When the state last changed, on the clock of this speaker. */
  readonly changedMs: number;
}

/** An IP address as text, and a port. */
export interface SocketAddress {
  readonly address: string;
  readonly port: number;
}

/** Whether the member may announce. A suspect may, until it is dead (ML-103). */
export function isUsable({ state }: Member): boolean {
  return state === "alive" || state === "suspect";
}

export function isGone({ state }: Member): boolean {
  return state === "dead" || state === "left";
}

/** The highest protocol version that the member speaks. */
export function protocolMax({ vsn }: Member): number {
  return vsn[1] ?? 0;
}

export function memberToPushPull(member: Member): PushPullNode {
  const { name, addr, port, meta, incarnation, vsn } = member;
  return {
    name,
    addr,
    port,
    meta,
    incarnation,
    state: memberStates.indexOf(member.state),
    // MetalLB speakers refuse the whole table if a member has no versions (ML-74).
    vsn: vsn.length >= 6 ? vsn : ourVersions,
  };
}

/** Protocol 2 out of 1 to 5, as every MetalLB speaker announces it (ML-27c). */
export const ourVersions = Uint8Array.of(1, 5, 2, 0, 0, 0);

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, index) => byte === b[index]);
}
