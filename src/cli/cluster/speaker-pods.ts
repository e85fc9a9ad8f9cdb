/** Finds the speakers of a cluster and their pods. */
import {
  conditionStatus,
  isReady,
  type KubePod,
  type Node,
  isSpeakerPod,
} from "../../model/kube/index.ts";
import { KubeApiError, type KubeClient } from "../../platform/kube/index.ts";
import { withCluster, type ClusterPlace, listKind } from "./read-cluster.ts";

export interface SpeakerPod {
  readonly name: string;
  readonly node: string;
  /** The IP address of the node. */
  readonly address: string | undefined;
  /** The reason why the speaker cannot be asked. */
  readonly error?: string;
  /** The kubelet of its node has stopped reporting. */
  readonly isOnLostNode?: boolean;
  /** The address of the speaker's HTTP endpoints, if it is not the default. */
  readonly endpointsAt?: string;
}

export const speakerContainer = "speaker";

/** Sorted by node. Throws `UnreadableError`. */
export async function listSpeakerPods(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<readonly SpeakerPod[]> {
  return withCluster(place, env, async (client) => {
    const pods = await readSpeakerPods(client, place);
    // Kubernetes marks the pods of a node that it has lost as not ready, so a healthy cluster needs no second list.
    const lost = pods.every(isReady) ? new Set() : await lostNodes(client, place);
    return pods
      .map((pod) => ({ ...speakerIn(pod), isOnLostNode: lost.has(pod.spec?.nodeName) }))
      .sort((a, b) => (a.node < b.node ? -1 : 1));
  });
}

export async function readSpeakerPods(client: KubeClient, place: ClusterPlace): Promise<KubePod[]> {
  return (await listKind<KubePod>(client, "Pod", place)).filter(isSpeakerPod);
}

/** Empty if the Nodes cannot be read: that only costs time. */
async function lostNodes(
  client: KubeClient,
  place: ClusterPlace,
): Promise<ReadonlySet<string | undefined>> {
  try {
    const nodes = await listKind<Node>(client, "Node", place);
    const lost = nodes.filter((node) => conditionStatus(node, "Ready") === "Unknown");
    return new Set(lost.map(({ metadata }) => metadata.name));
  } catch (error) {
    if (error instanceof KubeApiError) return new Set();
    throw error;
  }
}

function speakerIn(pod: KubePod): SpeakerPod {
  const { metadata, spec, status } = pod;
  const isEnding = metadata.deletionTimestamp !== undefined;
  const state = isEnding ? "Terminating" : (status?.phase ?? "Unknown");
  const endpointsAt = endpointsAddress(pod);
  return {
    name: metadata.name,
    node: spec?.nodeName ?? "(none)",
    address: status?.hostIP,
    ...(state !== "Running" && { error: `its pod is ${state}` }),
    ...(endpointsAt !== undefined && { endpointsAt }),
  };
}

/** With the flags of v0.9.5 all endpoints have one port on the node's address. Otherwise they are beside the health endpoints. */
function endpointsAddress({ spec, status }: KubePod): string | undefined {
  const container = spec?.containers?.find(({ name }) => name === speakerContainer);
  const args = container?.args ?? [];
  const portOf = (flag: string): string | undefined =>
    new RegExp(`(?:^| )--?${flag}[= ](\\d+)(?: |$)`).exec(args.join(" "))?.[1];
  if (!args.some((word) => /^--?config(?:=|$)/.test(word))) {
    const healthPort = portOf("health-probe-port");
    return healthPort && `http://127.0.0.1:${healthPort}`;
  }
  const port = portOf("port") ?? "7472";
  const host = status?.hostIP ?? "127.0.0.1";
  return `http://${host.includes(":") ? `[${host}]` : host}:${port}`;
}
