/** An informer for a kind that may not be installed, or that this program may not read. Then it stops without an error. */

import { backOffMs } from "../base/index.ts";
import type { KubeObject } from "../model/kube/index.ts";
import {
  Informer,
  type InformerOptions,
  type KubeClient,
  type ResourceRef,
} from "../platform/kube/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../platform/process/index.ts";
import { mayList } from "./access.ts";

export type Availability = "listed" | "unavailable";

export interface OptionalInformerOptions<T> extends Pick<
  InformerOptions<T>,
  | "onChange"
  | "project"
  | "fieldSelector"
  | "labelSelector"
  | "exactKeys"
  | "onListed"
  | "onWatching"
  | "onRequestFailed"
> {
  readonly logger: Logger;
  /** What to ask about after a 403; default: what it lists. `mayList` cannot confirm a refusal in a foreign namespace. */
  readonly permission?: ResourceRef;
  /**
   * `listed`: all objects of the first list went through `onChange`. `unavailable`: the kind does not exist, or this program
   * may not read it. `isFirst` is true in the first call.
   */
  readonly onSettled: (how: Availability, isFirst: boolean) => void;
  /** It may list, but not watch, and has stopped. Without this it keeps trying. */
  readonly onWatchRefused?: () => void;
  /** From a failure until the recovery, what is known may be out of date. */
  readonly onInterrupted?: (isInterrupted: boolean) => void;
}

/**
 * After this time a 403 is final even if the API server does not confirm it. With many roles it needs a minute to read them.
 */
const maxUnexplainedMs = 60_000;
const backOff = { firstMs: 100, maxMs: 5_000 };

/** After the first list a kind stays available, and after any error its known objects are kept (K8S-6, ST-13). */
export class OptionalInformer<T extends KubeObject> {
  readonly ref: ResourceRef;
  readonly #client: KubeClient;
  readonly #options: OptionalInformerOptions<T>;
  #informer: Informer<T> | undefined;
  readonly #timers = new NamedTimers<"checkAccess" | "restart">((name) => {
    if (name === "checkAccess") void this.#checkAccess();
    else this.#open();
  });
  #refusedSinceMs: number | undefined;
  #pauses = 0;
  #isFirst = true;
  #isUnavailable = false;

  constructor(client: KubeClient, ref: ResourceRef, options: OptionalInformerOptions<T>) {
    this.#client = client;
    this.ref = ref;
    this.#options = options;
  }

  get isUnavailable(): boolean {
    return this.#isUnavailable;
  }

  /** May be called again while the kind is unavailable. That does nothing while the last attempt goes on. */
  start(): void {
    if (this.#informer === undefined) this.#open();
  }

  #open(): void {
    const { logger, onSettled: _, onWatchRefused, onInterrupted, ...options } = this.#options;
    const resource = this.ref.plural;
    const informer = new Informer<T>(this.#client, this.ref, {
      ...options,
      onSynced: () => {
        this.#refusedSinceMs = undefined;
        this.#pauses = 0;
        this.#settle("listed");
      },
      onError: ({ status, message }) => {
        if (!informer.isSynced && status === 404) this.#setUnavailable();
        else if (!informer.isSynced && status === 403) {
          informer.stop();
          this.#refusedSinceMs ??= monotonicMs();
          void this.#checkAccess();
        } else if (status === 403 && onWatchRefused) {
          this.stop();
          onWatchRefused();
        } else {
          onInterrupted?.(true);
          const msg = "cannot list or watch, trying again; what is known stays";
          logger.error({ op: "watch", resource, error: message, msg });
        }
      },
      onRecovered: () => {
        onInterrupted?.(false);
        logger.info({ op: "watch", resource, msg: "recovered" });
      },
    });
    this.#informer = informer;
    informer.start();
  }

  stop(): void {
    this.#timers.cancelAll();
    this.#informer?.stop();
    this.#informer = undefined;
  }

  /** After a 403, finds out whether it is final, or the API server has not read its roles yet. */
  async #checkAccess(): Promise<void> {
    const informer = this.#informer;
    const isAllowed = await mayList(this.#client, this.#options.permission ?? this.ref);
    if (this.#informer !== informer) return;
    const refusedForMs = monotonicMs() - (this.#refusedSinceMs ?? monotonicMs());
    if (isAllowed === false || (isAllowed === undefined && refusedForMs > maxUnexplainedMs)) {
      this.#setUnavailable();
      return;
    }
    const pauseMs = backOffMs(backOff, this.#pauses++);
    this.#timers.set(isAllowed === true ? "restart" : "checkAccess", pauseMs);
  }

  #setUnavailable(): void {
    this.stop();
    this.#refusedSinceMs = undefined;
    this.#settle("unavailable");
  }

  #settle(how: Availability): void {
    const isFirst = this.#isFirst;
    const wasUnavailable = this.#isUnavailable;
    this.#isFirst = false;
    this.#isUnavailable = how === "unavailable";
    if (!isFirst && how === "listed" && wasUnavailable) {
      const { logger } = this.#options;
      logger.info({ op: "watch", resource: this.ref.plural, msg: "readable now" });
    }
    if (isFirst || how === "listed") this.#options.onSettled(how, isFirst);
  }
}
