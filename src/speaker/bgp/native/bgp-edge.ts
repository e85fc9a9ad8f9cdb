/** Carries BGP announcements out: a session with each peer of this node, and all routes of Services in it. */
import { setTimeout as delay } from "node:timers/promises";
import type { Announcement, BgpRoutes } from "../../../announce/announcing/index.ts";
import {
  capabilityWords,
  notice,
  type Notice,
  shutdownData,
} from "../../../protocols/bgp/index.ts";
import type { BfdProfile, Peer } from "../../../model/config/index.ts";
import type { Labels, Node } from "../../../model/kube/index.ts";
import type { InterfacePlan } from "../../../protocols/layer2/index.ts";
import type { BgpMetrics } from "../metrics.ts";
import type { Reporter } from "../../core/reporter.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../../platform/process/index.ts";
import { BfdThread } from "../bfd/bfd-thread.ts";
import type { ProtocolEdge } from "../../core/protocol-edge.ts";
import type { Interfaces } from "../../peering/node-addresses.ts";
import { type ConnectionEnds, PeerConnection } from "../../peering/peer-connection.ts";
import { isSameSession, predecessors, resetDelayMs } from "./peer-edits.ts";
import { peerText } from "../../peering/peer-settings.ts";
import { SessionEvents } from "../../peering/session-events.ts";
import { showBfd, showSessions } from "./session-metrics.ts";
import { type RouteChoice, RoutesByPeer } from "../routes-by-peer.ts";
import { routerOf, SharedSessions } from "./shared-sessions.ts";
import type { PeerStatus, PeerStatusWithRoutes } from "../../../model/speaker-api/index.ts";
import type { SpeakerChange } from "../../core/speaker-observer.ts";

export interface BgpEdgeOptions {
  readonly nodeName: string;
  readonly logger: Logger;
  readonly metrics: BgpMetrics;
  /** Default: no events are recorded. */
  readonly reporter?: Pick<Reporter, "report">;
}

interface Running {
  /** As it is configured. While it waits for its reset, the connection has the settings from before. */
  peer: Peer;
  connection: PeerConnection;
  resetTimer: NodeJS.Timeout | undefined;
  readonly events: SessionEvents;
}

/** This many changes fill several messages, so they are sent without waiting for more. */
const maxChangesAtOnce = 2000;
/** The first pass decides 20 Services in a turn, which would be a message for each peer. Its end sends the rest at once. */
const firstPassGatherMs = 50;
/** Half of the time for which routers keep routes through a restart. */
const passMs = 60_000;
/** The time that routers get to move traffic to other nodes. */
const drainMs = 10_000;
/** NOTIFICATIONs of RFC 4486. */
const adminShutdown = 2;
const deconfigured = 3;
const otherChange = 6;
const noRoutes: BgpRoutes = new Map();

function stop(running: Running, sent: Notice | undefined): Promise<void> {
  clearTimeout(running.resetTimer);
  running.resetTimer = undefined;
  return running.connection.stop(sent);
}

export class BgpEdge implements ProtocolEdge<BgpRoutes> {
  readonly #options: BgpEdgeOptions;
  /** By the name of the BGPPeer. */
  #running = new Map<string, Running>();
  readonly #routes = new RoutesByPeer(() => this.#countChange());
  readonly #sessions = new SharedSessions();
  /** The number of changes of Services that the sessions do not know yet. */
  #changes = 0;
  #flush: NodeJS.Immediate | undefined;
  readonly #timers = new NamedTimers<"first-pass">(() => this.#send());
  /** All Services were evaluated once. */
  #areAllKnown = false;
  /** A BGPPeer was renamed, and not all Services have given their routes for the new name yet. */
  #isRenaming = false;
  #passDeadline = setTimeout(() => this.passedAll(), passMs).unref();
  #review: NodeJS.Immediate | undefined;
  #profiles: ReadonlyMap<string, BfdProfile> = new Map();
  #interfaces: Interfaces = [];
  /** The labels of all nodes. */
  readonly #nodes = new Map<string, Labels>();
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

  on(change: SpeakerChange): void {
    if (change.kind === "peers") this.setPeers(change.peers, change.bfdProfiles);
    if (change.kind === "node") this.setNode(change.name, change.node);
    if (change.kind === "interfaces") this.setInterfaces(change.plan);
    if (change.kind === "passed-all") this.passedAll();
  }

  announce(service: string, { payload: routes }: Announcement<BgpRoutes>): void {
    this.#routes.set(service, routes);
  }

  withdraw(service: string): void {
    this.#routes.set(service, noRoutes);
  }

  /** Routers that kept routes through a restart may now drop those that they did not get again (BGP-76). */
  passedAll(): void {
    if (this.#areAllKnown && !this.#isRenaming) return;
    this.#areAllKnown = true;
    this.#isRenaming = false;
    clearTimeout(this.#passDeadline);
    this.#timers.cancel("first-pass");
    this.#sendSoon();
  }

  /** BGP-20, BGP-21: a session goes on unless its OPEN or its socket changes. */
  setPeers(all: readonly Peer[], profiles: ReadonlyMap<string, BfdProfile>): void {
    const peers = this.#sessions.setPeers(all);
    this.#warnOfShared();
    this.#profiles = profiles;
    const before = this.#running;
    const names = predecessors(
      [...before.values()].map(({ peer }) => peer),
      peers,
    );
    const kept = new Set(names.values());
    for (const [name, running] of before)
      if (!kept.has(name)) void stop(running, notice(6, deconfigured));
    this.#running = new Map();
    for (const peer of peers) {
      const known = before.get(names.get(peer.name) ?? "");
      if (known !== undefined) this.#edit(known, peer);
      this.#running.set(peer.name, known ?? this.#start(peer));
    }
    this.#followBfd();
    this.#sendSoon();
  }

  setNode(name: string, node: Node | undefined): void {
    if (node === undefined) this.#nodes.delete(name);
    else this.#nodes.set(name, node.metadata.labels ?? {});
  }

  #start(peer: Peer): Running {
    const events = new SessionEvents(this.#options.nodeName);
    return { peer, events, connection: this.#connect(peer, events), resetTimer: undefined };
  }

  #connect(peer: Peer, events: SessionEvents, ends?: ConnectionEnds): PeerConnection {
    return new PeerConnection({
      ...this.#options,
      peer,
      events,
      ends,
      interfaces: () => this.#interfaces,
      onChange: () => this.#reviewSoon(),
    });
  }

  #edit(running: Running, peer: Peer): void {
    const { peer: before, connection, resetTimer } = running;
    running.peer = peer;
    if (before.name !== peer.name) this.#awaitPass();
    // Selectors that a program rewrites all the time must not put the reset off for ever.
    if (resetTimer !== undefined && isSameSession(before, peer)) return;
    clearTimeout(resetTimer);
    running.resetTimer = undefined;
    if (connection.change(peer)) return;
    const { nodeName, logger } = this.#options;
    const delayMs = connection.isEstablished ? resetDelayMs(peer, nodeName, this.#nodes) : 0;
    if (delayMs === 0) return this.#reset(running);
    running.resetTimer = setTimeout(() => this.#reset(running), delayMs);
    const msg = `the edit of BGPPeer ${peer.name} needs a new session: nodes take turns, this one in ${Math.ceil(delayMs / 1000)} s`;
    logger.info({ op: "setPeers", peer: peerText(peer), msg });
  }

  #reset(running: Running): void {
    const { peer, connection, events } = running;
    const isSameRouter = routerOf(connection.peer) === routerOf(peer);
    // With graceful restart the router takes the next session for the return of this one, and keeps the routes.
    const isKept =
      isSameRouter && [connection.peer, peer].every((peer) => peer.gracefulRestart === true);
    void stop(running, isKept ? undefined : notice(6, otherChange));
    running.connection = this.#connect(peer, events, isSameRouter ? connection.ends : undefined);
    this.#sendSoon();
    this.#reviewSoon();
  }

  /** Routers keep the routes that they have until all Services were evaluated again. */
  #awaitPass(): void {
    if (!this.#areAllKnown || this.#isRenaming) return;
    this.#isRenaming = true;
    this.#passDeadline = setTimeout(() => this.passedAll(), passMs).unref();
  }

  /** Follows what became of the connections. Many of them often change at once. */
  #reviewSoon(): void {
    this.#review ??= setImmediate(() => {
      this.#review = undefined;
      for (const running of this.#running.values()) {
        // A session that has ended by itself has nothing to lose by the reset.
        if (running.resetTimer !== undefined && !running.connection.isEstablished)
          this.#reset(running);
      }
      this.#followBfd();
    });
  }

  #followBfd(): void {
    const all = [...this.#running];
    const peers = all.map(([name, { connection }]) => ({ ...connection.peer, name }));
    const ends = new Map(all.map(([name, { connection }]) => [name, connection.ends]));
    this.#bfd.setPeers(peers, this.#profiles, ends);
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
  async leave(isNodeLeaving: boolean, maxMs: number): Promise<void> {
    this.#isNodeLeaving = isNodeLeaving;
    for (const [name, { connection }] of this.#running) {
      if (this.#isKept(connection.peer) || connection.status().prefixesSent === 0) continue;
      this.#left.add(name);
      this.#sendSoon();
    }
    if (this.#left.size > 0) await delay(maxMs);
  }

  #isKept({ gracefulRestart }: Peer): boolean {
    return gracefulRestart === true && !this.#isNodeLeaving;
  }

  setInterfaces({ all }: InterfacePlan): void {
    this.#interfaces = all;
    for (const { connection } of this.#running.values()) connection.followInterfaces();
    this.#bfd.setInterfaces(all);
  }

  /** The state of each session, by the name of its BGPPeer. */
  status(): Readonly<Record<string, PeerStatus>> {
    const entries = [...this.#running].map(([name, { peer, connection }]) => {
      const session = connection.status();
      const status: PeerStatus = {
        peer: peerText(connection.peer),
        state: session.state,
        lastError: session.lastError,
        lastFailure: session.lastFailure,
        prefixesWanted: session.prefixesWanted,
        prefixesSent: session.prefixesSent,
        prefixesTaken: session.prefixesTaken,
        notSent: session.notSent,
        familiesNotSent: session.notSent === undefined ? undefined : session.familiesNotSent,
        holdSeconds: session.holdSeconds,
        forSeconds: Math.floor((monotonicMs() - session.sinceMs) / 1000),
        offers: session.peerCapabilities && capabilityWords(session.peerCapabilities),
        group: peer.group,
        bfd: this.#bfd.stateOf(name),
        bfdProblem: this.#bfd.problemOf(name),
      };
      return [name, status] as const;
    });
    return Object.fromEntries(entries);
  }

  /** The sessions with their routes, for `/bgp`. */
  sessions(): Readonly<Record<string, PeerStatusWithRoutes>> {
    const entries = Object.entries(this.status()).map(([name, status]) => {
      const { sent, taken } = this.#running.get(name)!.connection.prefixes();
      return [name, { ...status, sent, taken }] as const;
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
    const sessions = [...this.#running.values()].map(({ connection }) => {
      return { peer: connection.peer, status: connection.status(), counts: connection.counts };
    });
    showSessions(metrics, sessions);
    showBfd(metrics, this.#bfd.sessions());
  }

  /** Routes stay at the peers that keep them through a restart. */
  close(): void {
    clearImmediate(this.#flush);
    this.#timers.cancelAll();
    clearTimeout(this.#passDeadline);
    const text = "the speaker of this node stops";
    const farewell = notice(6, adminShutdown, shutdownData(text));
    const closed = [...this.#running.values()].map((running) =>
      stop(running, this.#isKept(running.connection.peer) ? undefined : farewell),
    );
    this.#running.clear();
    // If BFD ends before a router has seen the end of BGP, FRR drops the routes that it was to keep, and BIRD refuses
    // the neighbour for a minute (BFD-17).
    void Promise.all(closed).then(() => this.#bfd.close());
    clearImmediate(this.#review);
  }

  #countChange(): void {
    // The router can process the first messages while further changes are gathered.
    if (++this.#changes === maxChangesAtOnce) this.#send();
    this.#sendSoon();
  }

  /** Many Services often change at once. Their changes are gathered, so that each peer gets few messages. */
  #sendSoon(): void {
    if (!this.#areAllKnown) return this.#timers.setOnce("first-pass", firstPassGatherMs);
    this.#flush ??= setImmediate(() => {
      this.#flush = undefined;
      this.#send();
    });
  }

  #send(): void {
    this.#changes = 0;
    if (this.#isRenaming) return;
    const choices = new Map<PeerConnection, RouteChoice>();
    for (const [name, { connection }] of this.#running) {
      const peers = this.#sessions.usersOf(name);
      choices.set(connection, { peers, isLastResort: this.#left.has(name) });
    }
    for (const [connection, { table }] of this.#routes.take(choices)) {
      connection.setRoutes(table, this.#areAllKnown);
    }
  }
}
