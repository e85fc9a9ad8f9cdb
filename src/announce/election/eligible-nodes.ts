/** Which nodes may be candidates, in v0.9.5 and with custom resources. */
import { conditionStatus, type Node } from "../../model/kube/index.ts";
import type { ServiceEndpoint } from "./service-endpoints.ts";

/** A node with this label announces no address. Cloud providers follow it too. */
export const excludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers";

/** When `metallb evacuate` excluded the node. */
export const evacuationAnnotation = "metallb-ts/evacuated";
/** Set a moment earlier, so that speakers forward open connections before an address moves (EVAC-7). */
export const evacuatingAnnotation = "metallb-ts/evacuating";
export const evacuatedReason = "the node is evacuated until metallb restore";

/**
 * An evacuation counts also where the label alone does not: with the ConfigMap of v0.9.5, and with
 * `--ignore-exclude-lb`. A user who removes the label ends it, as MetalLB speakers know only the label (EVAC-1).
 */
export function isEvacuated(node: Node | undefined): boolean {
  const { labels = {}, annotations = {} } = node?.metadata ?? {};
  return Object.hasOwn(labels, excludeLabel) && Object.hasOwn(annotations, evacuationAnnotation);
}

/**
 * In v0.9.5 nodes with a ready endpoint are candidates (L2-20, L2-21, L2-28, L2-51). It ignores the traffic policy,
 * labels and cordons. Nodes with a dead speaker are skipped later.
 */
export function legacyEligibleNodes(endpoints: Iterable<ServiceEndpoint>): ReadonlySet<string> {
  const nodes = new Set<string>();
  for (const { nodeName, isReady } of endpoints) {
    if (isReady && nodeName !== undefined) nodes.add(nodeName);
  }
  return nodes;
}

/** Why a node is excluded from all elections with custom resources (L2-24, L2-25). Undefined if it is not. */
export function unfitness(node: Node, ignoresExcludeLabel: boolean): string | undefined {
  if (conditionStatus(node, "NetworkUnavailable") === "True") {
    return "the node's condition NetworkUnavailable is True";
  }
  const isExcluded =
    !ignoresExcludeLabel && Object.hasOwn(node.metadata.labels ?? {}, excludeLabel);
  return isExcluded ? `the node has the label ${excludeLabel}` : undefined;
}

/** Whether the API reports the kubelet as silent. Without gossip the speaker of such a node counts as dead. */
export function isNotReady(node: Node): boolean {
  const ready = conditionStatus(node, "Ready");
  return ready === "False" || ready === "Unknown";
}

/** The time that `metallb evacuate` wrote. Undefined if the node is not evacuated. */
export function evacuatedSince(node: Node | undefined): string | undefined {
  return isEvacuated(node) ? node?.metadata.annotations?.[evacuationAnnotation] : undefined;
}

/** `metallb evacuate` is about to take the node's addresses away, or has done so. */
export function isBeingEvacuated(node: Node): boolean {
  return evacuatingAnnotation in (node.metadata.annotations ?? {}) || isEvacuated(node);
}
