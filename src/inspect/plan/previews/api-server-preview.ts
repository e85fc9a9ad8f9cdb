/** What `metallb-ts/api-server` means for a plan (CP-6). */
import {
  type ApiServer,
  apiServerService,
  apiServersIn,
  sliceOf,
  writePermissionFix,
} from "../../../announce/api-servers/index.ts";
import {
  endpointsOfSlice,
  endpointsOfSlices,
  type ServiceEndpoint,
} from "../../../announce/election/index.ts";
import {
  apiServerProblem,
  apiServerSetting,
  asksForApiServers,
  type ServerCause,
  serverCauses,
} from "../../../model/features/index.ts";
import type { Finding } from "../../../model/config/index.ts";
import { type Service, viewService, about, serviceSubject } from "../../../model/kube/index.ts";
import { lacksEndpoints } from "../assumed-node.ts";
import type { ClusterView } from "../cluster-view.ts";

const controlPlaneLabel = "node-role.kubernetes.io/control-plane";

export function apiServersOf({ slices, nodes }: ClusterView): readonly ApiServer[] {
  const sources = (slices.get(apiServerService) ?? []).map(({ endpoints, ports }) => ({
    addresses: (endpoints ?? []).map(({ addresses }) => addresses[0] ?? ""),
    ports,
  }));
  return apiServersIn(sources, nodes);
}

/** Whether speakers have written the endpoints of the Service. */
export function listsApiServers({ slices }: ClusterView, key: string): boolean {
  return endpointsOfSlices(slices.get(key) ?? []).some(({ isApiServer }) => isApiServer);
}

/** The endpoints that speakers would give a Service that is not in the cluster yet. Undefined for all others. */
export function comingApiServers(
  view: ClusterView,
  service: Service,
  home: string,
): readonly ServiceEndpoint[] | undefined {
  if (!isAnnotated(service) || service.metadata.uid !== undefined) return undefined;
  const own = viewService(service);
  if (!asksForApiServers(own, home) || listsApiServers(view, own.key)) return undefined;
  const servers = apiServersOf(view);
  return servers.length === 0 ? undefined : endpointsOfSlice(sliceOf({ ...own, uid: "" }, servers));
}

interface LeftOutServer {
  readonly cause: ServerCause;
  readonly message: string;
  readonly fix: string;
}

/** The API servers that speakers have written as not ready, and those of control plane nodes that Kubernetes has dropped. */
export function leftOutServers(view: ClusterView, key: string): readonly LeftOutServer[] {
  const leftOut = (server: string, cause: ServerCause): LeftOutServer => {
    const { says, fix } = serverCauses[cause];
    return { cause, message: `the API server ${server} gets no clients: it ${says}`, fix };
  };
  const written = (view.slices.get(key) ?? []).flatMap((slice) =>
    endpointsOfSlice(slice).flatMap(({ isApiServer, isReady, nodeName, leftOut: cause }, at) => {
      const server = `${slice.endpoints![at]!.addresses[0]}${nodeName ? ` on ${nodeName}` : ""}`;
      return isApiServer && !isReady ? leftOut(server, cause ?? "unready") : [];
    }),
  );
  const hosts = apiServersOf(view).map(({ nodeName }) => nodeName);
  // A server whose address no Node has could be on any of them.
  if (hosts.length === 0 || hosts.includes(undefined)) return written;
  const dropped = [...view.nodes].filter(
    ([name, { metadata }]) => controlPlaneLabel in (metadata.labels ?? {}) && !hosts.includes(name),
  );
  return [...written, ...dropped.map(([name]) => leftOut(`on ${name}`, "unlisted"))];
}

/** The Services on which the annotation has no effect, or has had none so far, and the servers that are left out. */
export function apiServerFindings(view: ClusterView, home: string): readonly Finding[] {
  return [...view.services].flatMap(([key, service]): Finding[] => {
    if (!isAnnotated(service)) return [];
    const own = viewService(service);
    const at = { severity: "warning", ...about(serviceSubject(key)) } as const;
    const problem = apiServerProblem(own, home);
    if (problem !== undefined) return [{ ...at, ...problem }];
    const isDue = asksForApiServers(own, home) && service.metadata.uid !== undefined;
    if (!isDue || lacksEndpoints(view)) return [];
    const { code, name } = apiServerSetting;
    const path = `metadata.annotations.${name}`;
    if (listsApiServers(view, key))
      return leftOutServers(view, key).map(({ message, fix }) => ({
        ...at,
        code: "DOC-58",
        path,
        message,
        fix,
      }));
    const message = "no speaker has written the API servers into its endpoints";
    const fix = `if speakers lack the right: ${writePermissionFix}`;
    return [{ ...at, code, path, message, fix }];
  });
}

function isAnnotated({ metadata }: Service): boolean {
  return metadata.annotations?.[apiServerSetting.name] !== undefined;
}
