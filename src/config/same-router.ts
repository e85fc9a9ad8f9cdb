/** Warns of BGPPeers that give one node two sessions with one router (HINT-7). With FRR that is an error (CFG-26). */
import { formatAddress } from "../ip/index.ts";
import type { BGPPeer } from "../kube/index.ts";
import type { Peer } from "./config.ts";
import { type FindingList, nameOf } from "./finding-list.ts";
import type { LabelIndex } from "./label-index.ts";
import { shareName } from "./node-names.ts";
import { isSameValue } from "./same-value.ts";

/** The lists of peers that name one router. Unnumbered peers are in none. */
export function peersByRouter(peers: readonly Peer[]): readonly (readonly Peer[])[] {
  const byRouter = Map.groupBy(peers, ({ address, port, vrf = "" }) =>
    address === undefined ? undefined : `${formatAddress(address)} ${port} ${vrf}`,
  );
  byRouter.delete(undefined);
  return [...byRouter.values()].filter(({ length }) => length > 1);
}

/** The later of two `objects` gets the warning: for a webhook that is the one under review. */
export function warnOfSameRouter(
  objects: readonly BGPPeer[],
  { peers, nodes }: { readonly peers: readonly Peer[]; readonly nodes: LabelIndex },
  findings: FindingList,
): void {
  const places = new Map(objects.map((object, at) => [nameOf(object), at]));
  const placeOf = ({ name }: Peer): number => places.get(name) ?? 0;
  for (const ofRouter of peersByRouter(peers)) {
    const earlier: Selection[] = [];
    for (const peer of ofRouter.toSorted((a, b) => placeOf(a) - placeOf(b))) {
      const selection = { peer, nodes: nodes.namesMatching(peer.nodeSelectors) };
      const other = earlier.find((one) => overlap(one, selection))?.peer;
      earlier.push(selection);
      const object = objects[placeOf(peer)];
      if (other?.address === undefined || object === undefined) continue;
      findings.begin("BGPPeer", object).add({
        code: "HINT-7",
        severity: "warning",
        path: "spec.peerAddress",
        message: `BGPPeer "${other.name}" is for the same router, ${formatAddress(other.address)}, and from the same nodes: a router keeps one session with each node`,
        fix: "remove one of them, or let their nodeSelectors select different nodes",
      });
    }
  }
}

interface Selection {
  readonly peer: Peer;
  /** The known nodes that have the peer. */
  readonly nodes: ReadonlySet<string>;
}

/** Files often have no Nodes. Some selectors overlap whatever the nodes are. */
function overlap(a: Selection, b: Selection): boolean {
  if (shareName(a.nodes, b.nodes)) return true;
  const [ofA, ofB] = [a.peer.nodeSelectors, b.peer.nodeSelectors];
  return ofA.some((one) =>
    ofB.some((other) => one.length === 0 || other.length === 0 || isSameValue(one, other)),
  );
}
