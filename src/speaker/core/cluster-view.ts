/** The Services of this load balancer on all nodes, for the parts of the speaker that write rules of nftables. */
import type { KnownService } from "../../announce/announcing/index.ts";
import type { KnownSlice } from "./endpoint-index.ts";

export interface ClusterServices {
  /** `--lb-class` */
  readonly lbClass: string;
  /** The keys of all Services of the cluster. */
  keys(): Iterable<string>;
  /** Undefined unless it has the type LoadBalancer and this speaker's class. */
  get(service: string): KnownService | undefined;
  slicesOf(service: string): readonly KnownSlice[];
}

interface ServiceSource {
  services(): Iterable<string>;
  serviceOf(service: string): KnownService | undefined;
  readonly endpoints: Pick<ClusterServices, "slicesOf">;
}

export function clusterServices(lbClass: string, source: () => ServiceSource): ClusterServices {
  return {
    lbClass,
    keys: () => source().services(),
    get: (service) => {
      const known = source().serviceOf(service);
      const { type, loadBalancerClass = "" } = known?.view ?? {};
      return type === "LoadBalancer" && loadBalancerClass === lbClass ? known : undefined;
    },
    slicesOf: (service) => source().endpoints.slicesOf(service),
  };
}

/** A node may run one speaker for each class, and each has tables of its own. */
export function tableName(purpose: string, { lbClass }: ClusterServices): string {
  return ["metallb-ts", purpose, lbClass].filter(Boolean).join("-").slice(0, 255);
}
