/** Finds out whether requests fail because their selector is too long (K8S-34). */
import { type Failure, resourceOf } from "../../../model/kube/index.ts";
import type { KubeClient } from "../../../platform/kube/index.ts";
import { urlBytesOf, namesSelector } from "./name-groups.ts";

const tooLongStatuses: ReadonlySet<number | undefined> = new Set([400, 414, 431]);
/** These say that the server is busy, or concern the login or the version. */
const unrelatedStatuses: ReadonlySet<number | undefined> = new Set([401, 410, 429]);
/** These come from an overloaded server, but also from a proxy whose request the next one has cut. */
const vagueStatuses: ReadonlySet<number | undefined> = new Set([503, 504]);
/** Other requests are as long as one with such a selector. */
const harmlessBytes = 200;
const failuresForProof = 3;

/**
 * With HTTP/2 a long request is cut without an answer, as in an outage, and a firewall may answer with any status. So after each
 * failure the same list is tried with a short selector.
 */
export class SelectorTrial {
  readonly #client: KubeClient;
  readonly #mayBeTooLong: boolean;
  readonly #onTooLong: (failure: Failure) => void;
  #failures = 0;
  #isAsking = false;
  #isFailing = false;

  constructor(client: KubeClient, names: Iterable<string>, onTooLong: (failure: Failure) => void) {
    this.#client = client;
    this.#mayBeTooLong = urlBytesOf(names) > harmlessBytes;
    this.#onTooLong = onTooLong;
  }

  get isFailing(): boolean {
    return this.#isFailing;
  }

  /** A watch, which is the longest request, was accepted. */
  passed(): void {
    this.#isFailing = false;
    this.#failures = 0;
  }

  failed(failure: Failure): void {
    this.#isFailing = true;
    if (tooLongStatuses.has(failure.status)) this.#onTooLong(failure);
    else if (this.#mayBeTooLong && !this.#isAsking && !unrelatedStatuses.has(failure.status))
      void this.#compare(failure);
  }

  async #compare(failure: Failure): Promise<void> {
    this.#isAsking = true;
    const labelSelector = namesSelector(new Set(["kubernetes"]));
    const short = await this.#client
      .list(resourceOf("EndpointSlice"), { labelSelector })
      .catch(() => undefined);
    this.#isAsking = false;
    if (!short || !this.#isFailing) return;
    this.#failures += vagueStatuses.has(failure.status) ? 0.5 : 1;
    if (this.#failures >= failuresForProof) this.#onTooLong(failure);
  }
}
