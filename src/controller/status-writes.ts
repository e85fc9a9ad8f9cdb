/** Writes the status of Services, several at a time, and returns the results to the state machine. */

import { Limiter } from "../base/index.ts";
import type { ReconcilerEvent } from "../ipam/assignment/index.ts";
import { type Service, resourceOf } from "../model/kube/index.ts";
import { KubeApiError, type KubeClient } from "../platform/kube/index.ts";
import { monotonicMs } from "../platform/process/index.ts";

export interface StatusWrite {
  readonly key: string;
  readonly service: Service;
  /** The Service has no address in its status yet. */
  readonly isAwaited: boolean;
}

const services = resourceOf("Service");
/** More parallel writes would only wait in the API server. */
const writesAtOnce = 16;
/** For about this long the kernel goes on sending a request after its connection was closed. */
const maxArrivalMs = 120_000;

/**
 * Services without an address are written first, so that new ones need not wait while thousands of others are brought up to
 * date. Otherwise the order is that of the commands. There is never more than one write for a Service, because the state
 * machine waits for the answer.
 */
export class StatusWrites {
  readonly #client: KubeClient;
  readonly #onAnswer: (answer: ReconcilerEvent) => void;
  readonly #limiter = new Limiter(writesAtOnce);
  readonly #open = new Set<Promise<unknown>>();
  #isStopped = false;
  /** When a write last failed in a way that leaves open whether it will be stored. */
  #unansweredMs = -Infinity;

  constructor(client: KubeClient, onAnswer: (answer: ReconcilerEvent) => void) {
    this.#client = client;
    this.#onAnswer = onAnswer;
  }

  /** Whether no write can arrive at the API server any more. */
  get isSettled(): boolean {
    return this.isIdle && monotonicMs() >= this.#unansweredMs + maxArrivalMs;
  }

  get isIdle(): boolean {
    return this.#limiter.isIdle;
  }

  add(write: StatusWrite): void {
    const store = async () => (this.#isStopped ? undefined : this.#store(write));
    const answered = this.#limiter.run(store, { isUrgent: write.isAwaited });
    this.#open.add(answered);
    void answered.then((answer) => {
      this.#open.delete(answered);
      if (answer !== undefined) this.#onAnswer(answer);
    });
  }

  /** Drops the writes that have not been sent. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves when each write has been answered or dropped. */
  async ended(): Promise<void> {
    await Promise.all(this.#open);
  }

  /**
   * Writes through the status subresource (LC-30, CTL-6). The write has the resourceVersion on which the decision was based,
   * so it fails if the Service has changed since (CTL-8).
   */
  async #store({ key, service }: StatusWrite): Promise<ReconcilerEvent> {
    const { name, namespace = "" } = service.metadata;
    const body = { apiVersion: "v1", kind: "Service", ...service };
    try {
      const ref = { ...services, namespace };
      const stored = await this.#client.update<Service>(ref, name, body, "status");
      delete (stored.metadata as { managedFields?: unknown }).managedFields;
      return { kind: "written", key, service: stored };
    } catch (error) {
      const text = error instanceof Error ? error.message : String(error);
      const status = error instanceof KubeApiError ? error.status : 0;
      // A proxy or an API server that has given up waiting answers with 5xx, while the write may go on.
      if (status === 0 || status >= 500) this.#unansweredMs = monotonicMs();
      return { kind: "writeFailed", key, error: text, status };
    }
  }
}
