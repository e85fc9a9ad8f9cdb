/** Whether somebody works on the node, and how long the speaker may take to leave it. */
import { isEvacuated, isNotReady, unfitness } from "../../announce/election/index.ts";
import type { KubeObject, Node } from "../../model/kube/index.ts";

/** Routers need a moment to find other ways; networks with many of them need longer. */
const longestMs = 10_000;
/** For the last messages, and for all else that the speaker does before it ends. */
const reservedMs = 1000;

/** The node is cordoned, as `kubectl drain` does, or excluded from load balancers. */
export function isOutOfService(node: Node, ignoresExcludeLabel: boolean): boolean {
  return (
    node.spec?.unschedulable === true ||
    isEvacuated(node) ||
    unfitness(node, ignoresExcludeLabel) !== undefined
  );
}

const endingTaints: ReadonlySet<string> = new Set([
  "node.kubernetes.io/out-of-service",
  "node.cloudprovider.kubernetes.io/shutdown",
  "ToBeDeletedByClusterAutoscaler",
]);

/** The node shuts down or is removed, or has no kubelet that would start a speaker. Undefined: it was deleted. */
export function isEnding(node: Node | undefined): boolean {
  if (node === undefined || node.metadata.deletionTimestamp !== undefined) return true;
  return isNotReady(node) || node.spec?.taints?.some(({ key }) => endingTaints.has(key)) === true;
}

/** The kubelet kills the pod after its grace period. */
export function drainMs(pod: KubeObject | undefined): number {
  const { spec } = (pod ?? {}) as { spec?: { terminationGracePeriodSeconds?: unknown } };
  const graceSeconds = Number(spec?.terminationGracePeriodSeconds ?? 2);
  return Math.max(0, Math.min(longestMs, 1000 * graceSeconds - reservedMs)) || 0;
}
