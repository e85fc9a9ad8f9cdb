/**
 * Makes the kernel forget dead connections to addresses that have left this node (FWD-13). A client may go on with the same
 * port at the next owner, as it does when it repeats a SYN. If the address then came back, this node would take that
 * connection for the dead one, and not forward it.
 */
import { type ForwardingPlan, isLocalClient } from "../../announce/forwarding/index.ts";
import { type DeadConnection, forgetDeadConnections } from "../../platform/linux/index.ts";
import { type Logger, NamedTimers } from "../../platform/process/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { SpeakerChange, SpeakerObserver } from "../core/speaker-observer.ts";
import type { SpeakerView } from "../core/speaker-view.ts";

interface SweeperOptions {
  readonly cluster: Pick<SpeakerView, "services" | "serviceOf" | "announcedServices">;
  readonly logger: Logger;
  readonly plan: Pick<ForwardingPlan, "balanced" | "around">;
}

/** Clients have followed the address by then, and one sweep serves all addresses that left together. */
const sweepAfterMs = 1000;

export class ConntrackSweeper implements SpeakerObserver {
  readonly #options: SweeperOptions;
  readonly #withdrawn = new Set<string>();
  readonly #timers = new NamedTimers<"sweep">(() => void this.#sweep());
  #isBusy = false;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  on(change: SpeakerChange): void {
    if (change.kind === "ready") void this.#sweepAtStart();
    if (change.kind !== "announced" || change.ips.length > 0) return;
    this.#withdrawn.add(change.service);
    this.#schedule();
  }

  close(): void {
    this.#withdrawn.clear();
    this.#timers.cancelAll();
  }

  #schedule(): void {
    if (this.#isBusy || this.#withdrawn.size === 0) return;
    this.#isBusy = true;
    this.#timers.set("sweep", sweepAfterMs);
  }

  async #sweep(): Promise<void> {
    const { cluster, plan } = this.#options;
    // Where new connections still begin on this node, an unanswered one may just be young.
    const served = this.#addressesOf([...cluster.announcedServices(), ...plan.balanced]);
    const left = this.#addressesOf(this.#withdrawn).difference(served);
    this.#withdrawn.clear();
    await this.#forget(left, () => true);
    this.#isBusy = false;
    this.#schedule();
  }

  /**
   * Any address may have left while no speaker ran, or may be served here all along. So a masqueraded entry stays: it keeps
   * other clients from getting a port that the pod still has in TIME_WAIT.
   */
  #sweepAtStart(): Promise<void> {
    const { cluster, plan } = this.#options;
    return this.#forget(
      this.#addressesOf(cluster.services()).difference(this.#addressesOf(plan.balanced)),
      ({ hasEnded, isMasqueraded }) => hasEnded && !isMasqueraded,
    );
  }

  #addressesOf(services: Iterable<string>): Set<string> {
    const ips = [...services].flatMap((key) => this.#options.cluster.serviceOf(key)?.ips ?? []);
    return new Set(ips.map((ip) => formatAddress(ip)));
  }

  async #forget(
    addresses: ReadonlySet<string>,
    isChosen: (connection: DeadConnection) => boolean,
  ): Promise<void> {
    if (addresses.size === 0) return;
    const { plan, logger } = this.#options;
    const own = plan.around.nodes.get(plan.around.self);
    const msg =
      "cannot remove dead connections of addresses that left; a few may break if these come back soon";
    await forgetDeadConnections(
      (connection) =>
        isChosen(connection) &&
        addresses.has(formatAddress(connection.destination)) &&
        !isLocalClient(own, connection.source),
    ).catch((error: unknown) => logger.warn({ op: "sweepConnections", error, msg }));
  }
}
