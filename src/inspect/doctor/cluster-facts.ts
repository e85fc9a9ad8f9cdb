/** Makes the facts of a cluster from its objects. */
import {
  classOf,
  runsSpeakers,
  type KubeObject,
  type KubeWorkload,
} from "../../model/kube/index.ts";
import { compileView, viewCluster } from "../plan/index.ts";
import { distributionOf } from "./distribution.ts";
import type { ClusterFacts } from "./setup-finding.ts";

export type ClusterReading = Omit<
  ClusterFacts,
  "view" | "config" | "speakers" | "loadBalancerClass" | "distribution"
>;

export function clusterFacts(reading: ClusterReading): ClusterFacts {
  const { namespace, objects } = reading;
  const { view } = viewCluster(objects, { namespace });
  const { speakers } = compileView(view, { namespace });
  const daemonSet = objects.find(runsSpeakers);
  const program = daemonSet ?? ownControllers(reading)[0];
  return {
    ...reading,
    view,
    config: speakers.kind === "accepted" ? speakers.config : undefined,
    speakers: daemonSet,
    loadBalancerClass: program === undefined ? "" : classOf(program),
    distribution: distributionOf(view.nodes.values()),
  };
}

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
