/**
 * Dead members that may come back. This speaker sends them a packet now and then, to notice that a partition has
 * healed.
 */

import type { SocketAddress } from "../../memberlist/index.ts";

interface DeadMember {
  readonly address: SocketAddress;
  readonly sinceMs: number;
  attemptedMs: number;
  /** When this speaker last asked for its hardware address. */
  resolvedMs: number;
}

export interface ReconnectAttempt {
  readonly to: SocketAddress;
  /** Ask for its hardware address as well. */
  readonly resolves: boolean;
}

/** Below the interval of heartbeats, so that every heartbeat may come with an attempt to reach the member. */
const attemptIntervalMs = 150;
/** If many members are dead, they take turns. */
const maxAttemptsPerHeartbeat = 3;
/**
 * With every other heartbeat, so that a member that comes back is reached within 0.4 s. The kernel asks for its
 * hardware address only once a second. Each request is a broadcast, so after an hour the kernel's own requests have
 * to do.
 */
const resolveIntervalMs = 350;
const resolvePeriodMs = 3_600_000;
/** A node that was away for longer comes back through the list of pods (ML-153). */
const forgottenAfterMs = 24 * 3_600_000;
const maxMembers = 2000;

export class DeadMembers {
  readonly #members = new Map<string, DeadMember>();

  has(name: string): boolean {
    return this.#members.has(name);
  }

  add(name: string, address: SocketAddress, nowMs: number): void {
    if (this.#members.size >= maxMembers) return;
    this.#members.set(name, { address, sinceMs: nowMs, attemptedMs: nowMs, resolvedMs: nowMs });
  }

  delete(name: string): boolean {
    return this.#members.delete(name);
  }

  /** Forgets members whose address belongs to no pod any more: they do not come back. */
  keepAddresses(addresses: ReadonlySet<string>): void {
    for (const [name, { address }] of this.#members) {
      if (!addresses.has(address.address)) this.#members.delete(name);
    }
  }

  names(): IterableIterator<string> {
    return this.#members.keys();
  }

  /** Makes all attempts due, because a link has returned. */
  retryNow(): void {
    for (const member of this.#members.values()) {
      member.attemptedMs = Number.NEGATIVE_INFINITY;
      member.resolvedMs = Number.NEGATIVE_INFINITY;
    }
  }

  /** The attempts that are due for the members in `names`, the longest waiting first. */
  due(names: ReadonlySet<string>, nowMs: number): ReconnectAttempt[] {
    const attempts: ReconnectAttempt[] = [];
    for (const [name, member] of this.#members) {
      if (attempts.length === maxAttemptsPerHeartbeat) break;
      if (nowMs - member.sinceMs > forgottenAfterMs) {
        this.#members.delete(name);
        continue;
      }
      if (!names.has(name)) continue;
      if (nowMs - member.attemptedMs < attemptIntervalMs) continue;
      member.attemptedMs = nowMs;
      attempts.push({ to: member.address, resolves: takeResolveTurn(member, nowMs) });
      // It goes to the end of the map, so that all members have their turn.
      this.#members.delete(name);
      this.#members.set(name, member);
    }
    return attempts;
  }
}

function takeResolveTurn(member: DeadMember, nowMs: number): boolean {
  const isRecent = nowMs - member.sinceMs < resolvePeriodMs;
  const intervalMs = isRecent ? resolveIntervalMs : Number.POSITIVE_INFINITY;
  const isDue = nowMs - member.resolvedMs >= intervalMs;
  if (isDue) member.resolvedMs = nowMs;
  return isDue;
}
