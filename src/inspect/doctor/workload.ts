/** The Deployments and DaemonSets of load balancers, and the Services that each one serves. */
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

/** The value of the last `--lb-class`; empty: Services without a class. */
export function classOf({ spec }: KubeWorkload): string {
  const words = (spec?.template?.spec?.containers ?? []).flatMap(({ command = [], args = [] }) => [
    ...command,
    ...args,
  ]);
  const at = words.findLastIndex((word) => /^--?lb-class(?:=|$)/.test(word));
  const word = words[at];
  if (word === undefined) return "";
  return word.includes("=") ? word.slice(word.indexOf("=") + 1) : (words[at + 1] ?? "");
}
