/** The address that nodes join, which static pods hold without an API server. */
import { fieldAt } from "../../../base/index.ts";
import { formatAddress } from "../../../protocols/ip/index.ts";
import { type ObjectProblem, poolContaining } from "../../config/index.ts";
import { controlPlaneAddresses, type KubeObject } from "../../kube/index.ts";
import { type LintedFiles, type WrittenObject, describeFeature } from "../description.ts";

export const controlPlaneFeature = describeFeature({
  title: "the control plane's address",
  page: "guides/control-plane.md",
  writes: {
    "metallb-ts/control-plane-address": {
      on: "Pod",
      values: "addresses, with commas",
      effect: "The addresses that this static pod in `kube-system` holds. No Service gets them.",
    },
  },
  codes: {
    "HINT-22": "A pool holds the address of the control plane",
  },
  checkObject: addressesInPool,
  permissions: [
    {
      by: "controller",
      verbs: ["list", "watch"],
      resource: "pods",
      isClusterWide: true,
      why: "to keep that address from Services; it reads only the static pods",
    },
  ],
  ports: [
    {
      from: "control plane nodes",
      to: "each other",
      port: "7947 TCP and UDP; 7948 UDP, by multicast",
      when: "for [an API address that nodes can join](../guides/control-plane.md)",
      ifBlocked: "Several nodes may take the address.",
    },
    {
      from: "kubelet, Prometheus",
      to: "the pod of that API address",
      port: "17474 TCP",
      when: "for health checks and metrics; its status and the command to move are served only on the node",
      ifBlocked: "No metrics. If the kubelet is blocked, the pod restarts.",
    },
  ],
});

/** HINT-22 */
function addressesInPool(
  { kind, object }: WrittenObject,
  { config, pods }: LintedFiles,
): ObjectProblem[] {
  if (kind !== "IPAddressPool" || config === undefined) return [];
  const held = pods.flatMap((pod) => controlPlaneAddresses(pod.object as unknown as KubeObject));
  return [...new Map(held.map((ip) => [formatAddress(ip), ip]))].flatMap(([text, ip]) => {
    const pool = poolContaining(config, ip);
    if (pool === undefined || pool.dhcp || pool.name !== fieldAt(object, "metadata", "name"))
      return [];
    const message = `the pool holds ${text}, the address of the control plane. MetalLB, or a controller that may not read pods, would give it to a Service`;
    return { code: "HINT-22", path: "spec.addresses", message, fix: "leave it out of the pool" };
  });
}
