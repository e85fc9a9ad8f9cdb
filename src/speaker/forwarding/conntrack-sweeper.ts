/**
 * Makes the kernel forget dead connections to addresses that have left this node (FWD-13). A client may go on with the same
 * port at the next owner, as it does when it repeats a SYN. If the address then came back, this node would take that
 * connection for the dead one, and not forward it.
 */
import { type ForwardingPlan, isLocalClient } from "../../announce/forwarding/index.ts";
import { forgetDeadConnections } from "../../platform/linux/index.ts";
import { type Logger, NamedTimers } from "../../platform/process/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { SpeakerChange, SpeakerObserver } from "../core/speaker-observer.ts";
import type { SpeakerView } from "../core/speaker-view.ts";

interface SweeperOptions {
  readonly cluster: Pick<SpeakerView, "serviceOf" | "announcedServices">;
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
    const { cluster, plan, logger } = this.#options;
    const addressesOf = (services: readonly string[]): Set<string> =>
      new Set(
        services
          .flatMap((service) => cluster.serviceOf(service)?.ips ?? [])
          .map((ip) => formatAddress(ip)),
      );
    // Where new connections still begin on this node, an unanswered one may just be young.
    const served = addressesOf([...cluster.announcedServices(), ...plan.balanced]);
    const left = addressesOf([...this.#withdrawn]).difference(served);
    const own = plan.around.nodes.get(plan.around.self);
    this.#withdrawn.clear();
    if (left.size > 0) {
      const msg =
        "cannot remove dead connections of addresses that left; a few may break if these come back soon";
      await forgetDeadConnections(
        ({ source, destination }) =>
          left.has(formatAddress(destination)) && !isLocalClient(own, source),
      ).catch((error: unknown) => logger.warn({ op: "sweepConnections", error, msg }));
    }
    this.#isBusy = false;
    this.#schedule();
  }
}
