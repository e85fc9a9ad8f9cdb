/**
 * Watches the EndpointSlices of some Services, selected by their names, so that pods of other Services cost nothing (K8S-27).
 * A selector cannot change, so new names get a further watch. Each name is in only one, which keeps the changes of a slice in order.
 */
import { type Availability, OptionalInformer } from "../../daemon/index.ts";
import { type EndpointSlice, resourceOf } from "../../model/kube/index.ts";
import { Informer, type InformerOptions, type KubeClient } from "../../platform/kube/index.ts";
import type { Logger } from "../../platform/process/index.ts";

const nameLabel = "kubernetes.io/service-name";
const maxWatches = 8;
/** The API server compares each changed slice with each name, for each speaker. Beyond this it is cheaper to send it. */
const maxNames = 1000;

export interface SliceWatchOptions extends Pick<
  InformerOptions<EndpointSlice>,
  "onChange" | "onError" | "onRecovered"
> {
  readonly client: KubeClient;
  readonly logger: Logger;
  /** The names of the Services, in any namespace. Undefined: all. */
  readonly wanted: () => ReadonlySet<string> | undefined;
  /** The result of `start`. */
  readonly onSettled: (how: Availability) => void;
}

interface Group {
  /** Undefined: all. */
  readonly names: ReadonlySet<string> | undefined;
  informer?: { start(): void; stop(): void };
}

export class SliceWatch {
  readonly ref = resourceOf("EndpointSlice");
  readonly #options: SliceWatchOptions;
  readonly #groups: Group[] = [];
  readonly #reported = new Map<
    string,
    { readonly group: Group; readonly version: string | undefined }
  >();
  /** Names that come during a list wait for its end, and then share one. */
  #mayList = false;
  #isUnavailable = false;

  constructor(options: SliceWatchOptions) {
    this.#options = options;
  }

  get #hasAll(): boolean {
    return this.#groups[0]?.names === undefined;
  }

  /** May be called once, and again while slices are unavailable. */
  start(): void {
    const { client, logger, onSettled } = this.#options;
    this.stop();
    const group: Group = { names: this.#wanted() };
    const informer = new OptionalInformer<EndpointSlice>(client, this.ref, {
      ...this.#optionsOf(group),
      logger,
      onSettled: (how) => {
        const isNews = how === "listed" || !this.#isUnavailable;
        this.#isUnavailable = how === "unavailable";
        if (how === "listed") this.#listed();
        if (isNews) onSettled(how);
      },
    });
    this.#begin(group, informer);
  }

  /** To be called when a name has become one of the wanted. */
  add(name: string): void {
    if (this.#mayList && !this.#has(name)) this.#widen();
  }

  stop(): void {
    this.#mayList = false;
    this.#stopFrom(0);
  }

  #wanted(): ReadonlySet<string> | undefined {
    const names = this.#options.wanted();
    return names && names.size <= maxNames ? names : undefined;
  }

  #has(name: string): boolean {
    return this.#groups.some(({ names }) => names?.has(name) ?? true);
  }

  #widen(): void {
    const wanted = this.#wanted();
    if (this.#hasAll || wanted?.values().every((name) => this.#has(name))) return;
    if (wanted === undefined) this.#stopFrom(0);
    // The first watch is usually the large one, and is listed again only after the names have doubled.
    else if (this.#groups.length === maxWatches)
      this.#stopFrom(wanted.size > 2 * this.#groups[0]!.names!.size ? 0 : 1);
    const group: Group = {
      names: wanted && new Set(wanted.values().filter((name) => !this.#has(name))),
    };
    const options = { ...this.#options, ...this.#optionsOf(group), onSynced: () => this.#listed() };
    this.#begin(group, new Informer(options.client, this.ref, options));
  }

  #begin(group: Group, informer: NonNullable<Group["informer"]>): void {
    this.#mayList = false;
    this.#groups.push(group);
    group.informer = informer;
    informer.start();
  }

  #stopFrom(index: number): void {
    for (const { informer } of this.#groups.splice(index)) informer?.stop();
  }

  #optionsOf(group: Group): Pick<InformerOptions<EndpointSlice>, "narrowed" | "onChange"> {
    const { names } = group;
    return {
      narrowed: names && { labelSelector: `${nameLabel} in (${[...names].join()})` },
      onChange: (key, slice) => {
        const isSelected = names?.has(slice?.metadata.labels?.[nameLabel] ?? "") ?? true;
        this.#take(group, key, isSelected ? slice : undefined);
      },
    };
  }

  #take(group: Group, key: string, slice: EndpointSlice | undefined): void {
    const known = this.#reported.get(key);
    if (slice === undefined) {
      // After a change of its label, another watch may have reported it already.
      if (known?.group !== group) return;
      this.#reported.delete(key);
    } else {
      const version = slice.metadata.resourceVersion;
      this.#reported.set(key, { group, version });
      if (version !== undefined && known?.version === version && known.group !== group) return;
    }
    this.#options.onChange(key, slice);
  }

  /** What a replaced watch has reported and the new list lacks is gone. */
  #listed(): void {
    for (const [key, { group }] of this.#reported) {
      if (!this.#groups.includes(group)) this.#take(group, key, undefined);
    }
    this.#mayList = true;
    this.#widen();
  }
}
