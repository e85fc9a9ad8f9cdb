/** The fields of a Service that decide about its addresses and announcements. */

import { serviceKey } from "./object-key.ts";
import type { Labels, LoadBalancerIngress, Service, ServicePort } from "./objects.ts";

export interface ServiceView {
  /** `namespace/name`. */
  readonly key: string;
  readonly namespace: string;
  readonly name: string;
  readonly labels: Labels;
  readonly annotations: Readonly<Record<string, string>>;
  readonly type: string;
  /** `clusterIPs`, or `clusterIP` if the API server has only that. The value "None" is kept, and "" is left out. */
  readonly clusterIps: readonly string[];
  readonly ipFamilies: readonly string[];
  readonly ipFamilyPolicy: string;
  readonly ports: readonly ServicePort[];
  readonly selector: Labels;
  readonly externalTrafficPolicy: string;
  readonly loadBalancerIp: string;
  readonly loadBalancerClass: string | undefined;
  /** `loadBalancerSourceRanges` */
  readonly sourceRanges: readonly string[];
  /** `sessionAffinity` is `ClientIP`. */
  readonly hasAffinity: boolean;
  readonly healthCheckNodePort: number | undefined;
  readonly ingress: readonly LoadBalancerIngress[];
}

/** One object for all Services without labels or annotations, to save memory. */
const none: Labels = {};

const defaults = {
  type: "ClusterIP",
  clusterIP: "",
  ipFamilies: [],
  ipFamilyPolicy: "SingleStack",
  ports: [],
  selector: none,
  externalTrafficPolicy: "Cluster",
  loadBalancerIP: "",
  loadBalancerSourceRanges: [],
} as const;

/** Adds what the API server leaves out: empty lists and default values. */
export function viewService(service: Service): ServiceView {
  const { metadata, status } = service;
  const spec = { ...defaults, ...service.spec };
  const clusterIps = spec.clusterIPs?.length ? spec.clusterIPs : [spec.clusterIP];
  return {
    key: serviceKey(metadata),
    namespace: metadata.namespace ?? "",
    name: metadata.name,
    labels: metadata.labels ?? none,
    annotations: metadata.annotations ?? none,
    type: spec.type,
    clusterIps: clusterIps.filter((ip) => ip !== ""),
    ipFamilies: spec.ipFamilies,
    ipFamilyPolicy: spec.ipFamilyPolicy,
    ports: spec.ports,
    selector: spec.selector,
    externalTrafficPolicy: spec.externalTrafficPolicy,
    loadBalancerIp: spec.loadBalancerIP,
    loadBalancerClass: spec.loadBalancerClass,
    sourceRanges: spec.loadBalancerSourceRanges,
    hasAffinity: spec.sessionAffinity === "ClientIP",
    healthCheckNodePort: spec.healthCheckNodePort,
    ingress: status?.loadBalancer?.ingress ?? [],
  };
}

/** Equal for Services that select the same pods; empty without a selector. */
export function podsOf(view: ServiceView): string {
  const selector = selectorKey(view);
  return selector === "" ? "" : `${view.namespace}/${selector}`;
}

/** Equal for equal selectors, in any namespace. */
export function selectorKey({ selector }: ServiceView): string {
  const pairs = Object.entries(selector).map(([key, value]) => `${key}=${value}`);
  return pairs.sort().join();
}
