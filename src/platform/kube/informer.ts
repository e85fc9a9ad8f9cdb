/** Runs the list/watch state machine of `kube/reflector` with the API server and the real clock. */

import { setImmediate as nextTurn } from "node:timers/promises";
import {
  Reflector,
  type Failure,
  type KubeObject,
  type ReflectorCommand,
} from "../../model/kube/index.ts";
import { monotonicMs, NamedTimers } from "../process/index.ts";
import { KubeApiError } from "./kube-api-error.ts";
import type { KubeClient, ListResult, Reading, ResourceRef, Selectors } from "./kube-client.ts";

export interface InformerOptions<T> extends Selectors, Reading {
  /**
   * Called when an object is new, has changed, or was deleted (undefined). The calls have the order of the changes, and
   * no version is reported twice.
   */
  readonly onChange: (key: string, object: T | undefined) => void;
  /** All objects of the first list were passed to `onChange`. */
  readonly onSynced?: () => void;
  /** The informer cannot list or watch. Each kind of failure is reported once, and the informer retries by itself. */
  readonly onError?: (failure: Failure) => void;
  readonly onRecovered?: () => void;
  /** All objects of a list were passed to `onChange`, as they were at this version. It is called for later lists too. */
  readonly onListed?: (resourceVersion: string) => void;
  /** The server has accepted a watch. */
  readonly onWatching?: () => void;
  /** Called for each list that fails, and each watch that is not accepted. */
  readonly onRequestFailed?: (failure: Failure) => void;
  /** Selects the fields to keep of an object; default: all except `managedFields`. */
  readonly project?: (object: T) => T;
  /** Selectors that only save bytes. They replace the others until a server refuses them, as an older one may. */
  readonly narrowed?: Selectors | undefined;
  readonly pageSize?: number;
  readonly timeoutSeconds?: number;
}

type News<T> = Extract<
  ReflectorCommand<T>,
  { kind: "changed" | "synced" | "report" | "recovered" }
>;

/** So many objects of a list are passed on before the event loop gets a turn (K8S-21). */
const objectsPerTurn = 25;

/** Reports all changes of one kind of object. Only `stop()` ends it, and it cannot be started again. */
export class Informer<T extends KubeObject> {
  readonly #client: KubeClient;
  readonly #ref: ResourceRef;
  readonly #options: InformerOptions<T>;
  readonly #reflector: Reflector<T>;
  readonly #timers: NamedTimers<"retry" | "watchdog">;
  #watch: AbortController | undefined;
  #endAwait = (): void => {};
  #isRunning = false;
  #narrowed: Selectors | undefined;

  constructor(client: KubeClient, ref: ResourceRef, options: InformerOptions<T>) {
    this.#client = client;
    this.#ref = ref;
    this.#options = options;
    this.#narrowed = options.narrowed;
    this.#reflector = new Reflector<T>({
      random: Math.random,
      clientCount: () => client.clientCount,
      ...(options.pageSize === undefined ? {} : { pageSize: options.pageSize }),
      ...(options.timeoutSeconds === undefined ? {} : { timeoutSeconds: options.timeoutSeconds }),
    });
    this.#timers = new NamedTimers((name) => this.#step({ kind: "timer", name }));
  }

  get isSynced(): boolean {
    return this.#reflector.isSynced;
  }

  get isNarrowed(): boolean {
    return this.#narrowed !== undefined;
  }

  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#step({ kind: "start" });
  }

  stop(): void {
    this.#isRunning = false;
    this.#endAwait();
    this.#timers.cancelAll();
    this.#watch?.abort();
  }

  #step(event: Parameters<Reflector<T>["step"]>[0]): void {
    if (!this.#isRunning) return;
    for (const command of this.#reflector.step(event)) {
      this.#run(command);
      // The callback may have stopped this informer.
      if (!this.#isRunning) return;
    }
  }

  #run(command: ReflectorCommand<T>): void {
    switch (command.kind) {
      case "list":
        this.#endAwait();
        void this.#list(command.limit, command.continue);
        return;
      case "watch":
        this.#endAwait();
        void this.#follow(command.resourceVersion, command.timeoutSeconds);
        return;
      case "cancelWatch":
        this.#watch?.abort();
        return;
      case "setTimer":
        this.#timers.set(command.name, command.ms);
        return;
      case "cancelTimer":
        this.#timers.cancel(command.name);
        return;
      case "awaitServer":
        this.#endAwait = this.#client.awaitReturn(() => this.#step({ kind: "serverReturned" }));
        return;
      default:
        this.#deliver(command);
    }
  }

  #deliver(news: News<T>): void {
    switch (news.kind) {
      case "changed":
        this.#options.onChange(news.key, news.object && this.#project(news.object));
        return;
      case "synced":
        this.#options.onSynced?.();
        return;
      case "report":
        this.#options.onError?.(news.failure);
        return;
      case "recovered":
        this.#options.onRecovered?.();
    }
  }

  async #list(limit: number | undefined, continueToken: string | undefined): Promise<void> {
    let page;
    try {
      page = await this.#client.list<T>(this.#ref, {
        ...this.#selectors(),
        ...(limit === undefined ? {} : { limit }),
        ...(continueToken === undefined ? {} : { continue: continueToken }),
      });
    } catch (error) {
      const failure = failureOf(error);
      if (this.#widensAfter(failure)) return this.#list(limit, continueToken);
      if (this.#isRunning) this.#options.onRequestFailed?.(failure);
      this.#step({ kind: "listFailed", failure });
      return;
    }
    await this.#passOn(page);
  }

  async #passOn(page: ListResult<T>): Promise<void> {
    let passedOn = 0;
    // Until the last command no request and no timer is pending, so no other event comes between.
    for (const command of this.#reflector.step({ kind: "page", ...page })) {
      if (command.kind === "changed" && ++passedOn % objectsPerTurn === 0) await nextTurn();
      if (!this.#isRunning) return;
      this.#run(command);
    }
    if (this.#isRunning && !page.continue) this.#options.onListed?.(page.resourceVersion);
  }

  async #follow(resourceVersion: string, timeoutSeconds: number): Promise<void> {
    const watch = new AbortController();
    this.#watch = watch;
    const beganMs = monotonicMs();
    let failure: Failure | undefined;
    let isOpen = false;
    try {
      const onOpen = (): void => {
        isOpen = true;
        this.#options.onWatching?.();
        this.#step({ kind: "watchOpened" });
      };
      const options = { ...this.#selectors(), resourceVersion, timeoutSeconds, onOpen };
      for await (const event of this.#client.watch<T>(this.#ref, options, watch.signal)) {
        this.#step({ kind: "watched", event });
        if (watch.signal.aborted) return;
      }
    } catch (error) {
      if (watch.signal.aborted) return;
      failure = failureOf(error);
      if (this.#widensAfter(failure)) return this.#follow(resourceVersion, timeoutSeconds);
      if (!isOpen) this.#options.onRequestFailed?.(failure);
    }
    const lastedMs = monotonicMs() - beganMs;
    this.#step({ kind: "watchEnded", lastedMs, ...(failure ? { failure } : {}) });
  }

  /** The server does not know a field. */
  #widensAfter({ status }: Failure): boolean {
    if (!this.#isRunning || !this.isNarrowed || status !== 400) return false;
    this.#narrowed = undefined;
    return true;
  }

  /** The programs do not use `managedFields`, which are often the larger half of an object. */
  #project(object: T): T {
    delete (object.metadata as { managedFields?: unknown }).managedFields;
    return this.#options.project?.(object) ?? object;
  }

  #selectors(): Selectors & Reading {
    const { labelSelector, fieldSelector, exactKeys } = { ...this.#options, ...this.#narrowed };
    return {
      ...(exactKeys === undefined ? {} : { exactKeys }),
      ...(labelSelector === undefined ? {} : { labelSelector }),
      ...(fieldSelector === undefined ? {} : { fieldSelector }),
    };
  }
}

/**
 * Converts an error for the state machine. An error that does not come from the client is a bug, and ends the process.
 */
function failureOf(error: unknown): Failure {
  if (error instanceof KubeApiError) return error.toFailure();
  throw error;
}
