/** The static pod that holds the address of the control plane, as the API server shows it (CP-16). */
import { type IpAddress, parseAddress } from "../../protocols/ip/index.ts";
import type { KubeObject } from "./objects.ts";

const name = "metallb-control-plane";

export const controlPlanePod = {
  name,
  namespace: "kube-system",
  labels: { component: name },
  labelSelector: `component=${name}`,
  annotation: "metallb-ts/control-plane-address",
} as const;

/** Empty for all other pods. The object may have any shape. */
export function controlPlaneAddresses(pod: KubeObject | undefined): IpAddress[] {
  const text: unknown = pod?.metadata?.annotations?.[controlPlanePod.annotation];
  if (typeof text !== "string" || pod?.metadata.namespace !== controlPlanePod.namespace) return [];
  return text.split(",").flatMap((entry) => parseAddress(entry) ?? []);
}
