/** Finds the speakers of a cluster and their pods. */
import type { KubePod } from "../../model/kube/index.ts";
import { isSpeaker } from "../../inspect/plan/index.ts";
import { withCluster, type ClusterPlace } from "./read-cluster.ts";

export interface SpeakerPod {
  readonly name: string;
  readonly node: string;
  /** The name of the node. */
  readonly address: string | undefined;
  /** The reason why the speaker cannot be asked. */
  readonly error?: string;
  /** The address of the speaker's pages, if it is not the default. */
  readonly endpointsAt?: string;
}

export const speakerContainer = "speaker";

/** The labels of MetalLB's manifests, and of the charts. */
export const speakerSelectors = ["component=speaker", "app.kubernetes.io/component=speaker"];

/** Sorted by node. Throws `UnreadableError`. */
export async function listSpeakerPods(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<readonly SpeakerPod[]> {
  const { namespace } = place;
  const ref = { group: "", version: "v1", plural: "pods", namespace };
  const { items } = await withCluster(place, env, (client) => client.list<KubePod>(ref));
  const speakers = items.filter(({ metadata }) => isSpeaker(metadata.labels));
  return speakers.map(speakerIn).sort((a, b) => (a.node < b.node ? -1 : 1));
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

/** With the flags of v0.9.5 all pages have one port on the node's address. Otherwise they are beside the health pages. */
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
