/** Which node serves which share of a balanced Service (BAL-2). */
import { compareText } from "../../base/index.ts";
import type { NodeShare } from "../../model/speaker-api/index.ts";

interface Endpoint {
  readonly nodeName?: string;
  readonly isReady: boolean;
  readonly canServe: boolean;
}

export function podsByNode(endpoints: readonly Endpoint[]): Map<string, number> {
  const pods = new Map<string, number>();
  for (const { nodeName } of endpoints) {
    if (nodeName !== undefined) pods.set(nodeName, (pods.get(nodeName) ?? 0) + 1);
  }
  return pods;
}

/** The ready pods of each node. If there are none, terminating ones that still serve count, as in kube-proxy. */
export function weightsOf(endpoints: readonly Endpoint[]): Map<string, number> {
  const ready = podsByNode(endpoints.filter(({ isReady }) => isReady));
  return ready.size > 0 ? ready : podsByNode(endpoints.filter(({ canServe }) => canServe));
}

/** By the name of the node. */
export function sharesOf(weights: ReadonlyMap<string, number>): NodeShare[] {
  const total = weights.values().reduce((sum, pods) => sum + pods, 0);
  return [...weights]
    .sort(([a], [b]) => compareText(a, b))
    .map(([node, pods]) => ({ node, pods, percent: Math.round((1000 * pods) / total) / 10 }));
}
