/** Keeps the ServiceL2Status and ServiceBGPStatus objects of this node up to date (ST-20, ST-21). */

import { WorkQueue, isOlderVersion } from "../../model/kube/index.ts";
import {
  hasStatus,
  Informer,
  type KubeClient,
  type ResourceRef,
} from "../../platform/kube/index.ts";
import { type Logger, timestampOfSecond } from "../../platform/process/index.ts";
import { ApiFailures, ObjectKeeper } from "../../daemon/index.ts";
import {
  mergeConditions,
  nextStatusAction,
  type ServiceAnnouncement,
  type ServiceStatus,
  type ServiceStatusKind,
  serviceOfStatus,
  type StatusAction,
  statusesOfNode,
  statusesOfOthers,
  type StatusWriter,
} from "../../model/status/index.ts";
import { GatheringQueue } from "./gathering-queue.ts";
import { projectServiceStatus, SharedLists } from "./projections.ts";

/** Services whose objects are written at the same time, so that other clients of the API server are not delayed. */
const concurrency = 4;
/** If more Services than this change together, the list request does not name them. */
const namesPerList = 50;
/** Time for the previous owners to delete their objects themselves. */
const clearAfterMs = 1000;

export type FirstConditions = (service: string) => Parameters<typeof mergeConditions>[1];

export interface ServiceStatusOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly kind: ServiceStatusKind;
  readonly writer: StatusWriter;
  /** Conditions for the first status of a Service. Default: none. */
  readonly firstConditions?: FirstConditions;
}

type StatusesByService = ReadonlyMap<string | undefined, ServiceStatus[]>;

/** There is one writer for each kind of object. At rest it only watches the objects of its own node. */
export class ServiceStatusWriter {
  readonly #options: ServiceStatusOptions;
  readonly #ref: ResourceRef;
  readonly #informer: Informer<ServiceStatus>;
  readonly #wanted = new Map<string, ServiceAnnouncement>();
  readonly #existing = new OwnStatuses();
  readonly #lists = new SharedLists();
  readonly #own: ObjectKeeper;
  /** Services that this node took over: objects of other nodes about them are to be deleted. */
  readonly #others: ObjectKeeper<StatusesByService>;

  constructor(options: ServiceStatusOptions) {
    const { client, logger, kind, writer } = options;
    const { namespace, node } = writer;
    this.#options = options;
    this.#ref = { group: "metallb.io", version: "v1beta1", plural: kind.plural, namespace };
    const failures = new ApiFailures((error) => {
      const msg = "service statuses cannot be read or written, trying again; announcing goes on";
      logger.warn({ op: "reportService", resource: kind.plural, error, msg });
    });
    this.#own = new ObjectKeeper({
      next: (service) => this.#next(service),
      atOnce: concurrency,
      queue: new WorkQueue(),
      failures,
    });
    this.#others = new ObjectKeeper({
      read: (services) => this.#objectsOfOthers(services),
      next: (service, found) => this.#deleteNext(service, found),
      together: Infinity,
      queue: new GatheringQueue({ gatherMs: clearAfterMs }),
      failures,
    });
    this.#informer = new Informer<ServiceStatus>(client, this.#ref, {
      labelSelector: statusesOfNode(node),
      onChange: (key, object) => this.#follow(key.slice(key.indexOf("/") + 1), object),
      onSynced: () => this.#own.start(),
      onError: ({ message }) => failures.failed(message),
      onRecovered: () => {
        failures.succeeded();
        this.#own.start();
      },
    });
  }

  /** To be called when `set` was called for all that this node announces. Repeated calls have no effect. */
  start(): void {
    this.#informer.start();
    this.#others.start();
  }

  stop(): void {
    this.#informer.stop();
    this.#own.stop();
    this.#others.stop();
  }

  /** Sets what this node announces for a Service; undefined: nothing. */
  set(service: string, wanted: ServiceAnnouncement | undefined): void {
    const isTakenOver = wanted !== undefined && !this.#wanted.has(service);
    if (isTakenOver && this.#options.kind.isExclusive) this.#others.check(service);
    if (wanted === undefined) this.#wanted.delete(service);
    else this.#wanted.set(service, wanted);
    this.#own.check(service);
  }

  /** Takes an object of this node that is new, changed or deleted (undefined), also after own writes. */
  #follow(name: string, object: ServiceStatus | undefined): void {
    const kept = object && projectServiceStatus(object, this.#lists);
    for (const service of this.#existing.follow(name, kept)) this.#own.check(service);
  }

  #next(service: string): Promise<void> | undefined {
    const { kind, writer, firstConditions } = this.#options;
    const first = () =>
      mergeConditions([], firstConditions?.(service) ?? [], timestampOfSecond()) ?? [];
    const action = nextStatusAction({
      kind,
      writer,
      service,
      wanted: this.#wanted.get(service),
      existing: this.#existing.of(service),
      firstConditions: first,
    });
    return action && this.#perform(action);
  }

  async #perform(action: StatusAction): Promise<void> {
    const { client } = this.#options;
    if (action.kind === "create") {
      const created = await client.create<ServiceStatus>(this.#ref, action.object);
      this.#follow(created.metadata.name, created);
    } else if (action.kind === "delete") {
      await unlessGone(client.delete(this.#ref, action.name));
      this.#follow(action.name, undefined);
    } else {
      const { name, patch } = action;
      const subresource = action.kind === "writeStatus" ? { subresource: "status" } : {};
      const options = { type: "merge", ...subresource } as const;
      const patched = await unlessGone(
        client.patch<ServiceStatus>(this.#ref, name, patch, options),
      );
      // The watch may have shown a deletion that came after the patch.
      if (this.#existing.has(name)) this.#follow(name, patched);
    }
  }

  async #objectsOfOthers(services: readonly string[]): Promise<StatusesByService> {
    const { client, writer } = this.#options;
    const names = services.map((service) => service.slice(service.indexOf("/") + 1));
    const labelSelector = statusesOfOthers(writer.node, names.length > namesPerList ? [] : names);
    const { items } = await client.list<ServiceStatus>(this.#ref, { labelSelector });
    return Map.groupBy(items, serviceOfStatus);
  }

  /** ST-20: the owner deletes the objects of previous owners, as their speakers may be dead. */
  #deleteNext(service: string, left: StatusesByService): Promise<void> | undefined {
    const object = this.#wanted.has(service) ? left.get(service)?.pop() : undefined;
    const { client } = this.#options;
    return object && unlessGone(client.delete(this.#ref, object.metadata.name));
  }
}

/** The answer to a request about one object; undefined: the object does not exist any more. */
async function unlessGone<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (hasStatus(error, 404)) return undefined;
    throw error;
  }
}

/** The status objects of this node by Service, in the newest version seen of each. */
class OwnStatuses {
  readonly #byName = new Map<string, ServiceStatus>();
  /** Nearly always one object for each Service. */
  readonly #byService = new Map<string, readonly ServiceStatus[]>();

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** All objects about the service. */
  of(service: string): readonly ServiceStatus[] {
    return this.#byService.get(service) ?? [];
  }

  /**
   * Takes an object (undefined: it was deleted) from a watch or from the answer to an own write, which may arrive in
   * any order. Returns the Services that are affected.
   */
  follow(name: string, object: ServiceStatus | undefined): ReadonlySet<string> {
    const known = this.#byName.get(name);
    if (object !== undefined && isOlderVersion(object, known)) return new Set();
    if (object === undefined) this.#byName.delete(name);
    else this.#byName.set(name, object);
    const now = object && serviceOfStatus(object);
    const services = [known && serviceOfStatus(known), now].filter(
      (service) => service !== undefined,
    );
    for (const service of services) {
      const others = this.of(service).filter(({ metadata }) => metadata.name !== name);
      const all = object !== undefined && service === now ? [...others, object] : others;
      if (all.length === 0) this.#byService.delete(service);
      else this.#byService.set(service, all);
    }
    return new Set(services);
  }
}
