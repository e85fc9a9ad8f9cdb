/** The endpoints of a Service in one form, from Endpoints or EndpointSlices. */
import { leftOutCause, type ServerCause } from "../../model/features/index.ts";
import type { Endpoints, EndpointSlice } from "../../model/kube/index.ts";

const serviceNameLabel = "kubernetes.io/service-name";
const managerLabel = "endpointslice.kubernetes.io/managed-by";
/** Kubernetes overwrites this label in the slices that it makes, so the author of a Service cannot set it. */
const apiServerManager = "api-servers.metallb-ts";

export interface ServiceEndpoint {
  /** Absent if the endpoint belongs to no node. */
  readonly nodeName?: string;
  readonly isReady: boolean;
  /** The endpoint is ready, or is terminating and still serves (L2-26, K8S-5). */
  readonly canServe: boolean;
  /** It counts as ready only because its Service has `publishNotReadyAddresses`. */
  readonly despite?: "terminating" | "not-serving";
  /** It is from a slice of IPv6 addresses. A pod of a dual-stack Service is an endpoint of each family. */
  readonly isIpv6?: true;
  /** It is from the slice in which speakers list the API servers (CP-3). */
  readonly isApiServer?: true;
  /** Why such an endpoint is not ready, if that is known. */
  readonly leftOut?: ServerCause;
}

/** The data that is kept of a slice. */
export interface KnownSlice {
  readonly key: string;
  readonly endpoints: readonly ServiceEndpoint[];
  /** The address of each endpoint, in their order. kube-proxy uses only the first one too. */
  readonly addresses: readonly string[];
  readonly addressType: string;
  readonly ports: NonNullable<EndpointSlice["ports"]>;
  /** Its label says that Kubernetes' own controller writes it. */
  readonly isManaged?: boolean;
}

export function isManagedSlice({ metadata }: EndpointSlice): boolean {
  return metadata.labels?.[managerLabel] === "endpointslice-controller.k8s.io";
}

/** The labels of the slice in which speakers list the API servers for the Service with this name. */
export function apiServerSliceLabels(service: string): Readonly<Record<string, string>> {
  return { [serviceNameLabel]: service, [managerLabel]: apiServerManager };
}

/** The key `namespace/name` of the Service that a slice belongs to. Undefined without the label (K8S-5). */
export function serviceOfSlice({ metadata }: EndpointSlice): string | undefined {
  const name = metadata.labels?.[serviceNameLabel];
  return name === undefined || name === "" ? undefined : `${metadata.namespace ?? ""}/${name}`;
}

export function endpointsOfSlices(slices: Iterable<EndpointSlice>): ServiceEndpoint[] {
  return [...slices].flatMap(endpointsOfSlice);
}

/** `endpoints` may be absent, because the API server omits an empty list. */
export function endpointsOfSlice({
  metadata,
  endpoints,
  addressType,
}: EndpointSlice): ServiceEndpoint[] {
  const all = (endpoints ?? []).map(({ nodeName, conditions }): ServiceEndpoint => {
    const isReady = conditions?.ready ?? true;
    const canServe = isReady || conditions?.serving === true;
    const known = nodeName ? { nodeName, isReady, canServe } : { isReady, canServe };
    const despite = isReady && stateDespiteReady(conditions);
    const endpoint = despite ? { ...known, despite } : known;
    return addressType === "IPv6" ? { ...endpoint, isIpv6: true } : endpoint;
  });
  const isOwn = metadata.labels?.[managerLabel] === apiServerManager;
  if (!isOwn) return all;
  return all.map((endpoint, at) => {
    const leftOut = !endpoint.isReady && leftOutCause(metadata, endpoints![at]!.addresses[0] ?? "");
    return { ...endpoint, isApiServer: true, ...(leftOut && { leftOut }) };
  });
}

function stateDespiteReady(
  conditions: NonNullable<EndpointSlice["endpoints"]>[number]["conditions"],
): ServiceEndpoint["despite"] {
  if (conditions?.terminating === true) return "terminating";
  return conditions?.serving === false ? "not-serving" : undefined;
}

/** The names of the nodes with an endpoint that can serve (L2-26, L2-27). */
export function servingNodes(endpoints: readonly ServiceEndpoint[]): ReadonlySet<string> {
  const nodes = new Set<string>();
  for (const { nodeName, canServe } of endpoints) {
    if (canServe && nodeName !== undefined) nodes.add(nodeName);
  }
  return nodes;
}

/** Some gateways write such endpoints for a proxy that runs on every node. Undefined if that is not the cause. */
export function whyNoLocalEndpoints(endpoints: readonly ServiceEndpoint[]): string | undefined {
  const serving = endpoints.filter(({ canServe }) => canServe);
  if (serving.length === 0 || serving.some(({ nodeName }) => nodeName !== undefined))
    return undefined;
  return "externalTrafficPolicy is Local, and the endpoints name no node (nodeName); use the policy Cluster";
}

/** One entry for each address of an Endpoints object. Those in `notReadyAddresses` never serve (L2-28). */
export function endpointsOfObject({ subsets }: Endpoints): ServiceEndpoint[] {
  return (subsets ?? []).flatMap(({ addresses, notReadyAddresses }) => [
    ...(addresses ?? []).map(({ nodeName }) => endpoint(nodeName, true)),
    ...(notReadyAddresses ?? []).map(({ nodeName }) => endpoint(nodeName, false)),
  ]);
}

function endpoint(nodeName: string | undefined, isReady: boolean): ServiceEndpoint {
  return nodeName ? { nodeName, isReady, canServe: isReady } : { isReady, canServe: isReady };
}
