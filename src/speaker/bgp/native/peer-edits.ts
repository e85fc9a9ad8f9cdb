/** Which session an edited BGPPeer continues, and when this node resets it if it must (BGP-20, BGP-125). */
import { isSameValue } from "../../../base/index.ts";
import { matchesAnySelector, type Peer } from "../../../model/config/index.ts";
import type { Labels } from "../../../model/kube/index.ts";
import { keepsSocket, peerText, settingsOf } from "../../peering/peer-settings.ts";
import { routerOf } from "./shared-sessions.ts";

/** Enough for a session to come back. GoBGP refuses a neighbour for 5 s after a reset. */
const turnMs = 8000;
/** In large clusters the turns are shorter, so that an edit is in force everywhere after this time. */
const allTurnsMs = 120_000;

/**
 * For each wanted peer, by its name, the name of the running peer whose session it takes over: the one with the same
 * router and source, so that a renamed BGPPeer keeps its session, else the one with the same name, else one with the same router.
 */
export function predecessors(
  running: readonly Peer[],
  wanted: readonly Peer[],
): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  const free = new Set(running);
  for (const keyOf of [routerOf, ({ name }: Peer): string => name, peerText]) {
    const byKey = new Map([...free].map((peer) => [keyOf(peer), peer]));
    for (const peer of wanted) {
      const before = found.has(peer.name) ? undefined : byKey.get(keyOf(peer));
      if (before !== undefined && free.delete(before)) found.set(peer.name, before.name);
    }
  }
  return found;
}

/** Whether two BGPPeers differ at most in what a session never sees, such as selectors. */
export function isSameSession(peer: Peer, other: Peer): boolean {
  const isSame = isSameValue(settingsOf(peer, ""), settingsOf(other, ""));
  return isSame && keepsSocket(peer, other, undefined);
}

/** The nodes that have the peer take turns in the order of their names. Each finds its own turn without asking the others. */
export function resetDelayMs(
  { nodeSelectors }: Peer,
  nodeName: string,
  nodes: ReadonlyMap<string, Labels>,
): number {
  const others = [...nodes].filter(
    ([name, labels]) => name !== nodeName && matchesAnySelector(nodeSelectors, labels),
  );
  const earlier = others.filter(([name]) => name < nodeName).length;
  return earlier === 0 ? 0 : earlier * Math.min(turnMs, allTurnsMs / others.length);
}
