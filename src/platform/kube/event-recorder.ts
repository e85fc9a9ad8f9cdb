/** Writes Kubernetes events in the background, without delaying the program. */

import { setTimeout as sleep } from "node:timers/promises";
import {
  EventCorrelator,
  type EventAction,
  type EventNote,
  type EventReason,
  type KubeEvent,
  type KubeObject,
  type ObjectReference,
  printable,
  shortenedTo,
  resourceOf,
} from "../../model/kube/index.ts";
import { monotonicMs, timestampOfSecond, type Logger } from "../process/index.ts";
import { hasStatus, KubeApiError } from "./kube-api-error.ts";
import type { KubeClient, ResourceRef } from "./kube-client.ts";

const pendingLimit = 10_000;
/** The limit of Kubernetes for events of its newer API group. */
const longestMessage = 1000;
const triesPerEvent = 12;
const retryAfterMs = 10_000;

interface Recorded {
  readonly note: EventNote<string>;
  /** The time of the event, which may be written much later. */
  readonly at: string;
}

/** Writes one event at a time. `component` is the source of the events, such as `metallb-controller`. */
export class EventRecorder<Reason extends string = EventReason> {
  readonly #client: KubeClient;
  readonly #source: KubeEvent["source"];
  readonly #logger: Logger;
  readonly #onRecord: ((event: KubeEvent) => void) | undefined;
  readonly #correlator = new EventCorrelator();
  readonly #pending: Recorded[] = [];
  #isSending = false;
  #isRefusalLogged = false;
  #hasWritten = false;
  readonly #stopped = new AbortController();

  /** `onRecord` gets each event as it will be created, before the limits apply. */
  constructor(
    client: KubeClient,
    source: KubeEvent["source"],
    logger: Logger,
    onRecord?: (event: KubeEvent) => void,
  ) {
    this.#onRecord = onRecord;
    this.#client = client;
    this.#source = source;
    this.#logger = logger;
  }

  /** Queues an event that happened at a time. It is dropped if 10,000 are waiting, as no program depends on events. */
  record({ message: said, ...rest }: EventNote<Reason>, at = timestampOfSecond()): void {
    if (this.#pending.length >= pendingLimit || this.#stopped.signal.aborted) return;
    // The text may contain text of users, and kubectl prints it unchanged.
    const message = printable(shortenedTo(longestMessage, said));
    const recorded = { note: { ...rest, message }, at };
    this.#pending.push(recorded);
    this.#onRecord?.(this.#event(recorded));
    if (!this.#isSending) void this.#sendAll();
  }

  stop(): void {
    this.#stopped.abort();
    this.#pending.length = 0;
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    for (let next = this.#pending.shift(); next !== undefined; next = this.#pending.shift()) {
      await this.#send(next);
    }
    this.#isSending = false;
  }

  async #send(recorded: Recorded): Promise<void> {
    const { note } = recorded;
    const action = this.#correlator.take(note, monotonicMs());
    for (let tries = 1; tries <= triesPerEvent; tries++) {
      try {
        await this.#write(recorded, action);
        this.#hasWritten = true;
        return;
      } catch (error) {
        if (this.#stopped.signal.aborted) return;
        if (!this.#isPassing(error)) {
          this.#logOnce(note.reason, error);
          return;
        }
      }
      await sleep(retryAfterMs, undefined, { signal: this.#stopped.signal }).catch(() => undefined);
    }
  }

  /** If earlier writes were allowed, a 403 comes from an API server that has not read its roles yet. */
  #isPassing(error: unknown): boolean {
    if (!(error instanceof KubeApiError)) return false;
    return error.status === 0 || error.isPutOff || (error.status === 403 && this.#hasWritten);
  }

  async #write({ note, at }: Recorded, action: EventAction): Promise<void> {
    if (action.kind === "drop") return;
    const ref = eventsOf(note.object);
    if (action.kind === "patch") {
      const patch = { count: action.count, lastTimestamp: at };
      try {
        await this.#client.patch(ref, action.name, patch, { type: "strategic" });
        return;
      } catch (error) {
        // The API server deletes events after an hour. Then the next event is created anew.
        if (!hasStatus(error, 404)) throw error;
        this.#correlator.created(action.key, undefined);
      }
    }
    const created = await this.#client.create<KubeEvent>(ref, this.#event({ note, at }));
    this.#correlator.created(action.key, created.metadata.name);
  }

  #event({ note, at }: Recorded): KubeEvent {
    const unique = process.hrtime.bigint().toString(16);
    return {
      apiVersion: "v1",
      kind: "Event",
      metadata: {
        name: `${note.object.name ?? "unknown"}.${unique}`,
        namespace: note.object.namespace ?? "default",
        ...(note.annotations !== undefined && { annotations: note.annotations }),
      },
      involvedObject: note.object,
      reason: note.reason,
      message: note.message,
      type: note.type,
      source: this.#source,
      reportingComponent: this.#source.component,
      firstTimestamp: at,
      lastTimestamp: at,
      count: 1,
    };
  }

  #logOnce(reason: string, error: unknown): void {
    if (this.#isRefusalLogged) return;
    this.#isRefusalLogged = true;
    const why = error instanceof Error ? error.message : String(error);
    const msg = "events cannot be written; going on";
    this.#logger.warn({ op: "recordEvent", reason, error: why, msg });
  }
}

/** The reference to `object` in an event. `kind` is a parameter because items of a list do not contain it. */
export function referenceTo(kind: string, object: KubeObject): ObjectReference {
  const { namespace, name, uid, resourceVersion } = object.metadata;
  return {
    kind,
    apiVersion: object.apiVersion ?? "v1",
    name,
    ...(namespace === undefined ? {} : { namespace }),
    ...(uid === undefined ? {} : { uid }),
    ...(resourceVersion === undefined ? {} : { resourceVersion }),
  };
}

function eventsOf(object: ObjectReference): ResourceRef {
  return resourceOf("Event", object.namespace ?? "default");
}
