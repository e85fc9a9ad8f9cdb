/** Decides which pods get the new connections of a Service while this node gets no answer from others (NODE-7). */
import type { KnownService } from "../announcing/index.ts";
import { type IpAddress, parseAddress } from "../../protocols/ip/index.ts";
import type { ServicePort } from "../../model/kube/index.ts";
import {
  type AddressAndPort,
  type Detour,
  protocolNumbers,
} from "../../protocols/netfilter/index.ts";
import type { KnownSlice } from "../election/index.ts";

/** `serving`: kube-proxy may send connections to a pod on a silent node. `not-serving`: it has a pod there, but none that serves. */
export function podsOnSilentNodes(
  slices: readonly KnownSlice[],
  silent: ReadonlySet<string>,
): "serving" | "not-serving" | "none" {
  const there = slices
    .flatMap(({ endpoints }) => endpoints)
    .filter(({ nodeName = "" }) => silent.has(nodeName));
  if (there.length === 0) return "none";
  return there.some(({ canServe }) => canServe) ? "serving" : "not-serving";
}

/** The pods of the Service on silent nodes. */
export function silentPods(
  slices: readonly KnownSlice[],
  silent: ReadonlySet<string>,
): IpAddress[] {
  return slices.flatMap(({ endpoints, addresses }) =>
    endpoints.flatMap(({ nodeName = "" }, index) =>
      silent.has(nodeName) ? (parseAddress(addresses[index] ?? "") ?? []) : [],
    ),
  );
}

/** Where kube-proxy does more than choose any pod, a detour must not bypass that, and only corrects its choice. */
export function detoursOf(
  { view, ips = [] }: KnownService,
  slices: readonly KnownSlice[],
  silent: ReadonlySet<string>,
): Detour[] {
  if ("service.kubernetes.io/service-proxy-name" in view.labels) return [];
  const isPlain =
    view.externalTrafficPolicy === "Cluster" && view.sourceRanges.length === 0 && !view.hasAffinity;
  const avoided = isPlain ? undefined : silentPods(slices, silent);
  return ips.flatMap((ip) =>
    view.ports.flatMap((port) => {
      const { protocol = "TCP" } = port;
      const pods = slices.flatMap((slice) => readyPods(slice, { ip, port, silent }));
      if (pods.length === 0 || !Object.hasOwn(protocolNumbers, protocol)) return [];
      return {
        ip,
        port: port.port,
        protocol: protocol as Detour["protocol"],
        pods,
        ...(avoided && { avoided: avoided.filter(({ family }) => family === ip.family) }),
      };
    }),
  );
}

interface WantedPods {
  readonly ip: IpAddress;
  readonly port: ServicePort;
  readonly silent: ReadonlySet<string>;
}

/** Slices name a port as their Service does, and have the number on which the pods listen. */
function readyPods(
  { endpoints, addresses, ports }: KnownSlice,
  { ip: { family }, port: { name = "" }, silent }: WantedPods,
): AddressAndPort[] {
  const port = ports.find((port) => (port.name ?? "") === name)?.port;
  if (!port) return [];
  return endpoints.flatMap(({ isReady, nodeName = "" }, index) => {
    const ip = isReady && !silent.has(nodeName) ? parseAddress(addresses[index] ?? "") : undefined;
    return ip?.family === family ? { ip, port } : [];
  });
}
