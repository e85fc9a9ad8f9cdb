/** Watches the objects that a speaker needs, and turns their changes into the speaker's events. */

import { endpointsOfObject, isStaying } from "../../announce/election/index.ts";
import { backOffMs } from "../../base/index.ts";
import { apiServerSetting, egressAnnotations } from "../../model/features/index.ts";
import {
  type Endpoints,
  type EndpointSlice,
  ingressAddresses,
  type KubeObject,
  type Node,
  type Service,
  resourceOf,
} from "../../model/kube/index.ts";
import {
  Informer,
  type InformerOptions,
  type KubeClient,
  type ResourceRef,
} from "../../platform/kube/index.ts";
import { type Logger, NamedTimers, timestamp, timestampMs } from "../../platform/process/index.ts";
import { type ConfigWatch, findServed } from "../../daemon/index.ts";
import { EndpointIndex } from "./endpoint-index.ts";
import { projectNode, projectService, type ServiceFields } from "./projections.ts";
import { SliceWatch } from "./slices/slice-watch.ts";
import type { SpeakerEvent } from "../../announce/announcing/index.ts";

const serviceResource = resourceOf("Service");
const nodeResource = resourceOf("Node");
const endpointsResource = resourceOf("Endpoints");

export type ClusterEvent = Extract<
  SpeakerEvent,
  { kind: "service" | "endpoints" | "node" | "synced" }
>;

export interface ClusterWatchOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  /** The speaker's own. */
  readonly namespace: string;
  /** Receives node labels, since configurations select nodes too. */
  readonly config: Pick<ConfigWatch, "setNode" | "nodesListed"> &
    Partial<Pick<ConfigWatch, "configMap">>;
  readonly onEvent: (event: ClusterEvent) => void;
  readonly serviceFields?: readonly ServiceFields[] | undefined;
  /**
   * First wait before checking again whether EndpointSlices may be read; default 30 s. It doubles each time, since
   * roles change rarely.
   */
  readonly slicesAgainMs?: number;
}

type Source = "services" | "own-services" | "endpoints" | "nodes";

const longestPauseMs = 600_000;
/** The time of creation has whole seconds, and comes from another machine's clock. */
const justCreatedMs = 3000;

export class ClusterWatch {
  readonly #options: ClusterWatchOptions;
  readonly #informers = new Set<{ stop(): void }>();
  readonly #awaited = new Set<Source>(["services", "own-services", "endpoints", "nodes"]);
  readonly #index = new EndpointIndex();
  readonly #slices: SliceWatch;
  #services: Informer<Service> | undefined;
  /** By key. The slices of the first one list the API servers. */
  readonly #serviceNames = new Map([["", "kubernetes"]]);
  /** Services whose endpoints come from Endpoints objects, while EndpointSlices cannot be read. */
  readonly #fromEndpointsObjects = new Set<string>();
  #endpoints: Informer<Endpoints> | undefined;
  readonly #timers = new NamedTimers<"slices">(() => void this.#checkForSlices());
  #sliceChecks = 0;

  constructor(options: ClusterWatchOptions) {
    this.#options = options;
    this.#slices = new SliceWatch({
      client: options.client,
      logger: options.logger,
      ...this.#logsOf("endpointslices"),
      // Servers that cannot select by type read all slices from etcd for each list.
      wanted: () => (this.#services?.isNarrowed ? new Set(this.#serviceNames.values()) : undefined),
      onChange: (key, slice) => this.#onSlice(key, slice),
      onSettled: (how) => (how === "listed" ? this.#leaveEndpoints() : this.#useEndpoints()),
    });
  }

  get endpoints(): Pick<EndpointIndex, "hasPort" | "slicesOf"> {
    return this.#index;
  }

  start(): void {
    this.#watchServices();
    this.#watchNodes();
  }

  stop(): void {
    this.#timers.cancelAll();
    this.#slices.stop();
    for (const informer of this.#informers) informer.stop();
    this.#informers.clear();
  }

  /** K8S-26: load balancers, and in the speaker's namespace all, as there any Service may follow the API servers. */
  #watchServices(): void {
    const { namespace } = this.#options;
    const optionsOf = (source: Source): InformerOptions<Service> => ({
      onChange: (key, service) => {
        if (key.startsWith(`${namespace}/`) === (source === "own-services"))
          this.#onService(key, service);
      },
      onSynced: () => {
        this.#synced(source);
        if (!this.#awaited.has("services") && !this.#awaited.has("own-services"))
          this.#slices.start();
      },
    });
    const narrowed = { fieldSelector: "spec.type=LoadBalancer" };
    this.#services = this.#watch(serviceResource, { ...optionsOf("services"), narrowed });
    this.#watch({ ...serviceResource, namespace }, optionsOf("own-services"));
  }

  #onService(key: string, service: Service | undefined): void {
    if (service === undefined) this.#serviceNames.delete(key);
    else {
      const isKnown = this.#serviceNames.has(key);
      this.#serviceNames.set(key, service.metadata.name);
      const needsAll = (): boolean => this.#needsAllSlices(key, service);
      if (!isKnown) this.#slices.add(service.metadata, isJustCreated(service), needsAll);
      else if (this.#needsOlderSlices(key, service)) this.#slices.add(service.metadata, false);
      else this.#slices.changed(key, needsAll);
    }
    const { serviceFields } = this.#options;
    this.#emit({
      kind: "service",
      key,
      service: service && projectService(service, serviceFields),
    });
  }

  /** K8S-33: without a selector the slices may be older than the Service, and it must not be announced without them. */
  #needsOlderSlices(key: string, service: Service): boolean {
    const { selector = {}, externalTrafficPolicy } = service.spec;
    if (Object.keys(selector).length > 0 || ingressAddresses(service).length === 0) return false;
    if (externalTrafficPolicy === "Local") return true;
    return this.#index.endpointsOf(key)?.some(({ canServe }) => canServe) !== true;
  }

  /** K8S-33: further endpoints change nothing if each family has a ready one, and it does not matter on which nodes they are. */
  #needsAllSlices(key: string, { metadata, spec }: Service): boolean {
    const { annotations = {} } = metadata;
    if (spec.externalTrafficPolicy === "Local") return true;
    if ([apiServerSetting.name, ...egressAnnotations].some((name) => name in annotations))
      return true;
    // With a ConfigMap only the nodes of ready pods are candidates (L2-20).
    if (this.#options.config.configMap !== undefined) return true;
    const ready = this.#index.endpointsOf(key)?.filter(isStaying) ?? [];
    const families = new Set(ready.map(({ isIpv6 }): string => (isIpv6 ? "IPv6" : "IPv4")));
    return ready.length === 0 || (spec.ipFamilies ?? []).some((family) => !families.has(family));
  }

  /** Kubelet heartbeats change Node objects all the time, so each receiver compares the fields that it uses (K8S-3). */
  #watchNodes(): void {
    const { config } = this.#options;
    this.#watch<Node>(nodeResource, {
      project: projectNode,
      onChange: (name, node) => {
        this.#emit({ kind: "node", name, node });
        config.setNode(name, node && (node.metadata.labels ?? {}));
      },
      onSynced: () => {
        config.nodesListed();
        this.#synced("nodes");
      },
    });
  }

  #onSlice(sliceKey: string, slice: EndpointSlice | undefined): void {
    for (const change of this.#index.apply(sliceKey, slice)) {
      this.#fromEndpointsObjects.delete(change.key);
      this.#emit({ kind: "endpoints", ...change });
    }
  }

  /** INS-13: the v0.9.5 role grants only Endpoints objects. */
  #useEndpoints(): void {
    const msg = "endpointslices are not readable for this service account, watching endpoints";
    this.#options.logger.info({ op: "watch", msg });
    this.#endpoints = this.#watch<Endpoints>(endpointsResource, {
      onChange: (key, object) => {
        this.#fromEndpointsObjects.add(key);
        this.#emit({ kind: "endpoints", key, endpoints: object && endpointsOfObject(object) });
      },
      onSynced: () => this.#synced("endpoints"),
    });
    this.#scheduleSliceCheck();
  }

  async #checkForSlices(): Promise<void> {
    const [slices] = await findServed(this.#options.client, [this.#slices]);
    if (this.#endpoints === undefined || !this.#informers.has(this.#endpoints)) return;
    slices?.start();
    this.#sliceChecks++;
    this.#scheduleSliceCheck();
  }

  #scheduleSliceCheck(): void {
    const pauses = { firstMs: this.#options.slicesAgainMs ?? 30_000, maxMs: longestPauseMs };
    this.#timers.set("slices", backOffMs(pauses, this.#sliceChecks));
  }

  /** EndpointSlices are readable and have all data of the Endpoints objects, which are no longer watched. */
  #leaveEndpoints(): void {
    this.#timers.cancelAll();
    if (this.#endpoints !== undefined) {
      this.#options.logger.info({ op: "watch", resource: "endpointslices", msg: "readable now" });
      this.#endpoints.stop();
      this.#informers.delete(this.#endpoints);
      this.#endpoints = undefined;
      for (const key of this.#fromEndpointsObjects) {
        // A long list takes several turns, so an Endpoints object may have changed after its slice was passed on.
        this.#emit({ kind: "endpoints", key, endpoints: this.#index.endpointsOf(key) });
      }
      this.#fromEndpointsObjects.clear();
    }
    this.#synced("endpoints");
  }

  #watch<T extends KubeObject>(ref: ResourceRef, options: InformerOptions<T>): Informer<T> {
    const informer = new Informer<T>(this.#options.client, ref, {
      ...this.#logsOf(ref.plural),
      ...options,
    });
    this.#informers.add(informer);
    informer.start();
    return informer;
  }

  #logsOf(resource: string): Pick<InformerOptions<unknown>, "onError" | "onRecovered"> {
    const { logger } = this.#options;
    const msg = "cannot list or watch, trying again; announcements stay as they are";
    return {
      onError: ({ message: error }) => logger.warn({ op: "watch", resource, error, msg }),
      onRecovered: () => logger.info({ op: "watch", resource, msg: "watching again" }),
    };
  }

  /** Announcing begins when all objects that an election reads have been listed once. */
  #synced(source: Source): void {
    if (this.#awaited.delete(source) && this.#awaited.size === 0) this.#emit({ kind: "synced" });
  }

  #emit(event: ClusterEvent): void {
    this.#options.onEvent(event);
  }
}

/** A Service that changes its type arrives like a new one, but has slices already. With a wrong clock none counts as new. */
function isJustCreated(service: Service): boolean {
  const ageMs = timestampMs(timestamp()) - timestampMs(service.metadata.creationTimestamp ?? "");
  return Math.abs(ageMs) < justCreatedMs && ingressAddresses(service).length === 0;
}
