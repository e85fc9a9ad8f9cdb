/** The API servers of a cluster as endpoints of another Service (CP-1, CP-3). */
import { compareText } from "../../base/index.ts";
import { leftOutAnnotation, type ServerCause } from "../../model/features/index.ts";
import type { EndpointSlice, Node, ServiceView } from "../../model/kube/index.ts";
import { familyOfText, isSameAddress, parseAddress } from "../../protocols/ip/index.ts";
import { apiServerSliceLabels } from "../election/index.ts";

/** Each API server enters its address into the endpoints of this Service. */
export const apiServerService = "default/kubernetes";

export const writePermissionFix =
  "kubectl apply -f manifests/api-server-address.yaml, or set the chart's value speaker.apiServerAddress: true";

export interface ApiServer {
  readonly address: string;
  readonly port: number;
  /** Absent if no Node has its address. */
  readonly nodeName?: string;
}

interface SourceSlice {
  readonly addresses: readonly string[];
  readonly ports?: EndpointSlice["ports"];
}

/** Takes the slices of `apiServerService`. The result is sorted by address. */
export function apiServersIn(
  slices: readonly SourceSlice[],
  nodes: ReadonlyMap<string, Node>,
): readonly ApiServer[] {
  const servers = slices.flatMap(({ addresses, ports }) =>
    addresses.flatMap((address) => {
      const ip = parseAddress(address);
      const port = ports?.[0]?.port;
      if (ip === undefined || !port) return [];
      const node = nodes.values().find(({ status }) =>
        status?.addresses?.some((address) => {
          const own = parseAddress(address.address);
          return own !== undefined && isSameAddress(own, ip);
        }),
      );
      return { address, port, ...(node && { nodeName: node.metadata.name }) };
    }),
  );
  return servers.sort((a, b) => compareText(a.address, b.address));
}

/** The node whose speaker writes the slices. One with an API server comes first, as it checks them anyway. */
export function writerAmong(
  speakers: Iterable<string>,
  servers: readonly ApiServer[],
): string | undefined {
  const names = [...speakers].sort(compareText);
  return names.find((name) => servers.some(({ nodeName }) => nodeName === name)) ?? names[0];
}

export function sliceNameOf(service: string): string {
  return `${service}-api-servers`;
}

/** `servers` is not empty. The Service owns the slice, so Kubernetes deletes them together. */
export function sliceOf(
  {
    name,
    namespace,
    ports,
    uid,
  }: Pick<ServiceView, "name" | "namespace" | "ports"> & { uid: string },
  servers: readonly (ApiServer & { readonly cause?: ServerCause | undefined })[],
): EndpointSlice {
  const { address: first, port } = servers[0]!;
  const leftOut = servers.flatMap(({ address, cause }) => (cause ? [[address, cause]] : []));
  return {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: {
      name: sliceNameOf(name),
      namespace,
      labels: apiServerSliceLabels(name),
      annotations: { [leftOutAnnotation]: JSON.stringify(Object.fromEntries(leftOut)) },
      ownerReferences: [{ apiVersion: "v1", kind: "Service", name, uid }],
    },
    addressType: `IPv${familyOfText(first)}`,
    ports: ports
      .filter(({ protocol = "TCP" }) => protocol === "TCP")
      .map((servicePort) => ({ name: servicePort.name ?? "", port, protocol: "TCP" })),
    endpoints: servers.map(({ address, nodeName, cause }) => ({
      addresses: [address],
      conditions: { ready: !cause, serving: !cause },
      // By this hint kube-proxy uses the API server of its own node, and so never one that has just lost power.
      ...(nodeName !== undefined && { nodeName, hints: { forNodes: [{ name: nodeName }] } }),
    })),
  };
}

/** Hints do not count, because Kubernetes before 1.34 drops them. */
export function isSameSlice(a: EndpointSlice, b: EndpointSlice): boolean {
  const [first, second] = [a, b].map(({ metadata, ports, endpoints }) =>
    JSON.stringify([
      Object.keys(apiServerSliceLabels("")).map((label) => metadata.labels?.[label]),
      metadata.annotations?.[leftOutAnnotation] ?? "{}",
      metadata.ownerReferences?.map(({ uid }) => uid),
      (ports ?? []).map(({ name = "", port }) => [name, port]),
      (endpoints ?? []).map(({ addresses, nodeName, conditions }) => {
        return [addresses, nodeName, conditions?.ready, conditions?.serving];
      }),
    ]),
  );
  return first === second;
}
