/** What the speaker knows of the cluster. Features read it, and only the core changes it. */
import type {
  AnnounceableService,
  ClusterServices,
  KnownService,
} from "../../announce/announcing/index.ts";
import type { Config } from "../../model/config/index.ts";
import type { Node } from "../../model/kube/index.ts";
import type { EndpointIndex } from "./endpoint-index.ts";
import type { SpeakerReadiness } from "./readiness.ts";

export interface SpeakerView {
  /** The keys of all load balancers, and of some other Services (K8S-26). */
  services(): Iterable<string>;
  serviceOf(service: string): KnownService | undefined;
  /** Whether Services of this class are its own. */
  servesClass(wanted: string | undefined): boolean;
  /** Undefined if the Service has no address that speakers may announce. */
  announceable(service: string): AnnounceableService | undefined;
  /** The Services that this node announces. Includes Services that are being handed over, as clients may still come for them. */
  announcedServices(): readonly string[];
  /** Whether the Service is among them. */
  isAnnounced(service: string): boolean;
  configOfAllNodes(): Config | undefined;
  readonly endpoints: Pick<EndpointIndex, "hasPort" | "slicesOf">;
  readonly nodes: ReadonlyMap<string, Node>;
  readonly readiness: Pick<SpeakerReadiness, "whyUnready" | "configuration">;
}

export function clusterServices(
  lbClass: string,
  cluster: Pick<SpeakerView, "services" | "serviceOf" | "servesClass" | "endpoints">,
): ClusterServices {
  return {
    lbClass,
    keys: () => cluster.services(),
    get: (service) => {
      const known = cluster.serviceOf(service);
      const { type, loadBalancerClass } = known?.view ?? {};
      return type === "LoadBalancer" && cluster.servesClass(loadBalancerClass) ? known : undefined;
    },
    slicesOf: (service) => cluster.endpoints.slicesOf(service),
  };
}

/** A node may run one speaker for each class, and each has tables of its own. */
export function tableName(purpose: string, { lbClass }: ClusterServices): string {
  return ["metallb-ts", purpose, lbClass].filter(Boolean).join("-").slice(0, 255);
}
