/** Reads all objects from a cluster that matter for addresses and announcements. It neither writes nor watches. */
import { existsSync } from "node:fs";
import { kubectlHomes } from "../../platform/process/workstation.ts";
import { delimiter, join } from "node:path";
import {
  type KubeObject,
  ClusterSnapshot,
  controlPlanePod,
  type Kind,
  resourceOf,
  type ResourceRef,
} from "../../model/kube/index.ts";
import {
  chooseContext,
  hasStatus,
  KubeApiError,
  KubeClient,
  KubeConfigError,
} from "../../platform/kube/index.ts";
import { workstationAccess } from "../../platform/kube/workstation-access.ts";
import { listLimits } from "../files/input-budget.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

export interface KubeconfigChoice {
  /** The path of a kubeconfig; undefined: searched like kubectl does. */
  readonly kubeconfig: string | undefined;
  readonly context: string | undefined;
  /** For the live views, which ask again and again: no dry run, and no process in a speaker's pod (VIEW-5). */
  readonly isPassive?: boolean | undefined;
  /** With it, no kind is listed twice. A verb that waits for a change has none. */
  readonly snapshot?: ClusterSnapshot | undefined;
}

export interface ClusterPlace extends KubeconfigChoice {
  /** The namespace of MetalLB. Only Services, Nodes, Namespaces and endpoints are read from other namespaces. */
  readonly namespace: string;
}

const kinds: readonly Kind[] = [
  "Service",
  "Node",
  "Namespace",
  "EndpointSlice",
  "ConfigMap",
  "Secret",
  "IPAddressPool",
  "L2Advertisement",
  "BGPAdvertisement",
  "BGPPeer",
  "BFDProfile",
  "Community",
  "ServiceL2Status",
  // The pods of the speakers show on which nodes they run.
  "Pod",
  // The pod template of the speakers shows which BGP implementation they use.
  "DaemonSet",
];

const ofAllNamespaces: readonly Kind[] = [
  "Service",
  "Node",
  "Namespace",
  "EndpointSlice",
  "Endpoints",
  "Event",
];
const mayBeHidden: readonly Kind[] = ["Secret", "ServiceL2Status", "Pod", "DaemonSet"];

/** Where lists and watches find the objects of a kind that concern MetalLB in this namespace. */
export function scopeOf(kind: Kind, namespace: string): ResourceRef {
  return resourceOf(kind, ofAllNamespaces.includes(kind) ? undefined : namespace);
}

/** All objects, each with its kind. Throws `UnreadableError`. */
export function readCluster(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<readonly KubeObject[]> {
  return withCluster(place, env, async (client) => {
    const objects = await listCluster(client, place);
    const hasProbes = objects.some(
      ({ kind, metadata }) =>
        kind === "IPAddressPool" && metadata.annotations?.["metallb-ts/probe"],
    );
    return hasProbes ? [...objects, ...(await listProbeEvents(client, place))] : objects;
  });
}

/** They name the addresses of pools that other machines use. */
async function listProbeEvents(
  client: KubeClient,
  { namespace }: ClusterPlace,
): Promise<readonly KubeObject[]> {
  try {
    const { items } = await client.list<KubeObject>(resourceOf("Event", namespace), {
      fieldSelector: "involvedObject.kind=IPAddressPool,reason=AddressInUse",
    });
    return items.map((event) => ({ ...event, apiVersion: "v1", kind: "Event" }));
  } catch (error) {
    if (hasStatus(error, 403) || hasStatus(error, 404)) return [];
    throw error;
  }
}

/** The objects without events, with a client. Throws `KubeApiError`. */
export async function listCluster(
  client: KubeClient,
  place: ClusterPlace,
): Promise<readonly KubeObject[]> {
  const lists: (readonly KubeObject[])[] = [];
  for (const kind of kinds) lists.push(await listIfReadable(client, kind, place));
  lists.push(await listControlPlanePods(client, place));
  const objects = lists.flat();
  if (objects.some(({ kind }) => kind === "EndpointSlice")) return objects;
  // Older servers do not have this version of EndpointSlices, but they have Endpoints.
  return [...objects, ...(await listIfReadable(client, "Endpoints", place))];
}

/** Empty if the user may not list them. Throws `KubeApiError`. */
export async function listControlPlanePods(
  client: KubeClient,
  { snapshot = new ClusterSnapshot() }: KubeconfigChoice,
): Promise<readonly KubeObject[]> {
  const { namespace, labelSelector } = controlPlanePod;
  const list = async (): Promise<readonly KubeObject[]> => {
    try {
      const { items } = await client.list<KubeObject>(resourceOf("Pod", namespace), {
        labelSelector,
      });
      return items.map((pod) => ({ ...pod, apiVersion: "v1", kind: "Pod" }));
    } catch (error) {
      if (hasStatus(error, 403) || hasStatus(error, 404)) return [];
      throw error;
    }
  };
  return (snapshot.controlPlanePods ??= await list());
}

function listIfReadable(
  client: KubeClient,
  kind: Kind,
  place: ClusterPlace,
): Promise<readonly KubeObject[]> {
  return listKind(client, kind, place).catch((error: unknown) => {
    // Releases without custom resources do not have these kinds. Without permission to read Secrets, there are no
    // findings about them. Without permission to read reports, the plan has only the order of the nodes.
    if (hasStatus(error, 404) || (mayBeHidden.includes(kind) && hasStatus(error, 403))) return [];
    throw error;
  });
}

/** From the snapshot, which a list fills if it lacks the kind. Throws `KubeApiError`. */
export async function listKind<T extends KubeObject>(
  client: KubeClient,
  kind: Kind,
  { namespace, snapshot = new ClusterSnapshot() }: ClusterPlace,
): Promise<readonly T[]> {
  if (snapshot.all(kind) === undefined) {
    const ref = scopeOf(kind, namespace);
    // A verb that waits lists the pods again and again, so they take one request.
    snapshot.fill(
      kind,
      kind === "Pod" ? (await client.list<T>(ref)).items : await listPages<T>(client, ref),
    );
  }
  return [...snapshot.received<T>(kind).values()];
}

/** Throws `KubeApiError`. */
export async function listPages<T>(client: KubeClient, ref: ResourceRef): Promise<T[]> {
  const items: T[] = [];
  for await (const page of client.pages<T>(ref)) for (const item of page) items.push(item);
  return items;
}

export const noKubeconfig =
  "no kubeconfig at ~/.kube/config: set KUBECONFIG, or give --kubeconfig FILE";

/** Throws `UnreadableError` where `use` throws an error of the API, or the cluster cannot be found. */
export async function withCluster<T>(
  place: KubeconfigChoice,
  env: NodeJS.ProcessEnv,
  use: (client: KubeClient) => Promise<T>,
): Promise<T> {
  try {
    const context = place.context || undefined;
    const kubeconfig = pathsOf(place, env);
    if (kubeconfig === undefined && !env["KUBERNETES_SERVICE_HOST"])
      throw new UnreadableError(noKubeconfig);
    const workstation = workstationAccess(env);
    const client = KubeClient.fromEnvironment({ kubeconfig, context, env, workstation });
    client.listLimits = listLimits();
    try {
      return await use(client);
    } finally {
      await client.close();
    }
  } catch (error) {
    throw asUnreadable(error);
  }
}

/**
 * Undefined if the context names no namespace, and inside a pod, because the pod's own namespace is not that of the
 * Service. Throws `UnreadableError`.
 */
export function namespaceOfContext(
  place: KubeconfigChoice,
  env: NodeJS.ProcessEnv,
): string | undefined {
  return chosenContext(place, env)?.context.namespace;
}

/** Undefined inside a pod. Throws `UnreadableError`. */
export function chosenContext(place: KubeconfigChoice, env: NodeJS.ProcessEnv) {
  const paths = [pathsOf(place, env) ?? []].flat();
  if (paths.length === 0) return undefined;
  try {
    return chooseContext(paths, place.context || undefined);
  } catch (error) {
    throw asUnreadable(error);
  }
}

/** Scripts may pass an empty flag, which counts as absent. */
function pathsOf({ kubeconfig }: KubeconfigChoice, env: NodeJS.ProcessEnv) {
  return kubeconfig || findKubeconfig(env);
}

function asUnreadable(error: unknown): unknown {
  const isForPeople = error instanceof KubeApiError || error instanceof KubeConfigError;
  return isForPeople ? new UnreadableError(error.message, { cause: error }) : error;
}

/** Searches like kubectl: all files of $KUBECONFIG, else ~/.kube/config. Undefined inside a pod. */
export function findKubeconfig(env: NodeJS.ProcessEnv): string | string[] | undefined {
  const listed = (env["KUBECONFIG"] ?? "").split(delimiter).filter((path) => path !== "");
  if (listed.length > 0) return listed;
  return kubectlHomes(env)
    .map((home) => join(home, ".kube", "config"))
    .find((path) => existsSync(path));
}
