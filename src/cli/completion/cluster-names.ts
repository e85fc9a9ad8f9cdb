/** Names of objects in the cluster, for shell completion. */
import type { KubeObject } from "../../model/kube/index.ts";
import { namespaceOfContext, withCluster } from "../cluster/read-cluster.ts";
import { UnreadableError } from "../files/read-files.ts";

interface Kind {
  readonly plural: string;
  readonly isNamespaced?: true;
  readonly selects?: (object: KubeObject) => boolean;
}

const services: Kind = {
  plural: "services",
  isNamespaced: true,
  selects: (object) => (object as { spec?: { type?: string } }).spec?.type === "LoadBalancer",
};

/** The kind of name: a flag's name, or a word of a usage text. */
const kinds: ReadonlyMap<string, Kind> = new Map([
  ["NAME", services],
  ["namespace", { plural: "namespaces" }],
  ["metallb-namespace", { plural: "namespaces" }],
  ["node", { plural: "nodes" }],
  ["NODE", { plural: "nodes" }],
]);

/**
 * Returns no names if the cluster cannot be asked, as an error message would disturb the user's command line. `flags`
 * are the flags typed so far.
 */
export async function clusterNames(
  wanted: string,
  flags: Readonly<Record<string, unknown>>,
  env: NodeJS.ProcessEnv,
): Promise<string[]> {
  const kind = kinds.get(wanted);
  if (kind === undefined || flags["file"] !== undefined) return [];
  const given = (name: string): string | undefined => flags[name] as string | undefined;
  const place = { kubeconfig: given("kubeconfig"), context: given("context"), namespace: "" };
  try {
    const namespace = given("namespace") || namespaceOfContext(place, env) || "default";
    const { plural, isNamespaced, selects = () => true } = kind;
    const ref = { group: "", version: "v1", plural, ...(isNamespaced && { namespace }) };
    const { items } = await withCluster(place, env, (client) => client.list<KubeObject>(ref));
    return items.filter(selects).map(({ metadata }) => metadata.name);
  } catch (error) {
    if (error instanceof UnreadableError) return [];
    throw error;
  }
}
