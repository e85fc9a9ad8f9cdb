/** The exchange of tables (push-pull): the table that is sent, and the use of the received one (ML-70 to ML-74). */

import {
  type DeadMessage,
  type Member,
  memberStates,
  memberToPushPull,
  type SuspectMessage,
} from "./member.ts";
import type { Alive, PushPull, PushPullNode } from "./codec/index.ts";

/** All members with their states, including suspect, dead and left ones (ML-71). */
export function ownState(
  members: Iterable<Member>,
  isJoin: boolean,
  userState: Uint8Array = new Uint8Array(),
): PushPull {
  const nodes = [...members].map(memberToPushPull);
  return { kind: "push-pull", isJoin, nodes, userState };
}

/**
 * The reason why two tables cannot be merged, or undefined. Each member must speak a version that all living members
 * understand (ML-74).
 */
export function versionConflict(
  local: Iterable<Member>,
  remote: readonly PushPullNode[],
): string | undefined {
  const all = [
    ...remote.map(({ name, vsn, state }) => ({ name, vsn, isAlive: state === 0 })),
    ...[...local].map(({ name, vsn, state }) => ({ name, vsn, isAlive: state === "alive" })),
  ];
  const alive = all.filter(({ vsn, isAlive }) => isAlive && vsn.length >= 6);
  for (const [what, offset] of [
    ["protocol", 0],
    ["delegate", 3],
  ] as const) {
    const min = Math.max(0, ...alive.map(({ vsn }) => vsn[offset]!));
    const max = Math.min(255, ...alive.map(({ vsn }) => vsn[offset + 1]!));
    for (const { name, vsn } of all) {
      const version = vsn[offset + 2] ?? 0;
      if (version >= min && version <= max) continue;
      return `member "${name}" speaks ${what} version ${version}, the others ${min} to ${max}`;
    }
  }
  return undefined;
}

/**
 * A member of a received table as a message (ML-73). "Dead" in a table is not believed: it becomes a suspicion of this
 * speaker, which the member can refute.
 */
export function messageOfNode(
  entry: PushPullNode,
  self: string,
): Alive | SuspectMessage | DeadMessage | undefined {
  const { name: node, incarnation, addr, port, meta, vsn } = entry;
  switch (memberStates[entry.state]) {
    case "alive":
      return { kind: "alive", incarnation, node, addr, port, meta, vsn };
    case "left":
      return { kind: "dead", incarnation, node, from: node };
    case "dead":
    case "suspect":
      return { kind: "suspect", incarnation, node, from: self };
    default:
      return undefined;
  }
}
