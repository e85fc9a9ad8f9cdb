/** Runs the controller's loop that fits its role: the one that allocates, or the one of a standby. */

import type { PoolUsage } from "../model/status/index.ts";
import { Reconciler } from "../ipam/assignment/index.ts";
import type { ControllerLoop } from "./controller-loop.ts";
import type { Term } from "./lease-keeper.ts";

export class ControllerRoles {
  readonly #failure = Promise.withResolvers<never>();
  /** Rejects when the state machine of a loop throws. */
  readonly failed = this.#failure.promise;
  readonly #loadBalancerClass: string;
  readonly #openLoop: (machine: Reconciler, term: Term) => ControllerLoop;
  #loop: ControllerLoop | undefined;
  #allocating: Reconciler | undefined;

  constructor(
    loadBalancerClass: string,
    openLoop: (machine: Reconciler, term: Term) => ControllerLoop,
  ) {
    this.#loadBalancerClass = loadBalancerClass;
    this.#openLoop = openLoop;
    this.failed.catch(() => undefined);
  }

  /** Each role begins with an empty state and new lists, because another controller may have allocated meanwhile (K8S-9). */
  become(term: Term): void {
    void this.stop();
    const { role, followsFailure } = term;
    const machine = new Reconciler({ loadBalancerClass: this.#loadBalancerClass, followsFailure });
    this.#allocating = role === "standby" ? undefined : machine;
    this.#loop = this.#openLoop(machine, term);
    this.#loop.failed.catch(this.#failure.reject);
    this.#loop.start();
  }

  /** Resolves when the writes that are under way have been answered. */
  async stop(): Promise<void> {
    this.#loop?.stop();
    await this.#loop?.writesEnded();
  }

  get isSettled(): boolean {
    return this.#loop?.isSettled ?? true;
  }

  /** A standby has no series of pools, so that sums and alerts count each pool once. */
  usage(): PoolUsage[] {
    return this.#allocating?.usage() ?? [];
  }

  withheld(): ReturnType<Reconciler["withheld"]> {
    return this.#allocating?.withheld() ?? [];
  }
}
