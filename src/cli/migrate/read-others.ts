/** Reads the configuration of other load balancers, and the Services, from files and from a cluster. */
import {
  fieldAt,
  listAt,
  firstFew,
  formatJson,
  type JsonObject,
  textOf,
} from "../../base/index.ts";
import {
  kubeVipContainers,
  type Manifest,
  type ManifestFile,
  metadataOf,
  otherProductOf,
  readRepository,
  withStoredServices,
} from "../../inspect/manifests/index.ts";
import {
  apiVersionOf,
  type Kind,
  type KubeObject,
  printable,
  resourceOf,
  type ResourceRef,
} from "../../model/kube/index.ts";
import { hasStatus, type KubeClient } from "../../platform/kube/index.ts";
import { type ClusterPlace, listKind, listPages, withCluster } from "../cluster/read-cluster.ts";
import { eachOnce } from "../files/read-files.ts";
import { diskTree } from "../files/read-tree.ts";
import { refuseBeyondLimits, refuseUnreadNamed, unreadNotes } from "../files/unread-files.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

export interface OtherInput {
  readonly objects: readonly JsonObject[];
  /** What could not be read. */
  readonly notes: readonly string[];
}

export const noInput: OtherInput = { objects: [], notes: [] };

/** Group, versions with the newest first, and kinds. */
const otherKinds = [
  [
    "cilium.io",
    ["v2", "v2alpha1"],
    [
      "CiliumLoadBalancerIPPool",
      "CiliumL2AnnouncementPolicy",
      "CiliumBGPPeeringPolicy",
      "CiliumBGPClusterConfig",
      "CiliumBGPPeerConfig",
      "CiliumBGPAdvertisement",
      "CiliumBGPNodeConfigOverride",
    ],
  ],
  ["purelb.io", ["v2", "v1"], ["ServiceGroup", "LBNodeAgent"]],
  ["bgp.purelb.io", ["v1"], ["BGPConfiguration"]],
  ["network.kubesphere.io", ["v1alpha2", "v1alpha1"], ["Eip", "BgpConf", "BgpPeer"]],
] as const;

function pluralOf(kind: string): string {
  return kind === "BGPConfiguration" ? "configs" : `${kind.toLowerCase().replace(/y$/, "ie")}s`;
}

/** Throws `UnreadableError`. */
export function readOthersOfCluster(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<OtherInput> {
  return withCluster(place, env, async (client) => {
    const hidden: string[] = [];
    const objects: JsonObject[] = [];
    const builtIn = async (kind: Kind, namespace?: string): Promise<void> => {
      const found = await listOrNote(client, resourceOf(kind, namespace), hidden);
      const whole = (found ?? []).map((item) => ({
        ...item,
        apiVersion: apiVersionOf(kind),
        kind,
      }));
      objects.push(...whole.filter(otherProductOf));
    };
    await builtIn("DaemonSet");
    await builtIn("Deployment");
    const homes = new Set(["kube-system", ...objects.flatMap(configMapNamespaces)]);
    for (const namespace of homes) await builtIn("ConfigMap", namespace);
    // Static pods.
    await builtIn("Pod", "kube-system");
    for (const [group, versions, kinds] of otherKinds) {
      for (const kind of kinds) {
        for (const version of versions) {
          const found = await listOrNote(
            client,
            { group, version, plural: pluralOf(kind) },
            hidden,
          );
          objects.push(
            ...(found ?? []).map((item) => ({ ...item, apiVersion: `${group}/${version}`, kind })),
          );
          if (found !== undefined) break;
        }
      }
    }
    const others: unknown[][] = [];
    for (const kind of ["Service", "Node", "Namespace"] as const)
      others.push([...(await listKind(client, kind, place))]);
    const notes =
      hidden.length === 0 ? [] : [`not read, for lack of permission: ${firstFew(hidden, 20)}`];
    return {
      objects: [
        ...objects.filter((object) => !isOfWorkload(object)),
        ...(others.flat() as JsonObject[]),
      ],
      notes,
    };
  });
}

function isOfWorkload(object: JsonObject): boolean {
  const owners = listAt(object, "metadata", "ownerReferences");
  return object["kind"] === "Pod" && owners.some((owner) => fieldAt(owner, "kind") !== "Node");
}

function configMapNamespaces(workload: JsonObject): readonly string[] {
  const named = kubeVipContainers(workload)
    .flatMap((container) => listAt(container, "env"))
    .filter((entry) => fieldAt(entry, "name") === "KUBEVIP_NAMESPACE")
    .map((entry) => textOf(fieldAt(entry, "value")));
  return [...named, metadataOf(workload).namespace ?? ""].filter((name) =>
    /^[-a-z\d]+$/.test(name),
  );
}

/** Undefined if the cluster has no such kind. */
async function listOrNote(
  client: KubeClient,
  ref: ResourceRef,
  hidden: string[],
): Promise<JsonObject[] | undefined> {
  try {
    return await listPages<JsonObject>(client, ref);
  } catch (error) {
    if (hasStatus(error, 404)) return undefined;
    if (!hasStatus(error, 403)) throw error;
    hidden.push(ref.plural);
    return [];
  }
}

/** Adds the objects of the files to those of the cluster, which count where both have one. Throws `UnreadableError`. */
export function withFiles(
  stored: OtherInput,
  paths: readonly string[],
  given: readonly ManifestFile[],
  against: readonly ManifestFile[],
): OtherInput {
  const files = eachOnce([...given, ...against]);
  if (files.length === 0) return stored;
  const { clusters, elsewhere, findings, notes } = readRepository(files, diskTree(paths, files));
  refuseBeyondLimits(findings);
  refuseUnreadNamed(findings, against);
  const all = [...new Set([...clusters.flatMap(({ manifests }) => manifests), ...elsewhere])];
  const { manifests } = withStoredServices(all, stored.objects as unknown as KubeObject[]);
  const inCluster = new Set(stored.objects.map(identityOf));
  const added = manifests.filter(({ object }) => !inCluster.has(identityOf(object)));
  const unread = findings.filter(({ code }) => code === "YAML" || code === "REPO-7");
  return {
    objects: [...stored.objects, ...withoutCopies(added).map(({ object }) => object)],
    notes: [...stored.notes, ...notes, ...unreadNotes("left out", unread)],
  };
}

/** Of other load balancers a cluster has one object of each name, and kube-vip one ConfigMap. */
function identityOf(object: JsonObject): string {
  const { name, namespace = "default" } = metadataOf(object);
  const kind = textOf(object["kind"]);
  if (otherProductOf(object) === undefined) return `${kind} ${namespace}/${name}`;
  return kind === "ConfigMap" ? "the ConfigMap of kube-vip" : `${kind} ${name}`;
}

function withoutCopies(manifests: readonly Manifest[]): readonly Manifest[] {
  return [...Map.groupBy(manifests, ({ object }) => identityOf(object))].flatMap(
    ([identity, same]) => {
      const { object } = same[0]!;
      if (otherProductOf(object) === undefined || kubeVipContainers(object).length > 0) return same;
      const versions = new Map(
        same.map((it) => [formatJson(it.object["spec"] ?? it.object["data"] ?? null), it.file]),
      );
      if (versions.size === 1) return same.slice(0, 1);
      const places = firstFew([...new Set(versions.values())]);
      throw new UnreadableError(
        printable(
          `${identity} is there in ${versions.size} versions (${places}): give the directories of one cluster`,
        ),
      );
    },
  );
}
