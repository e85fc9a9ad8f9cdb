/**
 * Marks the endpoints of a dead node's pods where the EndpointSlice controller has not done so yet (NODE-6). It pauses
 * for a second if pods of a Service change in quick succession, writes 20 slices a second, and may have run on the dead
 * node. The same holds for restored pods (NODE-9). It checks each slice that another program has changed, so the pods still decide.
 */
import { type EndpointSlice, type KubeObject, resourceOf } from "../../model/kube/index.ts";
import { hasStatus, type KubeClient } from "../../platform/kube/index.ts";
import { writeInParallel } from "./in-parallel.ts";

type Client = Pick<KubeClient, "get" | "patch">;

interface Service extends KubeObject {
  readonly spec?: { readonly publishNotReadyAddresses?: boolean };
}

interface WantedEndpoints {
  /** The UIDs of the pods that were changed. */
  readonly pods: ReadonlySet<string>;
  readonly serving: boolean;
}

/** The controller, or the speaker for another dead node, may write the same slice. */
const maxTries = 3;

/** `slices` are `namespace/name`. Returns how many slices were changed. */
export async function setEndpointsServing(
  client: Client,
  slices: readonly string[],
  wanted: WantedEndpoints,
): Promise<number> {
  const changed = await writeInParallel(slices, async (key) => {
    for (let tries = 0; tries < maxTries; tries++) {
      try {
        return await mark(client, key, wanted);
      } catch (error) {
        if (hasStatus(error, 404)) break;
        if (!hasStatus(error, 409)) throw error;
      }
    }
    return false;
  });
  return changed.length;
}

/** The keys of the slices in which one of the pods serves. They are listed, because speakers watch only those of load balancers. */
export async function slicesServing(
  client: Pick<KubeClient, "pages">,
  pods: ReadonlySet<string>,
): Promise<string[]> {
  const keys: string[] = [];
  for await (const page of client.pages<EndpointSlice>(resourceOf("EndpointSlice"))) {
    const found = page.filter((slice) => markedEndpoints(slice, { pods, serving: false }));
    keys.push(...found.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`));
  }
  return keys;
}

async function mark(client: Client, key: string, wanted: WantedEndpoints): Promise<boolean> {
  const [namespace = "", name = ""] = key.split("/");
  const slices = resourceOf("EndpointSlice", namespace);
  const slice = await client.get<EndpointSlice>(slices, name);
  const endpoints = markedEndpoints(slice, wanted);
  if (endpoints === undefined) return false;
  const { labels = {}, resourceVersion } = slice.metadata;
  const services = resourceOf("Service", namespace);
  const service = await client.get<Service>(services, labels["kubernetes.io/service-name"] ?? name);
  if (service.spec?.publishNotReadyAddresses === true) return false;
  await client.patch(slices, name, { metadata: { resourceVersion }, endpoints }, { type: "merge" });
  return true;
}

/** Undefined if nothing is to change. The slice of another program stays, because that one might never restore it. */
function markedEndpoints(
  { metadata, endpoints }: EndpointSlice,
  { pods, serving }: WantedEndpoints,
): EndpointSlice["endpoints"] {
  const manager = metadata.labels?.["endpointslice.kubernetes.io/managed-by"];
  if (manager !== "endpointslice-controller.k8s.io" || !endpoints) return undefined;
  const marked = endpoints.map((endpoint) => {
    const { conditions = {}, targetRef } = endpoint;
    if (!pods.has(targetRef?.uid ?? "") || (conditions.serving ?? true) === serving)
      return endpoint;
    const ready = serving && conditions.terminating !== true;
    return { ...endpoint, conditions: { ...conditions, ready, serving } };
  });
  return marked.some((endpoint, at) => endpoint !== endpoints[at]) ? marked : undefined;
}
