/** What the speaker of any node announces by BGP. Each node gets its own `BgpProtocol` when it is first asked about. */
import { andMore } from "../../base/index.ts";
import type { Config } from "../../model/config/index.ts";
import { whyNoLocalEndpoints } from "../election/index.ts";
import { type Node, quoted } from "../../model/kube/index.ts";
import { type BgpDecision, type BgpOptions, BgpProtocol, type BgpRoutes } from "./bgp-protocol.ts";
import type { AnnounceableService } from "./known-service.ts";
import { type ProtocolInput, startProtocol } from "./start-protocol.ts";

export interface BgpNodesInput
  extends Omit<BgpOptions, "nodeName">, Pick<ProtocolInput, "services" | "ring"> {
  readonly config: Config;
  readonly nodes: ReadonlyMap<string, Node>;
}

export interface NodeRoutes {
  /** By the name of the peer; empty if the node does not announce the Service. */
  readonly routes: BgpRoutes;
  /** Why there are no routes: the word of the speaker's log, and a sentence. */
  readonly refusal?: {
    readonly reason: string;
    readonly detail: string;
    /** Peers would get routes to an address of the other family. */
    readonly isOfFamily?: true;
  };
  /** A sentence for each peer that gets no route because of its limit of prefixes. */
  readonly heldBack: readonly string[];
}

const noRoutes: BgpRoutes = new Map();

export class BgpNodes {
  readonly #input: BgpNodesInput;
  readonly #protocols = new Map<string, BgpProtocol>();

  constructor(input: BgpNodesInput) {
    this.#input = input;
  }

  routesOf(nodeName: string, service: AnnounceableService): NodeRoutes {
    const decision = this.#protocolOf(nodeName).decide(service);
    const heldBack = (decision.commands ?? []).flatMap((command) =>
      command.kind === "record-event" ? command.note.message : [],
    );
    const routes = decision.kind === "announce" ? decision.payload : noRoutes;
    if (routes.size > 0) return { routes, heldBack };
    const refusal = refusalIn(decision, service, heldBack);
    const ofFamily = refusal.reason === "noPeer" && this.#familyRefusal(nodeName, service);
    return { routes, heldBack, refusal: ofFamily || refusal };
  }

  /** Finds the peers that lack only the family by a decision about any address of the other one. */
  #familyRefusal(nodeName: string, service: AnnounceableService): NodeRoutes["refusal"] {
    const { family } = service.ips[0]!;
    const other = { family: family === 4 ? 6 : 4, value: 0n } as const;
    const decision = this.#protocolOf(nodeName).decide({ ...service, ips: [other] });
    const peers = decision.kind === "announce" ? [...decision.payload.keys()] : [];
    if (peers.length === 0) return undefined;
    const detail = `the session with BGPPeer ${andMore(peers.map(quoted), 3)} carries no IPv${family} routes`;
    return { reason: "noPeer", detail, isOfFamily: true };
  }

  /** Whether routers are to prefer other nodes, because the pods of this one terminate (FWD-14). */
  isLeftBy(nodeName: string, service: AnnounceableService): boolean {
    return this.#protocolOf(nodeName).isLeftBy(service);
  }

  #protocolOf(nodeName: string): BgpProtocol {
    const known = this.#protocols.get(nodeName);
    if (known !== undefined) return known;
    const { config, nodes, services, ring = [], ...options } = this.#input;
    // BGP-25: other nodes do not matter to it, and all of them would take quadratic time.
    const node = nodes.get(nodeName);
    const input = {
      config,
      services,
      ring,
      nodes: node === undefined ? [] : [[nodeName, node] as const],
    };
    const protocol = startProtocol(new BgpProtocol({ ...options, nodeName }), input);
    this.#protocols.set(nodeName, protocol);
    return protocol;
  }
}

function refusalIn(
  decision: BgpDecision,
  { generation, ips, endpoints }: AnnounceableService,
  heldBack: readonly string[],
): NonNullable<NodeRoutes["refusal"]> {
  if (decision.kind === "withdraw") {
    const { reason, detail = heldBack.join("; ") } = decision;
    const cause = reason === "noLocalEndpoints" ? whyNoLocalEndpoints(endpoints) : undefined;
    return { reason, detail: cause ?? detail };
  }
  if (generation === "legacy" && ips.every(({ family }) => family === 6)) {
    return { reason: "notSupported", detail: "BGP of v0.9.5 advertises IPv4 only" };
  }
  const detail =
    "no BGP peer that the advertisements name has a session with this node for these addresses";
  return { reason: "noPeer", detail };
}
