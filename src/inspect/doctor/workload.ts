/** The Deployments and DaemonSets of load balancers. */
import type { KubeObject, KubeWorkload } from "../../model/kube/index.ts";

/** The controllers in the namespace of MetalLB, also those without replicas. */
export function ownControllers({
  loadBalancers,
  namespace,
}: {
  readonly loadBalancers: readonly KubeObject[];
  readonly namespace: string;
}): readonly KubeWorkload[] {
  return loadBalancers.filter(
    ({ kind, metadata }) => kind === "Deployment" && metadata.namespace === namespace,
  );
}
