/** Carries BGP announcements out: a session with each peer of this node, and all routes of Services in it. */
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { Announcement } from "../../announcing/index.ts";
import { capabilityWords, notice, type SessionStatus, shutdownData } from "../../bgp/index.ts";
import type { BfdState } from "../../bfd/index.ts";
import type { BfdProfile, Peer } from "../../config/index.ts";
import type { IpAddress } from "../../ip/index.ts";
import type { InterfacePlan } from "../../layer2/index.ts";
import { lastResort } from "../../election/index.ts";
import {
  type BgpMetrics,
  type EventRecorder,
  type Logger,
  monotonicMs,
} from "../../platform/index.ts";
import { BfdThread } from "../bfd/bfd-thread.ts";
import type { ProtocolEdge } from "../protocol-edge.ts";
import { PeerConnection, peerText } from "./peer-connection.ts";
import { showBfd, showSessions } from "./session-metrics.ts";
import { RoutesByPeer } from "./routes-by-peer.ts";
import { SharedSessions } from "./shared-sessions.ts";

export interface BgpEdgeOptions {
  readonly nodeName: string;
  readonly logger: Logger;
  readonly metrics: BgpMetrics;
  /** Default: no events are recorded. */
  readonly ownEvents?: Pick<EventRecorder, "record">;
}

export interface PeerStatus extends Omit<SessionStatus, "sinceMs" | "peerCapabilities"> {
  /** Address and port. */
  readonly peer: string;
  /** How long the session has been up or down. */
  readonly forSeconds: number;
  /** What the router can do, in words. */
  readonly offers?: readonly string[];
  /** Absent: the peer has no BFD, or has sent no packet. */
  readonly bfd?: BfdState;
  /** Why BFD is not up, in words. */
  readonly bfdProblem?: string;
}

interface Running {
  readonly peer: Peer;
  readonly connection: PeerConnection;
}

/** This many changes fill several messages, so they are sent without waiting for more. */
const mostChangesAtOnce = 2000;
/** Half of the time for which routers keep routes through a restart. */
const passMs = 60_000;
/** The time that routers get to move traffic to other nodes. */
const drainMs = 10_000;
/** NOTIFICATIONs of RFC 4486. */
const [adminShutdown, deconfigured, otherChange] = [2, 3, 6];

/** The settings whose change resets the session. The others only decide which routes are sent. */
function sessionPart({ maxPrefixes: _, drainsOnCordon: __, ...rest }: Peer): Partial<Peer> {
  return rest;
}

export class BgpEdge implements ProtocolEdge {
  readonly name = "bgp";
  readonly #options: BgpEdgeOptions;
  /** By the name of the BGPPeer. */
  readonly #running = new Map<string, Running>();
  readonly #routes = new RoutesByPeer((peer) => this.#touch(peer));
  readonly #sessions = new SharedSessions();
  /** Peers whose routes changed in this turn of the event loop, and how often. */
  readonly #changed = new Map<string, number>();
  #flush: NodeJS.Immediate | undefined;
  /** All Services were evaluated once. */
  #areAllKnown = false;
  readonly #passDeadline = setTimeout(() => this.passedAll(), passMs).unref();
  #isNodeLeaving = false;
  /** The peers whose routes are marked for graceful shutdown, because this speaker stops. */
  readonly #left = new Set<string>();
  readonly #bfd: BfdThread;

  constructor(options: BgpEdgeOptions) {
    this.#options = options;
    this.#bfd = new BfdThread({
      logger: options.logger,
      onLost: (peer) => this.#running.get(peer)?.connection.lost(),
    });
  }

  announce(service: string, { routes = new Map() }: Announcement): void {
    this.#routes.set(service, routes);
  }

  withdraw(service: string): void {
    this.#routes.set(service, new Map());
  }

  /** Routers that kept routes through a restart may now drop those that they did not get again (BGP-76). */
  passedAll(): void {
    if (this.#areAllKnown) return;
    this.#areAllKnown = true;
    clearTimeout(this.#passDeadline);
    for (const name of this.#running.keys()) this.#touch(name);
  }

  /** BGP-20, BGP-21: a session goes on where nothing about its peer changed. */
  setPeers(all: readonly Peer[], profiles: ReadonlyMap<string, BfdProfile>): void {
    const peers = this.#sessions.setPeers(all);
    this.#routes.setPeers(all.map(({ name }) => name));
    this.#warnOfShared();
    this.#bfd.setPeers(peers, profiles);
    const wanted = new Map(peers.map((peer) => [peer.name, peer]));
    for (const [name, { peer, connection }] of this.#running) {
      const next = wanted.get(name);
      if (next !== undefined && isDeepStrictEqual(sessionPart(peer), sessionPart(next))) continue;
      connection.stop(notice(6, next === undefined ? deconfigured : otherChange));
      this.#running.delete(name);
    }
    for (const [name, peer] of wanted) {
      if (this.#running.has(name)) continue;
      const onConnected = (router: IpAddress): void => {
        if (peer.interface !== undefined) this.#bfd.setRouter(peer.interface, router);
      };
      const connection = new PeerConnection({ ...this.#options, peer, onConnected });
      this.#running.set(name, { peer, connection });
    }
    for (const name of this.#running.keys()) this.#touch(name);
  }

  #warnOfShared(): void {
    for (const [owner, ...others] of this.#sessions.shared) {
      const msg = `BGPPeers ${[owner, ...others].join(", ")} name one router: they share the session of ${owner}`;
      this.#options.logger.warn({ op: "setPeers", peer: owner, msg });
    }
  }

  /** Marks the routes for graceful shutdown, so that routers prefer other nodes (BGP-78). */
  handOver(service: string): number {
    this.#routes.drain(service);
    return drainMs;
  }

  /** Peers with graceful restart keep their routes unchanged, unless the node leaves too. */
  async leave(isNodeLeaving: boolean, mostMs: number): Promise<void> {
    this.#isNodeLeaving = isNodeLeaving;
    for (const [name, { peer, connection }] of this.#running) {
      if (this.#isKept(peer) || connection.status().prefixesSent === 0) continue;
      this.#left.add(name);
      this.#touch(name);
    }
    if (this.#left.size > 0) await delay(mostMs);
  }

  #isKept({ gracefulRestart }: Peer): boolean {
    return gracefulRestart === true && !this.#isNodeLeaving;
  }

  setInterfaces({ all }: InterfacePlan): void {
    this.#bfd.setInterfaces(all);
  }

  /** The state of each session, by the name of its BGPPeer. */
  status(): Readonly<Record<string, PeerStatus>> {
    const entries = [...this.#running].map(([name, { peer, connection }]) => {
      const { sinceMs, peerCapabilities, ...status } = connection.status();
      const forSeconds = Math.floor((monotonicMs() - sinceMs) / 1000);
      const offers = peerCapabilities && { offers: capabilityWords(peerCapabilities) };
      const bfd = this.#bfd.stateOf(name);
      const bfdProblem = this.#bfd.problemOf(name);
      const about = {
        ...status,
        forSeconds,
        ...offers,
        ...(bfd && { bfd }),
        ...(bfdProblem && { bfdProblem }),
      };
      return [name, { peer: peerText(peer), ...about }] as const;
    });
    return Object.fromEntries(entries);
  }

  /** The sessions with their routes, for the page `/bgp`. */
  sessions(): object {
    const entries = Object.entries(this.status()).map(([name, status]) => {
      return [name, { ...status, ...this.#running.get(name)?.connection.prefixes() }] as const;
    });
    return Object.fromEntries(entries);
  }

  /** The names of the BGPPeers without a session. */
  peersDown(): readonly string[] {
    const sessions = Object.entries(this.status());
    return sessions.flatMap(([name, { state }]) => (state === "established" ? [] : name));
  }

  showMetrics(): void {
    const { metrics } = this.#options;
    const sessions = [...this.#running.values()].map(({ peer, connection }) => {
      return { peer, status: connection.status(), counts: connection.counts };
    });
    showSessions(metrics, sessions);
    showBfd(metrics, this.#bfd.sessions());
  }

  /** Routes stay at the peers that keep them through a restart. */
  close(): void {
    clearImmediate(this.#flush);
    clearTimeout(this.#passDeadline);
    this.#bfd.close();
    const text = "the speaker of this node stops";
    for (const { peer, connection } of this.#running.values()) {
      connection.stop(
        this.#isKept(peer) ? undefined : notice(6, adminShutdown, shutdownData(text)),
      );
    }
    this.#running.clear();
  }

  /** Many Services often change at once. Their changes are gathered, so that each peer gets few messages. */
  #touch(name: string): void {
    const owner = this.#sessions.ownerOf(name);
    const changes = (this.#changed.get(owner) ?? 0) + 1;
    this.#changed.set(owner, changes);
    // The router can process the first messages while further changes are gathered.
    if (changes === mostChangesAtOnce) this.#send(owner);
    this.#flush ??= setImmediate(() => {
      this.#flush = undefined;
      for (const one of this.#changed.keys()) this.#send(one);
    });
  }

  #send(name: string): void {
    this.#changed.delete(name);
    const connection = this.#running.get(name)?.connection;
    const isLeft = this.#left.has(name);
    if (!isLeft && !this.#sessions.isShared(name)) {
      connection?.setRoutes(this.#routes.take(name), this.#areAllKnown);
      return;
    }
    const routes = this.#sessions.routesOf(name, (peer) => this.#routes.of(peer));
    connection?.setRoutes(isLeft ? routes.map(lastResort) : routes, this.#areAllKnown);
  }
}
