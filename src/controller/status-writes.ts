/** Writes the status of Services, several at a time, and returns the results to the state machine. */

import type { ReconcilerEvent } from "../ipam/assignment/index.ts";
import type { Service } from "../model/kube/index.ts";
import type { KubeClient, ResourceRef } from "../platform/kube/index.ts";

export interface StatusWrite {
  readonly key: string;
  readonly service: Service;
  /** The Service has no address in its status yet. */
  readonly isAwaited: boolean;
}

/** Undefined if a write may begin now. Else a promise after which to ask again (K8S-10). */
export type UntilWritable = () => Promise<void> | undefined;

const services: ResourceRef = { group: "", version: "v1", plural: "services" };
/** More parallel writes would only wait in the API server. */
const writesAtOnce = 16;

/**
 * Services without an address are written first, so that new ones need not wait while thousands of others are brought up to
 * date. Otherwise the order is that of the commands. There is never more than one write for a Service, because the state
 * machine waits for the answer.
 */
export class StatusWrites {
  readonly #client: KubeClient;
  readonly #onAnswer: (answer: ReconcilerEvent) => void;
  readonly #awaited: StatusWrite[] = [];
  readonly #others: StatusWrite[] = [];
  readonly #untilWritable: UntilWritable;
  readonly #sent = new Set<Promise<unknown>>();
  #underWay = 0;
  #isStopped = false;

  constructor(
    client: KubeClient,
    onAnswer: (answer: ReconcilerEvent) => void,
    untilWritable: UntilWritable = () => undefined,
  ) {
    this.#client = client;
    this.#onAnswer = onAnswer;
    this.#untilWritable = untilWritable;
  }

  get isIdle(): boolean {
    return this.#underWay === 0;
  }

  add(write: StatusWrite): void {
    if (this.#underWay < writesAtOnce) void this.#run(write);
    else (write.isAwaited ? this.#awaited : this.#others).push(write);
  }

  /** Drops the writes that have not been sent. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves when the writes that were sent have been answered. */
  async ended(): Promise<void> {
    await Promise.all(this.#sent);
  }

  async #run(write: StatusWrite): Promise<void> {
    this.#underWay++;
    while (!this.#isStopped) {
      const waiting = this.#untilWritable();
      if (waiting === undefined) break;
      await waiting;
    }
    if (this.#isStopped) return;
    const sent = this.#store(write);
    this.#sent.add(sent);
    const answer = await sent;
    this.#sent.delete(sent);
    this.#underWay--;
    const next = this.#awaited.shift() ?? this.#others.shift();
    if (next !== undefined) void this.#run(next);
    this.#onAnswer(answer);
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
      return { kind: "writeFailed", key, error: text };
    }
  }
}
