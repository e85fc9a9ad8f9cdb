/** Finds the namespace in which MetalLB runs, for verbs that were given none (ST-62). */
import { type KubeObject, speakerSelectors, resourceOf } from "../../model/kube/index.ts";
import { KubeApiError, type KubeClient } from "../../platform/kube/index.ts";
import { type ClusterPlace, type KubeconfigChoice, withCluster } from "./read-cluster.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

export const usualNamespace = "metallb-system";

export interface GivenPlace extends KubeconfigChoice {
  readonly namespace: string | undefined;
}

/** What shows the namespace, the surest first. */
const signs = [
  ["DaemonSet", speakerSelectors],
  ["Pod", speakerSelectors],
  ["IPAddressPool", [""]],
] as const;

/** Throws `UnreadableError` if the cluster cannot be found, or if the choice is the user's. */
export async function findPlace(given: GivenPlace, env: NodeJS.ProcessEnv): Promise<ClusterPlace> {
  const { kubeconfig, context, isPassive, snapshot, namespace } = given;
  const place = {
    kubeconfig,
    context,
    isPassive,
    snapshot,
    namespace: namespace || usualNamespace,
  };
  if (namespace) return place;
  const found = await withCluster(place, env, namespacesOfMetallb);
  const [only, ...more] = found;
  if (only === undefined || found.includes(usualNamespace)) return place;
  if (more.length === 0) return { ...place, namespace: only };
  throw new UnreadableError(
    `MetalLB runs in the namespaces ${found.join(", ")}: name one with --namespace (explain: --metallb-namespace)`,
  );
}

/** Sorted. Empty if there is none, or if the user may not list across namespaces. */
export async function namespacesOfMetallb(client: KubeClient): Promise<readonly string[]> {
  for (const [kind, selectors] of signs) {
    const lists = await Promise.all(
      selectors.map((labelSelector) =>
        client
          .list<KubeObject>(resourceOf(kind), labelSelector ? { labelSelector } : {})
          .catch(nothingIfRefused),
      ),
    );
    const found = lists.flatMap(({ items }) =>
      items.flatMap(({ metadata }) => metadata.namespace ?? []),
    );
    if (found.length > 0) return [...new Set(found)].sort();
  }
  return [];
}

/** For a list that the user may not read, or whose kind the cluster does not have. */
export function nothingIfRefused(error: unknown): { readonly items: readonly never[] } {
  if (error instanceof KubeApiError && [403, 404].includes(error.status)) return { items: [] };
  throw error;
}
