/** Announces by BGP through the FRR in the speaker's pod: writes its configuration and lets the reloader load it. */
import { hostname } from "node:os";
import type { Announcement, BgpRoutes } from "../../../announce/announcing/index.ts";
import type { BfdProfile, Peer } from "../../../model/config/index.ts";
import { type Logger, NamedTimers } from "../../../platform/process/index.ts";
import type { ProtocolEdge } from "../../core/protocol-edge.ts";
import { frrConf } from "./frr-conf.ts";
import { PacedAnnouncements } from "../paced-announcements.ts";
import type { Reloader, ReloadResult } from "./reloader.ts";
import type { FrrStatus } from "../../../model/speaker-api/index.ts";
import type { SpeakerChange } from "../../core/speaker-observer.ts";

export interface FrrOptions {
  readonly reloader: Reloader;
  readonly logger: Logger;
  /** The level in FRR's words. */
  readonly logLevel: string;
  readonly pauseMs: number;
  /** The wait after a failure; default 5 s. */
  readonly retryMs?: number;
  /** How often to read whether FRR accepted the configuration; default 30 s. */
  readonly checkMs?: number;
}

export class FrrEdge implements ProtocolEdge<BgpRoutes> {
  readonly #options: FrrOptions;
  readonly #announced: PacedAnnouncements;
  readonly #timers = new NamedTimers<"check">(() => this.#check());
  /** The configuration that was passed to FRR last; undefined if the next one must be passed on even if it is the same. */
  #loaded: string | undefined;
  #seen: ReloadResult | undefined;
  #error: string | undefined;

  constructor(options: FrrOptions) {
    this.#options = options;
    const onDue = (): void => this.#load();
    this.#announced = new PacedAnnouncements({ pauseMs: options.pauseMs, onDue });
    this.#scheduleCheck();
  }

  on(change: SpeakerChange): void {
    if (change.kind === "peers") this.setPeers(change.peers, change.bfdProfiles, change.bgpExtras);
    if (change.kind === "passed-all") this.passedAll();
  }

  announce(service: string, { payload: routes }: Announcement<BgpRoutes>): void {
    this.#announced.set(service, routes);
  }

  withdraw(service: string): void {
    this.#announced.set(service);
  }

  setPeers(
    peers: readonly Peer[],
    profiles: ReadonlyMap<string, BfdProfile>,
    extras: string = "",
  ): void {
    if (extras !== "" && extras !== this.#announced.extras) {
      const msg = "ConfigMap bgpextras adds lines to FRR's configuration without a check";
      this.#options.logger.warn({ op: "configureFRR", msg });
    }
    this.#announced.setPeers(peers, profiles, extras);
  }

  passedAll(): void {
    this.#announced.complete();
  }

  status(): FrrStatus {
    const result = this.#options.reloader.lastResult();
    const last = result && {
      lastLoad: result.hasSucceeded ? ("success" as const) : ("failure" as const),
      at: new Date(result.at * 1000).toISOString(),
    };
    return { ...last, ...(this.#error !== undefined && { error: this.#error }) };
  }

  /** FRR keeps its sessions while the speaker restarts. */
  close(): void {
    this.#announced.close();
    this.#timers.cancelAll();
  }

  #load(): void {
    const { reloader, logger, logLevel, retryMs = 5_000 } = this.#options;
    const text = frrConf({
      hostname: hostname(),
      logLevel,
      peers: this.#announced.peers,
      bfdProfiles: this.#announced.bfdProfiles,
      routesOf: this.#announced.routesOf,
      extras: this.#announced.extras,
    });
    if (text === this.#loaded) return;
    try {
      reloader.load(text);
    } catch (error) {
      const { message } = error as Error;
      const msg = "FRR cannot get its configuration; trying again";
      if (message !== this.#error) logger.error({ op: "configureFRR", error, msg });
      this.#error = message;
      this.#loaded = undefined;
      this.#announced.tryAgain(retryMs);
      return;
    }
    this.#loaded = text;
    this.#error = undefined;
    logger.info({ event: "frrConfigured", msg: "passed the configuration to FRR" });
  }

  #scheduleCheck(): void {
    this.#timers.set("check", this.#options.checkMs ?? 30_000);
  }

  /** Reads the result of the last load, which takes FRR some seconds, and repeats a load that failed (FRR-18). */
  #check(): void {
    this.#scheduleCheck();
    const result = this.#options.reloader.lastResult();
    if (result === undefined || result.at === this.#seen?.at) return;
    const hadFailed = this.#seen?.hasSucceeded === false;
    this.#seen = result;
    const { logger } = this.#options;
    if (result.hasSucceeded) {
      if (hadFailed) logger.info({ event: "frrConfigured", msg: "FRR accepted its configuration" });
      return;
    }
    const msg =
      "FRR refused its configuration; trying again. The log of the container reloader shows the reason";
    logger.error({ op: "configureFRR", error: "reload failure", msg });
    this.#loaded = undefined;
    this.#announced.changed();
  }
}
