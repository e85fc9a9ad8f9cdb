/**
 * Collects what this node announces by BGP, for the modes with FRR. FRR loads its whole configuration after each change, so
 * changes are passed on together.
 */
import type { BgpRoutes } from "../../announce/announcing/index.ts";
import type { BfdProfile, Peer } from "../../model/config/index.ts";
import type { BgpPath } from "../../announce/routes/index.ts";
import { monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import { RoutesByPeer } from "./routes-by-peer.ts";

/** How long the first change waits for others, as many changes often come together. */
const gatherMs = 100;

export interface PaceOptions {
  /** The shortest time between two loads, as each of them keeps FRR busy. */
  readonly pauseMs: number;
  /** Called when FRR must load what is announced now. */
  readonly onDue: () => void;
}

export class PacedAnnouncements {
  readonly #options: PaceOptions;
  readonly #routes = new RoutesByPeer(() => this.changed());
  readonly #timers = new NamedTimers<"due">(() => this.#pass());
  #isComplete = false;
  #passedMs = -Infinity;
  peers: readonly Peer[] = [];
  bfdProfiles: ReadonlyMap<string, BfdProfile> = new Map();
  /** Free text for FRR. */
  extras = "";

  constructor(options: PaceOptions) {
    this.#options = options;
  }

  /** The routes for a peer, by its name. */
  readonly routesOf = (peer: string): readonly BgpPath[] => this.#routes.of(peer);

  /** Sets the routes of a Service. Default: none. */
  set(service: string, routes: BgpRoutes = new Map()): void {
    this.#routes.set(service, routes);
  }

  setPeers(
    peers: readonly Peer[],
    bfdProfiles: ReadonlyMap<string, BfdProfile>,
    extras: string = "",
  ): void {
    this.peers = peers;
    this.bfdProfiles = bfdProfiles;
    this.extras = extras;
    this.changed();
  }

  /** Must be called when all Services are known. Before that, FRR would lose routes that are still needed (FRK-3). */
  complete(): void {
    if (this.#isComplete) return;
    this.#isComplete = true;
    this.#pass();
  }

  /** Schedules a load, which includes changes that come until then. */
  changed(): void {
    if (!this.#isComplete) return;
    const restMs = this.#passedMs + this.#options.pauseMs - monotonicMs();
    this.#timers.setOnce("due", Math.max(gatherMs, restMs));
  }

  /** Schedules a load after a failure. Changes that come until then do not make it earlier. */
  tryAgain(afterMs: number): void {
    this.#timers.set("due", afterMs);
  }

  close(): void {
    this.#isComplete = false;
    this.#timers.cancelAll();
  }

  #pass(): void {
    this.#passedMs = monotonicMs();
    this.#options.onDue();
  }
}
