/**
 * While Services come in quick succession, one watch of all changes shows their new slices (K8S-33). It begins at the version of
 * an earlier list and needs none of its own, so it knows no older slice: each of its names must still be listed, and many share a list.
 */
import { serviceOfSlice } from "../../../announce/election/index.ts";
import {
  type EndpointSlice,
  isEarlierVersion,
  objectKey,
  resourceOf,
} from "../../../model/kube/index.ts";
import { KubeApiError, type KubeClient } from "../../../platform/kube/index.ts";
import { monotonicMs, NamedTimers } from "../../../platform/process/index.ts";
import { serviceNameOf } from "./name-groups.ts";

/** Services that are further apart are no burst. */
export const burstGapMs = 5000;
const longestMs = 20_000;
/** So long a Service may wait for a new slice that makes its older ones matter no more. */
const firstSliceMs = 200;
/** The Services that need a list share one in this time. */
const betweenListsMs = 1000;
/** A list and a watch cost the API server about as much as sending so many changes. */
const changesPerName = 40;
const maxCredit = 5 * changesPerName;
const maxUnclaimed = 500;

export interface BurstWatchOptions {
  readonly client: KubeClient;
  /** The version of a list of slices. */
  readonly since: string;
  readonly onChange: (key: string, slice: EndpointSlice | undefined) => void;
  /** Its names must be listed now. */
  readonly onDue: () => void;
}

/** Whether a slice that has not been seen could change how a Service is announced. */
export type NeedsAllSlices = () => boolean;

export class BurstWatch {
  /** Those whose changes it passes on. */
  readonly names = new Set<string>();
  readonly #options: BurstWatchOptions;
  /** A slice may arrive before its Service. */
  readonly #unclaimed = new Map<string, EndpointSlice>();
  readonly #servicesWithSlice = new Set<string>();
  /** By key: the Services for which no list has begun. */
  readonly #unlisted = new Map<string, NeedsAllSlices>();
  #listedMs = -Infinity;
  /** The key of each slice's Service. */
  readonly #passedOn = new Map<string, string>();
  readonly #ends = new NamedTimers<"quiet" | "old">(() => this.#close("over"));
  /** By the key of the Service. */
  readonly #awaited = new NamedTimers(() => this.#options.onDue());
  readonly #stopped = new AbortController();
  /** Keeps the speakers from listing at the same moment. */
  readonly #stretch = 1 + Math.random() / 2;
  /** How many more changes of other Services are cheaper than the lists that it has saved. */
  #credit = 0;
  #state: "open" | "over" | "useless" = "open";

  constructor(options: BurstWatchOptions) {
    this.#options = options;
    this.#ends.set("old", longestMs * this.#stretch);
    void this.#follow();
  }

  /** Only an open one takes names. The others pass on the changes of those that they have, until `stop`. */
  get state(): "open" | "over" | "useless" {
    return this.#state;
  }

  get since(): string {
    return this.#options.since;
  }

  /** For a Service that was created after `since`. */
  add(service: string, name: string, needsAll: NeedsAllSlices): void {
    this.names.add(name);
    this.#unlisted.set(service, needsAll);
    this.#credit = Math.min(maxCredit, this.#credit + changesPerName);
    this.#ends.set("quiet", burstGapMs * this.#stretch);
    for (const [key, slice] of this.#unclaimed) {
      if (serviceNameOf(slice) === name) this.#take(key, slice, false);
    }
    this.#review(service);
  }

  changed(service: string, needsAll: NeedsAllSlices): void {
    if (!this.#unlisted.has(service)) return;
    this.#unlisted.set(service, needsAll);
    this.#review(service);
  }

  #review(service: string): void {
    const needsAll = this.#unlisted.get(service);
    if (needsAll === undefined) return;
    if (this.#servicesWithSlice.has(service) && !needsAll()) return this.#awaited.cancel(service);
    const pauseMs = this.#listedMs + betweenListsMs - monotonicMs();
    this.#awaited.setOnce(service, Math.max(firstSliceMs, pauseMs));
  }

  /** A list of all its names has begun. */
  listing(): void {
    this.#listedMs = monotonicMs();
    this.#unlisted.clear();
    this.#awaited.cancelAll();
  }

  /** Another watch has reported this slice. If it is one that this watch has missed, the next Services may have such slices too. */
  compare(slice: EndpointSlice): void {
    const isOlder = !isEarlierVersion(this.since, slice.metadata.resourceVersion);
    if (isOlder && this.names.has(serviceNameOf(slice))) this.#close("useless");
  }

  stop(): void {
    this.#stopped.abort();
    this.#ends.cancelAll();
    this.#awaited.cancelAll();
  }

  async #follow(): Promise<void> {
    const { client, since: resourceVersion } = this.#options;
    const { signal } = this.#stopped;
    const ref = resourceOf("EndpointSlice");
    try {
      for await (const event of client.watch<EndpointSlice>(ref, { resourceVersion }, signal)) {
        if (signal.aborted) return;
        if (event.type === "ERROR") return this.#close("useless");
        if (event.type === "BOOKMARK") continue;
        this.#take(objectKey(event.object.metadata), event.object, event.type === "DELETED");
      }
      this.#close("over");
    } catch (error) {
      if (!signal.aborted && !(error instanceof KubeApiError)) throw error;
      this.#close("useless");
    }
  }

  #take(key: string, slice: EndpointSlice, isDeleted: boolean): void {
    const name = serviceNameOf(slice);
    const isClaimed = this.names.has(name);
    const service = serviceOfSlice(slice) ?? "";
    const former = this.#passedOn.get(key);
    this.#unclaimed.delete(key);
    if (isClaimed && !isDeleted) {
      this.#servicesWithSlice.add(service);
      this.#passedOn.set(key, service);
      this.#options.onChange(key, slice);
    } else if (former !== undefined && (isDeleted || former !== service)) {
      this.#passedOn.delete(key);
      this.#options.onChange(key, undefined);
    }
    for (const concerned of new Set([service, former ?? service])) this.#review(concerned);
    if (!isClaimed) this.#keepUnclaimed(key, slice, isDeleted);
  }

  #keepUnclaimed(key: string, slice: EndpointSlice, isDeleted: boolean): void {
    if (this.#state !== "open") return;
    if (!isDeleted) this.#unclaimed.set(key, slice);
    if (--this.#credit < 0 || this.#unclaimed.size > maxUnclaimed) this.#close("useless");
  }

  #close(state: "over" | "useless"): void {
    if (this.#state !== "open" || this.#stopped.signal.aborted) return;
    this.#state = state;
    this.#unclaimed.clear();
    this.#ends.cancelAll();
    this.#options.onDue();
  }
}
