/** Finds the address of a webhook: its URL, or a ready endpoint of its Service. */
import type { ApiObject } from "./api-object.ts";
import type { Store } from "./store.ts";

export interface ClientConfig {
  url?: string;
  caBundle?: string;
  service?: { namespace: string; name: string; path?: string; port?: number };
}

interface Endpoint {
  addresses?: string[];
  conditions?: { ready?: boolean };
}

/** The URL in error messages, in the format of Kubernetes. */
export function shownUrl({ url, service }: ClientConfig, timeoutSeconds: number): string {
  const { namespace, name, path = "", port = 443 } = service ?? { namespace: "", name: "" };
  const place = url ?? `https://${name}.${namespace}.svc:${port}/${path.replace(/^\//, "")}`;
  return `${place}?timeout=${timeoutSeconds}s`;
}

/**
 * The endpoint of the Service, or its name if it is an ExternalName. `serverName` is the name for the check of the
 * certificate. Throws if the Service has no ready endpoint.
 */
export function webhookUrl(
  store: Store,
  { url, service }: ClientConfig,
): { url: string; serverName?: string } {
  if (url) return { url };
  if (!service) throw new Error("clientConfig has neither url nor service");
  return serviceUrl(store, service);
}

function serviceUrl(
  store: Store,
  service: NonNullable<ClientConfig["service"]>,
): { url: string; serverName: string } {
  const { namespace, name, path = "", port = 443 } = service;
  const found = store.get("/services", namespace, name);
  if (!found) throw new Error(`service "${name}" not found in namespace "${namespace}"`);
  const serverName = `${name}.${namespace}.svc`;
  if (found.spec.type === "ExternalName") {
    return {
      url: `https://${found.spec.externalName}:${port}/${path.replace(/^\//, "")}`,
      serverName,
    };
  }
  const slices = store
    .list("discovery.k8s.io/endpointslices", namespace)
    .filter(({ metadata }) => metadata.labels?.["kubernetes.io/service-name"] === name);
  for (const slice of slices) {
    const target = readyTarget(slice, found, port);
    if (!target) continue;
    return {
      url: `https://${target}/${path.replace(/^\//, "")}`,
      serverName,
    };
  }
  throw new Error(`no endpoints available for service "${name}"`);
}

function readyTarget(slice: ApiObject, service: ApiObject, port: number): string | undefined {
  // Empty fields may be absent.
  const ports = (service.spec.ports ?? []) as { name?: string; port: number }[];
  const portName = ports.find((candidate) => candidate.port === port)?.name ?? "";
  const target = ((slice.ports ?? []) as { name?: string; port: number }[]).find(
    (port) => (port.name ?? "") === portName,
  );
  const ready = ((slice.endpoints ?? []) as Endpoint[]).find(
    (endpoint) => endpoint.conditions?.ready !== false,
  );
  const address = ready?.addresses?.[0];
  if (!address || !target) return undefined;
  return `${address.includes(":") ? `[${address}]` : address}:${target.port}`;
}
