/**
 * Marks the endpoints of a dead node's pods where the EndpointSlice controller has not done so yet (NODE-6). It pauses
 * for a second if pods of a Service change in quick succession, writes 20 slices a second, and may have run on the dead
 * node. The same holds for restored pods (NODE-9). It checks each slice that another program has changed, so the pods still decide.
 */
import { type EndpointSlice, type KubeObject, resourceOf } from "../../model/kube/index.ts";
import { hasStatus, type KubeClient } from "../../platform/kube/index.ts";
import { AffectedServices, chooseMarks, type MarkChoice } from "./helpful-marks.ts";
import { filterInParallel } from "./in-parallel.ts";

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
  const changed = await filterInParallel(slices, async (key) => {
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

/**
 * NODE-12. The slices are listed, because speakers watch only those of load balancers. Undefined: the speaker may not read
 * them, as with the permissions of MetalLB v0.9.5.
 */
export async function readMarkChoice(
  client: Pick<KubeClient, "get" | "pages">,
  node: string,
  isSilent: (node: string) => boolean,
): Promise<MarkChoice | undefined> {
  const affected = new AffectedServices(node, isSilent);
  try {
    for await (const page of client.pages<EndpointSlice>(resourceOf("EndpointSlice")))
      for (const slice of page) affected.add(slice);
  } catch (error) {
    if (hasStatus(error, 403)) return undefined;
    throw error;
  }
  return chooseMarks(
    await filterInParallel(affected.all, ({ namespace, name }) =>
      followsReadiness(client, namespace, name),
    ),
  );
}

/** Whether clients of the Service avoid a pod that is not ready. */
async function followsReadiness(
  client: Pick<KubeClient, "get">,
  namespace: string,
  name: string,
): Promise<boolean> {
  try {
    const service = await client.get<Service>(resourceOf("Service", namespace), name);
    return service.spec?.publishNotReadyAddresses !== true;
  } catch (error) {
    if (hasStatus(error, 404)) return false;
    throw error;
  }
}

async function mark(client: Client, key: string, wanted: WantedEndpoints): Promise<boolean> {
  const [namespace = "", name = ""] = key.split("/");
  const slices = resourceOf("EndpointSlice", namespace);
  const slice = await client.get<EndpointSlice>(slices, name);
  const endpoints = markedEndpoints(slice, wanted);
  if (endpoints === undefined) return false;
  const { labels = {}, resourceVersion } = slice.metadata;
  const service = labels["kubernetes.io/service-name"] ?? name;
  if (!(await followsReadiness(client, namespace, service))) return false;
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
