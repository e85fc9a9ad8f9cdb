/** Groups of BGPPeers of which one session is enough on each node (BGP-146). */

/** Of the sessions of one node, those that are down while no session of their group is up. */
export function missingSessions<T extends { readonly group?: string | undefined }>(
  sessions: readonly T[],
  isUp: (session: T) => boolean,
): readonly T[] {
  const served = new Set(sessions.filter(isUp).flatMap(({ group }) => group ?? []));
  return sessions.filter(
    (session) => !isUp(session) && (session.group === undefined || !served.has(session.group)),
  );
}
