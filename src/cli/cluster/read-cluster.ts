/** Reads all objects from a cluster that matter for addresses and announcements. It neither writes nor watches. */
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import type { KubeObject } from "../../model/kube/index.ts";
import {
  chooseContext,
  hasStatus,
  KubeApiError,
  KubeClient,
  KubeConfigError,
} from "../../platform/kube/index.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

export interface KubeconfigChoice {
  /** The path of a kubeconfig; undefined: searched like kubectl does. */
  readonly kubeconfig: string | undefined;
  readonly context: string | undefined;
  /** For the live views, which ask again and again: no dry run, and no process in a speaker's pod (VIEW-5). */
  readonly isPassive?: boolean | undefined;
}

export interface ClusterPlace extends KubeconfigChoice {
  /** The namespace of MetalLB. Only Services, Nodes, Namespaces and endpoints are read from other namespaces. */
  readonly namespace: string;
}

interface Kind {
  readonly kind: string;
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly isOwn?: true;
}

const core = { group: "", version: "v1" } as const;
const metallb = { group: "metallb.io", version: "v1beta1", isOwn: true } as const;

const kinds: readonly Kind[] = [
  { kind: "Service", ...core, plural: "services" },
  { kind: "Node", ...core, plural: "nodes" },
  { kind: "Namespace", ...core, plural: "namespaces" },
  { kind: "EndpointSlice", group: "discovery.k8s.io", version: "v1", plural: "endpointslices" },
  { kind: "ConfigMap", ...core, plural: "configmaps", isOwn: true },
  { kind: "Secret", ...core, plural: "secrets", isOwn: true },
  { kind: "IPAddressPool", ...metallb, plural: "ipaddresspools" },
  { kind: "L2Advertisement", ...metallb, plural: "l2advertisements" },
  { kind: "BGPAdvertisement", ...metallb, plural: "bgpadvertisements" },
  { kind: "BGPPeer", ...metallb, version: "v1beta2", plural: "bgppeers" },
  { kind: "BFDProfile", ...metallb, plural: "bfdprofiles" },
  { kind: "Community", ...metallb, plural: "communities" },
  { kind: "ServiceL2Status", ...metallb, plural: "servicel2statuses" },
  // The pods of the speakers show on which nodes they run.
  { kind: "Pod", ...core, plural: "pods", isOwn: true },
  // The pod template of the speakers shows which BGP implementation they use.
  { kind: "DaemonSet", group: "apps", version: "v1", plural: "daemonsets", isOwn: true },
];

/** Older servers do not have this version of EndpointSlices, but they have Endpoints. */
const oldEndpoints: Kind = { kind: "Endpoints", ...core, plural: "endpoints" };

const mayBeHidden: ReadonlySet<string> = new Set(["Secret", "ServiceL2Status", "Pod", "DaemonSet"]);

/** All objects, each with its kind. Throws `UnreadableError`. */
export function readCluster(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<readonly KubeObject[]> {
  return withCluster(place, env, (client) => readKinds(client, place.namespace));
}

/** Throws `UnreadableError` where `use` throws an error of the API, or the cluster cannot be found. */
export async function withCluster<T>(
  place: KubeconfigChoice,
  env: NodeJS.ProcessEnv,
  use: (client: KubeClient) => Promise<T>,
): Promise<T> {
  try {
    const context = place.context || undefined;
    const kubeconfig = pathsOf(place, env);
    if (kubeconfig === undefined && !env["KUBERNETES_SERVICE_HOST"]) {
      const fix = "set KUBECONFIG, or give --kubeconfig FILE";
      throw new UnreadableError(`no kubeconfig at ~/.kube/config: ${fix}`);
    }
    const client = KubeClient.fromEnvironment({ kubeconfig, context, env });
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

async function readKinds(client: KubeClient, namespace: string): Promise<readonly KubeObject[]> {
  const objects: KubeObject[] = [];
  for (const kind of kinds) {
    for (const object of await readKind(client, kind, namespace)) objects.push(object);
  }
  if (objects.some(({ kind }) => kind === "EndpointSlice")) return objects;
  return [...objects, ...(await readKind(client, oldEndpoints, namespace))];
}

/** Searches like kubectl: all files of $KUBECONFIG, else ~/.kube/config. Undefined inside a pod. */
export function findKubeconfig(env: NodeJS.ProcessEnv): string | string[] | undefined {
  const listed = (env["KUBECONFIG"] ?? "").split(delimiter).filter((path) => path !== "");
  if (listed.length > 0) return listed;
  const usual = join(env["HOME"] ?? homedir(), ".kube", "config");
  return existsSync(usual) ? usual : undefined;
}

async function readKind(
  client: KubeClient,
  { kind, group, version, plural, isOwn }: Kind,
  namespace: string,
): Promise<KubeObject[]> {
  const ref = { group, version, plural, ...(isOwn && { namespace }) };
  const apiVersion = group === "" ? version : `${group}/${version}`;
  const objects: KubeObject[] = [];
  try {
    for await (const page of client.pages<KubeObject>(ref)) {
      // A list has the kind of its items once, and the items do not repeat it.
      for (const item of page) objects.push({ ...item, apiVersion, kind });
    }
  } catch (error) {
    // Releases without custom resources do not have these kinds. Without the right to read Secrets, there are no
    // findings about them. Without the right to read reports, the plan has only the order of the nodes.
    if (hasStatus(error, 404) || (mayBeHidden.has(kind) && hasStatus(error, 403))) return [];
    throw error;
  }
  return objects;
}
