/** BGP as a protocol: each node with a matching advertisement sends its peers routes to the addresses of a Service. */
import {
  type BfdProfile,
  type BgpAdvertisement,
  type Config,
  isInternalPeer,
  matchesAnySelector,
  type Peer,
} from "../../model/config/index.ts";
import {
  type BgpPath,
  bgpAdvertisementsFor,
  bgpPaths,
  carriesFamily,
  isBgpRefusal,
  isLastResort,
  lastResort,
  legacyBgpAdvertisementsFor,
  PathsByPeer,
  PeerGroups,
} from "../routes/index.ts";
import { Balancers } from "../balancing/index.ts";
import { hasTerminatingPod, isEvacuated, PodRules, unfitness } from "../election/index.ts";
import type { Family, Prefix } from "../../protocols/ip/index.ts";
import type { Node } from "../../model/kube/index.ts";
import type { AnnouncementDecision, Protocol, Review } from "./protocol.ts";
import type { AnnounceableService, KnownService } from "./known-service.ts";
import { PrefixLimits, type WantedRoutes } from "./prefix-limits.ts";
import { prefixLimitReached } from "./service-events.ts";
import type { SpeakerEvent } from "./speaker-messages.ts";
import type { BgpCommand } from "./protocol-commands.ts";
import type { ServiceAnnouncement } from "../../model/status/index.ts";

export interface BgpOptions {
  readonly nodeName: string;
  /** `--ignore-exclude-lb` */
  readonly ignoresExcludeLabel: boolean;
  /** The BGP implementation, which decides the families of a session. Default: `native`. */
  readonly bgpType?: string;
}

/** The routes for each peer, by its name. */
export type BgpRoutes = ReadonlyMap<string, readonly BgpPath[]>;
export type BgpDecision = AnnouncementDecision<BgpRoutes, BgpCommand>;

const noPeers: readonly Peer[] = [];
const noConfig = { peers: noPeers };
const noRoutes: BgpRoutes = new Map();
const noProfiles: ReadonlyMap<string, BfdProfile> = new Map();

export class BgpProtocol implements Protocol<BgpRoutes, BgpCommand> {
  readonly name = "bgp";
  readonly #options: BgpOptions;
  /** This node's object; undefined until it was listed. */
  #node: Node | undefined;
  /** Peers with which this node has a session. */
  #peers: readonly Peer[] = noPeers;
  /** Derived from them when it is first needed. */
  #sessions: readonly Session[] | undefined;
  /** How advertisements divide them, by the numbers of the sets of peers that the advertisements name. */
  readonly #divisions = new Map<string, Division>();
  readonly #setNumbers = new Map<BgpAdvertisement["peers"], number>();
  #bfdProfiles = noProfiles;
  #bgpExtras = "";
  #standbyPrepends: Config["standbyPrepends"];
  #reported: readonly Peer[] = noPeers;
  readonly #limits = new PrefixLimits();
  #isCompared = false;
  #wanted = new WeakMap<KnownService, Comparison>();
  #podRules = new PodRules();
  /** The Services whose routes depend on the members of the ring. */
  readonly #dependOnRing = new Set<string>();

  constructor(options: BgpOptions) {
    this.#options = options;
  }

  /** BGP-25: of all Node objects only that of this node matters. */
  take(event: SpeakerEvent, config: Config | undefined): Review | undefined {
    if (["service", "endpoints", "synced"].includes(event.kind)) this.#isCompared = false;
    if (event.kind === "config") {
      this.#forget();
      this.#follow(config);
      this.#standbyPrepends = config?.standbyPrepends;
    }
    if (event.kind === "members") {
      this.#podRules = podRulesOf(event);
      if (this.#dependOnRing.size === 0) return undefined;
      this.#forget();
      return { services: [...this.#dependOnRing], cause: "ring" };
    }
    if (event.kind !== "node" || event.name !== this.#options.nodeName) return undefined;
    const before = this.#nodeFacts();
    this.#node = event.node;
    this.#follow(config);
    // Most changes of a Node object are heartbeats.
    const now = this.#nodeFacts();
    if (now.every((peer, at) => peer === before[at])) return undefined;
    this.#forget();
    return { services: "all", cause: "node" };
  }

  /** Drops the cached routes, as those of any Service may have changed. */
  #forget(): void {
    this.#isCompared = false;
    this.#wanted = new WeakMap();
  }

  /** All that decisions take from the Node object. */
  #nodeFacts(): readonly unknown[] {
    const node = this.#node;
    const obstacle = node && unfitness(node, this.#options.ignoresExcludeLabel);
    return [obstacle, isEvacuated(node), this.#peers, this.#isDrained()];
  }

  /** Whether the node is cordoned and a peer drains on that. */
  #isDrained(): boolean {
    return this.#peers.some((peer) => isLastResort(peer, this.#node));
  }

  #follow({
    peers: all,
    bfdProfiles = noProfiles,
    bgpExtras = "",
  }: Pick<Config, "peers" | "bfdProfiles" | "bgpExtras"> = noConfig) {
    // BGP-9: while the Node object is not known, the node counts as having no labels.
    const labels = this.#node?.metadata.labels ?? {};
    const peers = all.filter(({ nodeSelectors }) => matchesAnySelector(nodeSelectors, labels));
    const isSame =
      peers.length === this.#peers.length &&
      peers.every((peer, at) => peer === this.#peers[at]) &&
      bfdProfiles === this.#bfdProfiles &&
      bgpExtras === this.#bgpExtras;
    if (!isSame) this.#peers = peers;
    if (!isSame) this.#limits.setPeers(peers);
    this.#sessions = undefined;
    this.#divisions.clear();
    this.#setNumbers.clear();
    this.#bfdProfiles = bfdProfiles;
    this.#bgpExtras = bgpExtras;
  }

  report(): readonly BgpCommand[] {
    if (this.#reported === this.#peers) return [];
    this.#reported = this.#peers;
    const bfdProfiles = this.#bfdProfiles;
    const bgpExtras = this.#bgpExtras;
    return [{ kind: "peers", peers: this.#peers, bfdProfiles, bgpExtras }];
  }

  /** Which Services a router with a limit gets depends on all of them. */
  get decidesTogether(): boolean {
    return this.#limits.areSet;
  }

  compare(services: () => Iterable<AnnounceableService>): Iterable<string> {
    if (this.#isCompared) return [];
    this.#isCompared = true;
    const all = this.#limits.areSet ? [...services()] : [];
    return this.#limits.compare(all.map((service) => this.#wantedBy(service)));
  }

  /** The result is cached, as most Services have not changed since the last comparison. */
  #wantedBy(announced: AnnounceableService): WantedRoutes {
    const { key, service, endpoints, pool } = announced;
    const known = this.#wanted.get(service);
    if (known?.endpoints === endpoints && known.pool === pool) return known.wanted;
    const routes = this.#routesTo(announced);
    const wanted = {
      key,
      createdAt: service.createdAt,
      routes: "reason" in routes ? noRoutes : routes,
    };
    this.#wanted.set(service, { endpoints, pool, wanted });
    return wanted;
  }

  decide(service: AnnounceableService): BgpDecision {
    const { key, service: known, endpoints } = service;
    if (service.isForEgressOnly || hasTerminatingPod(known.view, endpoints))
      this.#dependOnRing.add(key);
    else this.#dependOnRing.delete(key);
    const wanted = this.#routesTo(service);
    if ("reason" in wanted) return { kind: "withdraw", ...wanted };
    const limits = this.#limits.limitsFor(key).filter(([peer]) => wanted.has(peer));
    const routes = wanted.without(limits.map(([peer]) => peer));
    const commands = limits.map(([peer, limit]) => {
      const at = { node: this.#options.nodeName, peer, limit };
      return { kind: "record-event", note: prefixLimitReached(known.reference, at) } as const;
    });
    const isKept = routes.size === 0 && commands.length > 0;
    return isKept
      ? { kind: "withdraw", reason: "prefixLimitReached", commands }
      : { kind: "announce", payload: routes, commands };
  }

  release(key: string): readonly BgpCommand[] {
    this.#dependOnRing.delete(key);
    return [];
  }

  /**
   * Whether routers are to prefer other nodes, because the pods of this one terminate (FWD-14). It keeps its routes, as only
   * the routers know whether they have another. A balanced Service needs no move.
   */
  isLeftBy({ service, endpoints, needsNoPod, generation }: AnnounceableService): boolean {
    if (needsNoPod || generation === "legacy") return false;
    const staying = this.#podRules.stayingNodes(service.view, endpoints);
    return staying?.includes(this.#options.nodeName) === false;
  }

  statusOf(routes: BgpRoutes): ServiceAnnouncement {
    return { peers: PathsByPeer.from(routes).groups.names };
  }

  /** Returns the routes by the name of the peer, or the reason why this node announces nothing. */
  #routesTo(service: AnnounceableService): PathsByPeer | Withdrawal {
    const { generation, service: known, pool, endpoints, ips } = service;
    const isForEgressOnly = this.#podRules.announcesUnready ? service.isForEgressOnly : undefined;
    const { nodeName, ignoresExcludeLabel } = this.#options;
    const candidacy = {
      service: known.view,
      pool,
      endpoints,
      isForEgressOnly,
      ignoresExcludeLabel,
    };
    const isLegacy = generation === "legacy";
    const found = isLegacy
      ? legacyBgpAdvertisementsFor(candidacy, nodeName, this.#node)
      : bgpAdvertisementsFor(candidacy, nodeName, this.#node);
    if (isBgpRefusal(found)) {
      const { reason, text: detail } = found;
      // Users set that label before they work on a node: clients have time to use others.
      if (reason === "nodeLabeledExcludeBalancers") return { reason, detail, isHandedOver: true };
      // The next node may still wait for its kube-proxy (BGP-89).
      const passesOn =
        reason === "noLocalEndpoints" && this.#podRules.passesOn(nodeName, known.view, endpoints);
      return { reason, detail, isHandedOver: passesOn };
    }
    // OLD-3: v0.9.5 announces only IPv4 addresses by BGP.
    const spoken = isLegacy ? ips.filter(({ family }) => family === 4) : ips;
    // With the policy Cluster every node spreads its traffic over all endpoints, so all nodes are worth the same.
    const isWeighted =
      known.view.externalTrafficPolicy === "Local" &&
      found.some((advertisement) => advertisement.isWeighted);
    const localEndpoints = isWeighted
      ? endpoints.filter((endpoint) => endpoint.nodeName === nodeName)
      : undefined;
    const isLeft = this.isLeftBy(service);
    return this.#routesByPeer(
      found,
      (forPeer, { families, isLast, isInternal, standbyPrepends }) => {
        const carried = spoken.filter(({ family }) => families.includes(family));
        const context = { isInternal, standbyPrepends, localEndpoints };
        const paths = bgpPaths(carried, forPeer, generation, context);
        if (isLast) return paths.map(lastResort);
        return isLeft
          ? paths.map((path) => (isHost(path.prefix) ? lastResort(path) : path))
          : paths;
      },
    );
  }

  /** Peers share their lists of paths, as most get the same and there may be hundreds. */
  #routesByPeer(
    found: readonly BgpAdvertisement[],
    pathsFor: (forPeer: readonly BgpAdvertisement[], session: Session) => readonly BgpPath[],
  ): PathsByPeer {
    const { groups, firsts } = this.#divisionBy(found);
    const lists = firsts.map((session) => {
      const forPeer = found.filter((advertisement) => isFor(advertisement, session));
      return pathsFor(forPeer, session);
    });
    return new PathsByPeer(groups, lists).withoutEmpty();
  }

  #divisionBy(found: readonly BgpAdvertisement[]): Division {
    const sets = this.#setNumbers;
    for (const { peers } of found) if (!sets.has(peers)) sets.set(peers, sets.size);
    const key = found.map(({ peers }) => sets.get(peers)).join();
    this.#sessions ??= this.#peers.map((peer) => this.#sessionWith(peer));
    const division = this.#divisions.get(key) ?? divide(this.#sessions, found);
    this.#divisions.set(key, division);
    return division;
  }

  #sessionWith(peer: Peer): Session {
    const facts = {
      families: ([4, 6] as const).filter((family) =>
        carriesFamily(peer, family, this.#options.bgpType),
      ),
      isLast: isLastResort(peer, this.#node),
      isInternal: isInternalPeer(peer),
      standbyPrepends: this.#standbyPrepends?.get(peer.name),
    };
    return { ...facts, peer: peer.name, kind: JSON.stringify(facts) };
  }
}

/** The peers that get the same paths from some advertisements, with the first session of each group. */
interface Division {
  readonly groups: PeerGroups;
  readonly firsts: readonly Session[];
}

function divide(sessions: readonly Session[], found: readonly BgpAdvertisement[]): Division {
  const numbers = new Map<string, number>();
  const firsts: Session[] = [];
  const peers = sessions.map((session) => {
    const key = `${session.kind} ${found.map((advertisement) => isFor(advertisement, session)).join()}`;
    if (!numbers.has(key)) numbers.set(key, firsts.push(session) - 1);
    return [session.peer, numbers.get(key)!] as const;
  });
  return { groups: new PeerGroups(peers), firsts };
}

function isFor({ peers }: BgpAdvertisement, { peer }: Session): boolean {
  return peers?.has(peer) ?? true;
}

type Members = Extract<SpeakerEvent, { kind: "members" }>;

/** A plan gives the same event to the protocol of each node, which would take quadratic time. */
const knownRules = new WeakMap<Members, PodRules>();

function podRulesOf(members: Members): PodRules {
  const rules =
    knownRules.get(members) ??
    new PodRules(members, new Balancers(members.alive, members.forwarding));
  knownRules.set(members, rules);
  return rules;
}

/** A shorter prefix carries the traffic of other Services too. */
function isHost({ family, bits }: Prefix): boolean {
  return bits === (family === 4 ? 32 : 128);
}

/** What the routes for a peer depend on, apart from the Service. */
interface Session {
  readonly peer: string;
  /** Equal for peers that have the same facts below. */
  readonly kind: string;
  readonly families: readonly Family[];
  readonly isLast: boolean;
  readonly isInternal: boolean;
  readonly standbyPrepends: number | undefined;
}

/** The routes of a Service for each peer, with the inputs from which they were computed. */
interface Comparison extends Pick<AnnounceableService, "endpoints" | "pool"> {
  readonly wanted: WantedRoutes;
}

interface Withdrawal {
  readonly reason: string;
  readonly detail: string;
  readonly isHandedOver: boolean;
}
