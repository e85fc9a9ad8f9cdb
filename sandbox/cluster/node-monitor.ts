/**
 * Detects nodes whose kubelet does not renew its lease any more. The condition Ready becomes Unknown, and the node's
 * pods become NotReady.
 *
 * Any change of a lease counts as a heartbeat, so the clocks of the nodes are never compared. Left out: taints and
 * eviction of the pods, zones. Real clusters wait for 40 s; here the time is an option.
 */
import type { Node, NodeCondition } from "../../src/model/kube/index.ts";
import { setStatus, type Action } from "./actions.ts";
import type { NodeLease, Pod } from "./objects.ts";

export class NodeMonitor {
  readonly #graceMs: number;
  readonly #lastBeat = new Map<string, { version: string; atMs: number }>();

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** Records the heartbeats. While it returns false, `plan` has nothing to do. */
  findsSilence(leases: readonly NodeLease[], nowMs: number): boolean {
    for (const { metadata } of leases) {
      const version = metadata.resourceVersion ?? "";
      if (this.#lastBeat.get(metadata.name)?.version !== version) {
        this.#lastBeat.set(metadata.name, { version, atMs: nowMs });
      }
    }
    return [...this.#lastBeat.keys()].some((name) => this.#isSilent(name, nowMs));
  }

  plan(view: { nodes: Node[]; pods: Pod[]; leases: NodeLease[] }, nowMs: number): Action[] {
    if (!this.findsSilence(view.leases, nowMs)) return [];
    return view.nodes
      .filter(({ metadata }) => this.#isSilent(metadata.name, nowMs))
      .flatMap((node) => [
        ...markUnknown(node),
        ...view.pods
          .filter((pod) => pod.spec.nodeName === node.metadata.name)
          .flatMap((pod) => setReady("pods", pod, { status: "False" })),
      ]);
  }

  #isSilent(nodeName: string, nowMs: number): boolean {
    const beat = this.#lastBeat.get(nodeName);
    return beat !== undefined && nowMs - beat.atMs > this.#graceMs;
  }
}

function markUnknown(node: Node): Action[] {
  return setReady("nodes", node, {
    status: "Unknown",
    reason: "NodeStatusUnknown",
    message: "Kubelet stopped posting node status.",
  });
}

/** Changes the condition Ready, unless it already has that status. */
function setReady(
  plural: string,
  object: Node | Pod,
  change: Pick<NodeCondition, "status" | "reason" | "message">,
): Action[] {
  const lastTransitionTime = new Date().toISOString();
  const conditions = (object.status?.conditions ?? []).map((condition) =>
    condition.type !== "Ready" || condition.status === change.status
      ? condition
      : { ...condition, ...change, lastTransitionTime },
  );
  return setStatus(plural, object, { conditions });
}
