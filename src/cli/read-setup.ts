/** Reads what `metallb doctor` checks: the objects of a cluster, and the setup of its nodes. */
import { hostname } from "node:os";
import {
  asNodePage,
  clusterFacts,
  k3sLabel,
  type NodeFacts,
  type SetupFacts,
  type SetupSource,
  skippedChecks,
  type SkippedChecks,
  stillSkipped,
} from "../doctor/index.ts";
import type { ConfigMap, KubeObject } from "../kube/index.ts";
import {
  hasStatus,
  type KubeClient,
  readNodeNetwork,
  type ResourceRef,
  type Selectors,
} from "../platform/index.ts";
import { askSpeakers, type PageAnswer } from "./ask-speakers.ts";
import { type ClusterPlace, readCluster, withCluster } from "./read-cluster.ts";
import { UnreadableError } from "./read-files.ts";
import { pageOfThisNode, pagesIn } from "./speaker-page.ts";

export interface ReadSetup {
  readonly facts: SetupFacts;
  readonly skipped: readonly SkippedChecks[];
}

/** Reads a whole cluster. What cannot be read is in `skipped`. */
export async function readClusterSetup(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<ReadSetup> {
  const skipped: SkippedChecks[] = [];
  const [cluster, nodes] = await Promise.all([
    orSkipped(skipped, "cluster", () => readClusterFacts(place, env, skipped)),
    readNodes(place, env, skipped),
  ]);
  return { facts: { cluster, nodes }, skipped: stillSkipped(skipped, nodes) };
}

/** Asks all speakers of a cluster. Adds those that do not answer to `skipped`. */
export async function readNodes(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
  skipped: SkippedChecks[],
): Promise<readonly NodeFacts[]> {
  const choice = { ...place, urls: [], node: [] };
  const ask = async (): Promise<readonly PageAnswer[]> =>
    (await askSpeakers("node", choice, env)).answers;
  const answers = await orSkipped(skipped, "node", ask);
  return (answers ?? []).flatMap((answer) => nodeIn(answer, skipped));
}

/** Asks the speaker of this node. If there is none, this program reads the same. */
export async function readNodeSetup(
  url: string | undefined,
  env: NodeJS.ProcessEnv,
): Promise<ReadSetup> {
  const reason = url === undefined ? "there is no kubeconfig" : "--url asks for one node only";
  const skipped = [skippedChecks("otherNodes", "cluster", reason)];
  const choice = { node: [], namespace: undefined, kubeconfig: undefined, context: undefined };
  const urls = [url ?? pageOfThisNode("node")];
  const { answers } = await askSpeakers("node", { ...choice, urls }, env);
  const source = url === undefined ? "speaker" : "node";
  const asked = answers.flatMap((answer) => nodeIn(answer, skipped, source));
  const nodes = asked.length === 0 && url === undefined ? readThisNode() : asked;
  return { facts: { cluster: undefined, nodes }, skipped: stillSkipped(skipped, nodes) };
}

async function orSkipped<T>(
  skipped: SkippedChecks[],
  source: "cluster" | "node",
  read: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof UnreadableError)) throw error;
    const object = source === "node" ? "speakers" : "cluster";
    skipped.push(skippedChecks(source, object, error.message));
    return undefined;
  }
}

async function readClusterFacts(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
  skipped: SkippedChecks[],
): Promise<SetupFacts["cluster"]> {
  const objects = await readCluster(place, env);
  const { namespace } = place;
  return withCluster(place, env, async (client) => {
    const forbidden = (source: "kubeProxy" | "loadBalancers", what: string) => (error: unknown) => {
      if (!hasStatus(error, 403)) throw error;
      skipped.push(skippedChecks(source, what, (error as Error).message));
      return undefined;
    };
    const kubeProxy = await readKubeProxy(client).catch(
      forbidden("kubeProxy", "ConfigMap kube-system/kube-proxy"),
    );
    const loadBalancers = await readLoadBalancers(client).catch(
      forbidden("loadBalancers", "controllers of other namespaces"),
    );
    const serviceNetworks = await readServiceNetworks(client);
    return clusterFacts({
      namespace,
      objects,
      kubeProxy,
      loadBalancers: loadBalancers ?? [],
      serviceNetworks,
    });
  });
}

async function readKubeProxy(client: KubeClient): Promise<string | undefined> {
  const ref = { group: "", version: "v1", plural: "configmaps", namespace: "kube-system" };
  try {
    return (await client.get<ConfigMap>(ref, "kube-proxy")).data?.["config.conf"];
  } catch (error) {
    if (hasStatus(error, 404)) return undefined;
    throw error;
  }
}

/** The labels of MetalLB's manifests, and of the charts. */
const controllerLabels = [
  "app=metallb,component=controller",
  "app.kubernetes.io/name in (metallb,metallb-ts),app.kubernetes.io/component=controller",
];

async function readLoadBalancers(client: KubeClient): Promise<readonly KubeObject[]> {
  const apps = { group: "apps", version: "v1" } as const;
  const read = async (kind: string, ref: ResourceRef, selectors: Selectors) => {
    const { items } = await client.list<KubeObject>(ref, selectors);
    // A list has the kind of its items once, and the items do not repeat it.
    return items.map((item) => ({ ...item, kind }));
  };
  const deployments = await Promise.all(
    controllerLabels.map((labelSelector) =>
      read("Deployment", { ...apps, plural: "deployments" }, { labelSelector }),
    ),
  );
  const ofK3s = await read(
    "DaemonSet",
    { ...apps, plural: "daemonsets" },
    { labelSelector: k3sLabel },
  );
  const byName = new Map(
    deployments.flat().map((one) => [`${one.metadata.namespace}/${one.metadata.name}`, one]),
  );
  return [...byName.values(), ...ofK3s];
}

/** Kubernetes 1.33 and later publish them. Without them, the cluster IPs themselves are checked. */
async function readServiceNetworks(client: KubeClient): Promise<readonly string[]> {
  interface ServiceCidr extends KubeObject {
    readonly spec?: { readonly cidrs?: readonly string[] };
  }
  const ref = { group: "networking.k8s.io", version: "v1", plural: "servicecidrs" } as const;
  try {
    const { items } = await client.list<ServiceCidr>(ref);
    return items.flatMap(({ spec }) => spec?.cidrs ?? []);
  } catch (error) {
    if (hasStatus(error, 404) || hasStatus(error, 403)) return [];
    throw error;
  }
}

/** The answer is a page, or a list of pages as `metallb status -o json` prints it. */
function nodeIn(
  answer: PageAnswer,
  skipped: SkippedChecks[],
  source: SetupSource = "node",
): NodeFacts[] {
  const object = answer.node === undefined ? answer.from : `Node ${answer.node}`;
  const skip = (reason: string): [] => {
    skipped.push(skippedChecks(source, object, reason));
    return [];
  };
  if ("error" in answer) return skip(reasonOf(answer.error));
  const [sentMs, receivedMs] = answer.askedMs;
  try {
    const page = pagesIn(answer.text).map(asNodePage)[0];
    if (page === undefined) return skip("its answer is not the page of a speaker");
    return [{ ...page, clockAheadMs: [page.clockMs - receivedMs, page.clockMs - sentMs] }];
  } catch (error) {
    return skip((error as Error).message);
  }
}

/** MetalLB's own image has no program `metallb`. */
function reasonOf(error: string): string {
  const isOther = /executable file not found|no such file or directory|status 404/i.test(error);
  return isOther ? `its speaker is MetalLB's own, or an older one (${error})` : error;
}

/** Whether this program may open packet sockets says nothing about a speaker. */
function readThisNode(): readonly NodeFacts[] {
  try {
    const { packetSocketError: _, ...network } = readNodeNetwork();
    const self = hostname();
    return [{ self, clockMs: Date.now(), clockAheadMs: [0, 0], bgpType: "native", network }];
  } catch {
    // Only Linux has these files.
    return [];
  }
}
