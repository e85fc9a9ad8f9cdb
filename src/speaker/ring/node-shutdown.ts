/** Finds out, when a speaker is to stop, whether another one follows on its node or the node shuts down (L2-232). */
import {
  internalAddresses,
  type KubeObject,
  type Node,
  resourceOf,
} from "../../model/kube/index.ts";
import type { KubeClient } from "../../platform/kube/index.ts";
import { within } from "../../platform/process/index.ts";
import { isEnding } from "../core/node-maintenance.ts";
import { kubeletPortOf, portState } from "../lan/node-asker.ts";

export interface ShutdownSigns {
  readonly node: Node | undefined;
  readonly client: Pick<KubeClient, "list">;
  /** Namespace and labels select the speakers' pods. */
  readonly namespace: string;
  readonly labels: string;
}

/** A pod has two seconds to end, and the speaker goes on answering for one. */
const maxMs = 300;

/**
 * A kubelet that shuts down gracefully reports its node as not ready first. Otherwise a pod that nobody has deleted is
 * stopped on a node that was drained, or whose kubelet has ended already.
 */
export async function isShuttingDown(signs: ShutdownSigns): Promise<boolean> {
  const { node } = signs;
  if (node === undefined || isEnding(node)) return true;
  const isCordoned = node.spec?.unschedulable === true;
  if (!isCordoned && kubeletPortOf(node) === undefined) return false;
  if (await within(maxMs, isPodDeleted(signs, node))) return false;
  return isCordoned || isKubeletGone(node);
}

async function isPodDeleted(
  { client, namespace, labels }: ShutdownSigns,
  { metadata }: Node,
): Promise<boolean> {
  try {
    const { items } = await client.list<KubeObject>(resourceOf("Pod", namespace), {
      labelSelector: labels,
      fieldSelector: `spec.nodeName=${metadata.name}`,
    });
    return items.some((pod) => pod.metadata.deletionTimestamp !== undefined);
  } catch {
    // A roll-out needs the API server.
    return false;
  }
}

async function isKubeletGone(node: Node): Promise<boolean> {
  const port = kubeletPortOf(node);
  const addresses = internalAddresses(node).slice(0, 1);
  return port !== undefined && (await portState(addresses, port, maxMs)) === "refused";
}
