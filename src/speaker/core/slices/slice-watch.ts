/**
 * Watches the EndpointSlices of some Services, selected by their names, so that pods of other Services cost nothing (K8S-27).
 * A selector cannot change, so new names get a further watch. A watch that is replaced goes on until its successors have listed.
 */
import { backOffMs } from "../../../base/index.ts";
import { type Availability, OptionalInformer } from "../../../daemon/index.ts";
import {
  type EndpointSlice,
  type Failure,
  isEarlierVersion,
  objectKey,
  type ObjectMeta,
  resourceOf,
} from "../../../model/kube/index.ts";
import { Informer, type InformerOptions, type KubeClient } from "../../../platform/kube/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../../platform/process/index.ts";
import { burstGapMs, BurstWatch, type NeedsAllSlices } from "./burst-watch.ts";
import { serviceNameOf, type Names, regroup, namesSelector } from "./name-groups.ts";
import { SelectorTrial } from "./selector-trial.ts";

/** After a refused selector. Each try may cut the connection a few times. */
const namesAgain = { firstMs: 600_000, maxMs: 86_400_000 };
/** After a burst watch has failed, or has cost more than it saved. */
const burstAgainMs = 60_000;

export interface SliceWatchOptions extends Pick<
  InformerOptions<EndpointSlice>,
  "onChange" | "onError" | "onRecovered"
> {
  readonly client: KubeClient;
  readonly logger: Logger;
  /** The names of the Services, in any namespace. */
  readonly wanted: () => Names;
  /** The result of `start`. */
  readonly onSettled: (how: Availability) => void;
}

interface Group {
  readonly names: Names;
  informer?: { start(): void; stop(): void };
  trial?: SelectorTrial;
  /** The count of changes when its list began. The list has all up to then. */
  beganAt: number;
  listedVersion?: string;
}

type Source = Group | BurstWatch;

interface Reported {
  source: Source;
  readonly name: string;
  readonly version: string | undefined;
  /** The count of changes, with this one. */
  readonly at: number;
}

export class SliceWatch {
  readonly ref = resourceOf("EndpointSlice");
  readonly #options: SliceWatchOptions;
  /** Each name is in only one. */
  #groups: Group[] = [];
  #replaced: Group[] = [];
  #burst: BurstWatch | undefined;
  readonly #reported = new Map<string, Reported>();
  #changes = 0;
  #state: "stopped" | "starting" | "running" = "stopped";
  /** Names that come during a list wait for its end, and then share one. */
  #isListDue = false;
  #lastList: { readonly version: string; readonly atMs: number } | undefined;
  #noBurstUntilMs = 0;
  #isRefused = false;
  #refusals = 0;
  readonly #timers = new NamedTimers<"names">(() => {
    this.#isRefused = false;
    this.#listSoon();
  });
  /** Each speaker has its own limit of names, so that they do not all list the whole cluster for the same Service. */
  readonly #stretch = 1 + Math.random() / 4;
  #isUnavailable = false;

  constructor(options: SliceWatchOptions) {
    this.#options = options;
  }

  /** May be called once, and again while slices are unavailable. */
  start(): void {
    this.stop();
    this.#state = "starting";
    this.#regroup();
  }

  /** To be called when a Service has become one of the wanted. `isNew`: this version has created it, so its slices are yet to come. */
  add(service: ObjectMeta, isNew: boolean, needsAll: NeedsAllSlices = () => false): void {
    const { name, resourceVersion } = service;
    if (this.#state === "stopped" || withName(this.#groups, name)) return;
    // Only a list takes over what a replaced watch has reported.
    const burst =
      isNew && !withName(this.#replaced, name) ? this.#burstBefore(resourceVersion) : undefined;
    if (burst) burst.add(objectKey(service), name, needsAll);
    else this.#listSoon();
  }

  /** To be called when one of the wanted has changed. */
  changed(service: string, needsAll: NeedsAllSlices): void {
    this.#burst?.changed(service, needsAll);
  }

  stop(): void {
    this.#state = "stopped";
    this.#isRefused = false;
    this.#timers.cancelAll();
    this.#burst?.stop();
    for (const { informer } of [...this.#groups, ...this.#replaced]) informer?.stop();
    [this.#groups, this.#replaced, this.#burst] = [[], [], undefined];
  }

  get #isListing(): boolean {
    return this.#groups.some(({ listedVersion }) => listedVersion === undefined);
  }

  /** A watch of all changes that began before this version of a Service, if it is worth having one. */
  #burstBefore(version: string | undefined): BurstWatch | undefined {
    const [burst, last, nowMs] = [this.#burst, this.#lastList, monotonicMs()];
    if (burst)
      return burst.state === "open" && isEarlierVersion(burst.since, version) ? burst : undefined;
    if (!last || nowMs - last.atMs > burstGapMs || nowMs < this.#noBurstUntilMs) return undefined;
    if (!isEarlierVersion(last.version, version)) return undefined;
    const opened: BurstWatch = new BurstWatch({
      client: this.#options.client,
      since: last.version,
      onChange: (key, slice) => this.#take(opened, key, slice),
      onDue: () => this.#listSoon(),
    });
    return (this.#burst = opened);
  }

  #listSoon(): void {
    this.#isListDue = true;
    if (!this.#isListing) this.#regroup();
  }

  #regroup(): void {
    this.#isListDue = false;
    const wanted = this.#isRefused ? undefined : this.#options.wanted();
    const { replaced, added } = regroup(
      this.#groups.map(({ names }) => names),
      this.#burst ? wanted?.union(this.#burst.names) : wanted,
      this.#state === "starting" ? 1 : this.#stretch,
    );
    this.#burst?.listing();
    this.#replaced.push(...this.#groups.filter((_, at) => replaced.includes(at)));
    this.#groups = this.#groups.filter((_, at) => !replaced.includes(at));
    for (const names of added) this.#begin({ names, beganAt: this.#changes });
    this.#finish();
  }

  #begin(group: Group): void {
    const { client, logger } = this.#options;
    const { names } = group;
    const isStart = this.#state === "starting";
    if (names) group.trial = new SelectorTrial(client, names, (why) => this.#refused(group, why));
    const options = {
      ...(names && { labelSelector: namesSelector(names) }),
      onChange: (key: string, slice: EndpointSlice | undefined) => {
        this.#take(group, key, slice);
        if (slice) this.#burst?.compare(slice);
      },
      onListed: (version: string) => {
        if (!isStart && group.listedVersion === undefined)
          this.#lastList = { version, atMs: monotonicMs() };
        group.listedVersion = version;
        this.#finish();
      },
      onWatching: () => group.trial?.passed(),
      onRequestFailed: (failure: Failure) => {
        group.beganAt = this.#changes;
        group.trial?.failed(failure);
      },
    };
    const onSettled = (how: Availability): void => {
      if (how === "unavailable") this.#unavailable();
    };
    group.informer = isStart
      ? new OptionalInformer<EndpointSlice>(client, this.ref, { ...options, logger, onSettled })
      : new Informer(client, this.ref, { ...this.#options, ...options });
    this.#groups.push(group);
    group.informer.start();
  }

  #unavailable(): void {
    this.stop();
    if (this.#isUnavailable) return;
    this.#isUnavailable = true;
    this.#options.onSettled("unavailable");
  }

  /** Watches all slices for a while. */
  #refused(group: Group, { message: error }: Failure): void {
    if (!this.#groups.includes(group)) return;
    const msg = "requests with the names of the Services fail, watching all slices for now";
    this.#options.logger.warn({ op: "watch", resource: this.ref.plural, error, msg });
    for (const { informer, trial, listedVersion } of this.#groups) {
      if (trial?.isFailing || listedVersion === undefined) informer?.stop();
    }
    this.#isRefused = true;
    this.#timers.set("names", backOffMs(namesAgain, this.#refusals++) * this.#stretch);
    this.#regroup();
  }

  /** While two watches have a name, the later version counts, and the one that stays takes the slice over. */
  #take(source: Source, key: string, slice: EndpointSlice | undefined): void {
    const known = this.#reported.get(key);
    if (slice === undefined) {
      // After a change of its label, another watch may have reported it already.
      if (known?.source !== source) return;
      this.#reported.delete(key);
    } else {
      const { resourceVersion: version } = slice.metadata;
      if (known && known.source !== source) {
        if (!this.#isInForce(source)) {
          if (!isEarlierVersion(known.version, version)) return;
        } else if ((version && version === known.version) || isAhead(known, source, version)) {
          known.source = source;
          return;
        }
      }
      this.#reported.set(key, { source, name: serviceNameOf(slice), version, at: ++this.#changes });
    }
    this.#options.onChange(key, slice);
  }

  #isInForce(source: Source): source is Group {
    return (this.#groups as Source[]).includes(source);
  }

  /** When all groups have listed, ends the watches that they replace. */
  #finish(): void {
    if (this.#state === "stopped" || this.#isListing) return;
    for (const { informer } of this.#replaced.splice(0)) informer?.stop();
    this.#relieveBurst();
    for (const [key, known] of this.#reported) {
      if (this.#isGone(known)) this.#take(known.source, key, undefined);
    }
    if (this.#state === "starting") {
      this.#state = "running";
      this.#isUnavailable = false;
      this.#options.onSettled("listed");
    }
    if (this.#isListDue && this.#state === "running") this.#regroup();
  }

  /** Whether only a replaced watch has reported the slice, though the list of its name would have it. */
  #isGone(known: Reported): boolean {
    if (this.#isInForce(known.source) || this.#burst?.names.has(known.name)) return false;
    const group = withName(this.#groups, known.name);
    // The next list may be for its name.
    return group ? !isAhead(known, group, group.listedVersion) : !this.#isListDue;
  }

  #relieveBurst(): void {
    const burst = this.#burst;
    if (burst === undefined) return;
    for (const name of burst.names) if (withName(this.#groups, name)) burst.names.delete(name);
    if (burst.state === "open" || burst.names.size > 0) return;
    if (burst.state === "useless") this.#noBurstUntilMs = monotonicMs() + burstAgainMs;
    burst.stop();
    this.#burst = undefined;
  }
}

function withName(groups: readonly Group[], name: string): Group | undefined {
  return groups.find(({ names }) => names?.has(name) ?? true);
}

/**
 * Whether a slice has changed after this version, which the group has listed. Only changes since the list began are compared,
 * because versions go back when etcd is restored.
 */
function isAhead(known: Reported, group: Group, version: string | undefined): boolean {
  return known.at > group.beganAt && isEarlierVersion(version, known.version);
}
