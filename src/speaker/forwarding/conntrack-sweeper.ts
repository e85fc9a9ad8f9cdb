/**
 * Makes the kernel forget dead connections to addresses that have left this node (FWD-13). A client may go on with the same
 * port at the next owner, as it does when it repeats a SYN. If the address then came back, this node would take that
 * connection for the dead one, and not forward it.
 */
import { type ForwardingPlan, isLocalClient } from "../../announce/forwarding/index.ts";
import {
  type DeadConnection,
  forgetDeadConnections,
  sampleDeadConnections,
} from "../../platform/linux/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { SpeakerChange, SpeakerObserver } from "../core/speaker-observer.ts";
import type { SpeakerView } from "../core/speaker-view.ts";

interface SweeperOptions {
  readonly cluster: Pick<SpeakerView, "services" | "serviceOf" | "announcedServices">;
  readonly logger: Logger;
  readonly plan: Pick<ForwardingPlan, "balanced" | "around">;
}

/** Clients have followed the address by then, and one sweep serves all addresses that left together. */
const sweepAfterMs = 1000;
const maxWaitMs = 30_000;
/** An address on which no connection has ended for so long is elsewhere, or has few clients. */
const quietMs = 3000;
/**
 * The kernel needs half a second to list 200,000 entries, so it does that only once. One in 40 of a steady address's is fresh.
 * An address that the sample misses thus loses some 40 entries before it is seen to be busy, as many as a quiet one has.
 */
const sampleSize = 4000;

export class ConntrackSweeper implements SpeakerObserver {
  readonly #options: SweeperOptions;
  readonly #withdrawn = new Set<string>();
  readonly #rehashed = new Set<string>();
  readonly #timers = new NamedTimers<"sweep">(() => void this.#sweep());
  #isBusy = false;
  #waitMs = sweepAfterMs;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  on(change: SpeakerChange): void {
    if (change.kind === "ready") this.#sweepAtStart().catch((error: unknown) => this.#warn(error));
    if (change.kind !== "announced" || change.ips.length > 0) return;
    this.#withdrawn.add(change.service);
    this.#schedule();
  }

  /** Some client ports of a balanced Service go to another node now, and may come back with the next change of its pods. */
  shareChanged(service: string): void {
    this.#rehashed.add(service);
    this.#schedule();
  }

  close(): void {
    this.#withdrawn.clear();
    this.#rehashed.clear();
    this.#timers.cancelAll();
  }

  #schedule(): void {
    if (this.#isBusy || this.#withdrawn.size + this.#rehashed.size === 0) return;
    this.#isBusy = true;
    this.#timers.set("sweep", this.#waitMs);
  }

  async #sweep(): Promise<void> {
    const { cluster, plan } = this.#options;
    // Where new connections still begin on this node, an unanswered one may just be young.
    const served = this.#addressesOf([...cluster.announcedServices(), ...plan.balanced]);
    const left = this.#addressesOf(this.#withdrawn);
    for (const address of served.keys()) left.delete(address);
    const rehashed = this.#addressesOf(this.#rehashed);
    this.#withdrawn.clear();
    this.#rehashed.clear();
    const [all, gone] = [new Map([...rehashed, ...left]), new Set(left.values())];
    const isStale = (connection: DeadConnection): boolean =>
      (connection.endedMs !== undefined || gone.has(connection.destination)) &&
      this.#isOfClient(connection);
    const startMs = monotonicMs();
    await forgetDeadConnections(all.values(), isStale).catch((error: unknown) => this.#warn(error));
    // Pods may change all the time, and each sweep makes the kernel go through its whole table.
    const pauseMs = rehashed.size > 0 ? Math.ceil(10 * (monotonicMs() - startMs)) : 0;
    this.#waitMs = Math.min(Math.max(sweepAfterMs, pauseMs), maxWaitMs);
    this.#isBusy = false;
    this.#schedule();
  }

  /**
   * Any address may have left while no speaker ran. One that is busy here keeps its entries, as they keep masquerading from
   * choosing a port that the pod still has in TIME_WAIT.
   */
  async #sweepAtStart(): Promise<void> {
    const [stale, busy] = [new Set<IpAddress>(), new Set<IpAddress>()];
    const all = new Set(this.#addressesOf(this.#options.cluster.services()).values());
    const isStale = (connection: DeadConnection): boolean => {
      const { endedMs, destination } = connection;
      if (endedMs === undefined || busy.has(destination) || !this.#isOfClient(connection))
        return false;
      (endedMs < quietMs ? busy : stale).add(destination);
      return endedMs >= quietMs;
    };
    const wasAll = await sampleDeadConnections(all, sampleSize, isStale);
    await forgetDeadConnections((wasAll ? stale : all).difference(busy), isStale);
  }

  /** By their texts, so that a shared one is there once. */
  #addressesOf(services: Iterable<string>): Map<string, IpAddress> {
    const ips = [...services].flatMap((key) => this.#options.cluster.serviceOf(key)?.ips ?? []);
    return new Map(ips.map((ip) => [formatAddress(ip), ip]));
  }

  #isOfClient({ source }: DeadConnection): boolean {
    const { nodes, self } = this.#options.plan.around;
    return !isLocalClient(nodes.get(self), source);
  }

  #warn(error: unknown): void {
    const msg =
      "cannot remove dead connections of addresses that left; a few may break if these come back soon";
    this.#options.logger.warn({ op: "sweepConnections", error, msg });
  }
}
