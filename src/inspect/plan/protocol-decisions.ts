/**
 * Computes the decisions of protocols other than layer 2 and BGP on each node, with the code that the speaker of the
 * node runs.
 */
import {
  type AnnounceableService,
  atStart,
  type Protocol,
  startProtocol,
} from "../../announce/announcing/index.ts";
import type { Config } from "../../model/config/index.ts";
import type { Node } from "../../model/kube/index.ts";

/** A protocol as the speaker of the node runs it. */
export type ProtocolOnNode = (nodeName: string) => Protocol;

export interface NodeDecision {
  readonly node: string;
  readonly announces: boolean;
  /** The reason as one word, as in the log; null if the node announces the Service. */
  readonly reason: string | null;
}

export type ProtocolDecisions = Readonly<Record<string, readonly NodeDecision[]>>;

interface Cluster {
  readonly config: Config;
  readonly nodes: ReadonlyMap<string, Node>;
  readonly services: () => Iterable<AnnounceableService>;
}

/** By the name of the protocol. */
export function decisionsOf(
  protocols: readonly ProtocolOnNode[],
  cluster: Cluster,
): (service: AnnounceableService) => ProtocolDecisions {
  const running = [...cluster.nodes.keys()]
    .sort()
    .flatMap((node) =>
      protocols.map((protocolOn) => ({ node, protocol: startProtocol(protocolOn(node), cluster) })),
    );
  const byName = [...Map.groupBy(running, ({ protocol }) => protocol.name)];
  return (service) => {
    const decide = ({ node, protocol }: (typeof running)[number]): NodeDecision => {
      const decision = protocol.decide(service, atStart);
      const reason = decision.kind === "withdraw" ? decision.reason : null;
      return { node, announces: reason === null, reason };
    };
    return Object.fromEntries(byName.map(([name, all]) => [name, all.map(decide)]));
  };
}
