/** Reads what `metallb doctor` checks: the objects of a cluster, and the setup of its nodes. */
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import {
  clusterFacts,
  type ClusterFacts,
  examineSetup,
  hasMetallb,
  type NodeFacts,
  nodesInRollOut,
  rancherPrograms,
  serversWithAddress,
  serviceLbLabel,
  type SetupFacts,
  type SetupSource,
  skippedChecks,
  type SkippedChecks,
  setupNotes,
  statusFindings,
  statusNotes,
  stillSkipped,
  undecidedChecks,
  unseenSessions,
  withNodeStates,
} from "../../inspect/doctor/index.ts";
import {
  type ConfigMap,
  controllerSelectors,
  type KubeEvent,
  type KubeObject,
  runsController,
  apiVersionOf,
  ClusterSnapshot,
  type Kind,
  objectKey,
  resourceOf,
  nodeSubject,
  keySubject,
  isSameSubject,
  type Subject,
  type WebhookFailure,
  isWebhookDenial,
  podRefusalIn,
  webhookFailureIn,
} from "../../model/kube/index.ts";
import { hasStatus, KubeApiError, type KubeClient } from "../../platform/kube/index.ts";
import { readNodeNetwork } from "../../platform/linux/index.ts";
import { timestampMs } from "../../platform/process/index.ts";
import {
  askSpeakers,
  type EndpointAnswer,
  parseAnswer,
  type SpeakerChoice,
} from "./ask-speakers.ts";
import { askControlPlane } from "./ask-control-plane.ts";
import {
  findPlace,
  type GivenPlace,
  namespacesOfMetallb,
  nothingIfRefused,
} from "./find-namespace.ts";
import { type ClusterPlace, noKubeconfig, readCluster, withCluster } from "./read-cluster.ts";
import { askAboutOthers } from "./read-node-states.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { readCertificates } from "./read-certificates.ts";
import { readStatus } from "./read-status.ts";
import { endpointOfThisNode, responsesIn } from "./speaker-endpoint.ts";
import { asNodeResponse, type StatusResponse } from "../../model/speaker-api/index.ts";
import { execFailureIn } from "./kubectl-texts.ts";

export interface ReadSetup {
  readonly facts: SetupFacts;
  /** What `metallb status` shows. */
  readonly statuses: readonly StatusResponse[];
  readonly skipped: readonly SkippedChecks[];
}

/** `isLimited`: notes name checks that the speakers cannot make here. */
export function examineRead({ facts, statuses, skipped }: ReadSetup) {
  const limits = statusNotes(statuses);
  return {
    findings: examineSetup({ ...facts, statuses }, statuses.flatMap(statusFindings)),
    skipped: [...skipped, ...unseenSessions(statuses, facts.nodes), ...undecidedChecks(statuses)],
    notes: [...setupNotes(facts), ...limits],
    isLimited: limits.length > 0,
  };
}

/** Reads a whole cluster, and asks the speakers of these nodes or all. What cannot be read is in `skipped`. */
export async function readClusterSetup(
  given: GivenPlace,
  env: NodeJS.ProcessEnv,
  asked: readonly string[] = [],
): Promise<ReadSetup> {
  const skipped: SkippedChecks[] = [];
  const { snapshot = new ClusterSnapshot() } = given;
  const place = await orSkipped(skipped, "cluster", () => findPlace({ ...given, snapshot }, env));
  if (place === undefined)
    return { facts: { cluster: undefined, nodes: [] }, statuses: [], skipped };
  const unheard = Promise.withResolvers<void>();
  const readSpeakers = async () => {
    const answers = await askForNodes({ ...place, node: asked }, env, skipped);
    const nodes = answers.flatMap((answer) => nodeIn(answer, skipped));
    const isAnySilent = answers.some((answer) => "error" in answer && answer.isSilent);
    // A speaker that gave no answer is not waited for a second time.
    const node = nodes.map(({ self }) => self);
    // One that reaches another speaker is not cut off, so its ring is enough.
    const connected = nodes.find(({ gossip }) => gossip?.speakers.some(({ udp }) => udp));
    const [statuses, others] = await Promise.all([
      // After a death the checks of ports begin anew. They are named as undecided, and not waited for.
      node.length === 0 ? [] : readStatuses({ ...place, node }, env, skipped, !isAnySilent),
      nodes.length < answers.length
        ? askAboutOthers(connected ? [connected.self] : node, place, env)
        : undefined,
    ]);
    if (isAnySilent) unheard.resolve();
    return { nodes, statuses, others };
  };
  const [read, answered] = await Promise.all([
    orSkipped(skipped, "cluster", () => readClusterFacts(place, env, skipped, unheard.promise)),
    readSpeakers(),
  ]);
  const { cluster, controlPlane } = read ?? { cluster: undefined, controlPlane: [] };
  // What a speaker reports while it starts or stops, such as a session that is not up yet, is no fault.
  const replaced = cluster === undefined ? new Set<string>() : nodesInRollOut(cluster);
  const isSettled = ({ self }: { readonly self: string }): boolean => !replaced.has(self);
  const nodes = answered.nodes.filter(isSettled);
  const statuses = answered.statuses.filter(isSettled);
  const reason = "Kubernetes is starting or replacing its speaker; run this again in a minute";
  const later = [...replaced].map((node) => skippedChecks("node", nodeSubject(node), reason));
  const others = skipped.filter(
    ({ subject }) => !later.some((entry) => isSameSubject(entry.subject, subject)),
  );
  const names = answered.nodes.map(({ self }) => self);
  // Only the others know whether a node that has not answered keeps its addresses.
  const isAnyMissing = nodes.length < (cluster?.view.nodes.size ?? 0);
  const reports = answered.others ?? (isAnyMissing ? await askAboutOthers(names, place, env) : {});
  const facts = { cluster, nodes, controlPlane, rings: [], ...reports };
  const missed = stillSkipped([...withNodeStates(others, facts), ...later], nodes);
  return { facts, statuses, skipped: withControlPlane(missed, facts) };
}

/** Adds the pods that have not answered. A cluster that has only these misses no speakers. */
function withControlPlane(
  skipped: readonly SkippedChecks[],
  { cluster, controlPlane = [] }: SetupFacts,
): readonly SkippedChecks[] {
  return [
    ...skipped.filter(
      ({ subject }) => !(cluster?.hasOnlyControlPlane && subject.kind === "speakers"),
    ),
    ...controlPlane.flatMap(({ node, error }) =>
      error === undefined ? [] : skippedChecks("controlPlane", nodeSubject(node), error),
    ),
  ];
}

/** Asks all speakers of a cluster. Adds those that do not answer to `skipped`. */
export async function readNodes(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
  skipped: SkippedChecks[],
): Promise<readonly NodeFacts[]> {
  const answers = await askForNodes({ ...place, node: [] }, env, skipped);
  return answers.flatMap((answer) => nodeIn(answer, skipped));
}

async function askForNodes(
  choice: SpeakerChoice,
  env: NodeJS.ProcessEnv,
  skipped: SkippedChecks[],
): Promise<readonly EndpointAnswer[]> {
  const asked = await orSkipped(skipped, "node", () => askSpeakers("node", choice, env));
  return onePerNode(asked?.answers ?? []);
}

/** An evicted or terminating pod may stand beside the speaker that runs. */
function onePerNode(answers: readonly EndpointAnswer[]): readonly EndpointAnswer[] {
  const byNode = Map.groupBy(answers, ({ node, from }) => node ?? from);
  return [...byNode.values()].map((all) => all.find((answer) => "text" in answer) ?? all[0]!);
}

/** A port that works has its first result by then. */
const firstCheckMs = 3000;

async function readStatuses(
  choice: SpeakerChoice,
  env: NodeJS.ProcessEnv,
  skipped: SkippedChecks[],
  mayWait = true,
): Promise<readonly StatusResponse[]> {
  const missed: SkippedChecks[] = [];
  const asked = await orSkipped(missed, "status", () => askSpeakers("status", choice, env));
  const views = onePerNode(asked?.answers ?? []).flatMap((answer) => {
    const read = readStatus(answer);
    if ("response" in read) return read.response;
    missed.push(skippedChecks("status", subjectOf(answer), read.error));
    return [];
  });
  const isEarly = views.some(({ ports }) => ports?.undecided?.some(({ failure }) => !failure));
  if (mayWait && isEarly && missed.length === 0) {
    await sleep(firstCheckMs);
    return readStatuses(choice, env, skipped, false);
  }
  skipped.push(...missed);
  return views;
}

/** Asks the speaker of this node. If there is none, this program reads the same. */
export async function readNodeSetup(
  url: string | undefined,
  env: NodeJS.ProcessEnv,
): Promise<ReadSetup> {
  const reason = url === undefined ? noKubeconfig : "--url asks for one node only";
  const skipped = [skippedChecks("otherNodes", "cluster", reason)];
  const choice = { node: [], namespace: undefined, kubeconfig: undefined, context: undefined };
  const nodeUrl = url ?? endpointOfThisNode("node");
  const { answers } = await askSpeakers("node", { ...choice, urls: [nodeUrl] }, env);
  const source = url === undefined ? "speaker" : "node";
  const asked = answers.flatMap((answer) => nodeIn(answer, skipped, source));
  const statuses =
    asked.length === 0
      ? []
      : await readStatuses({ ...choice, urls: [new URL("status", nodeUrl).href] }, env, skipped);
  const nodes = asked.length === 0 && url === undefined ? readThisNode() : asked;
  return { facts: { cluster: undefined, nodes }, statuses, skipped: stillSkipped(skipped, nodes) };
}

async function orSkipped<T>(
  skipped: SkippedChecks[],
  source: "cluster" | "node" | "status",
  read: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof UnreadableError)) throw error;
    const object = source === "cluster" ? "cluster" : "speakers";
    skipped.push(skippedChecks(source, object, error.message));
    return undefined;
  }
}

/** `unheard` resolves when the speakers are read, if the node of one seems to be dead. */
async function readClusterFacts(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
  skipped: SkippedChecks[],
  unheard: Promise<void>,
): Promise<Required<Pick<SetupFacts, "cluster" | "controlPlane">>> {
  const objects = await readCluster(place, env);
  const readAtMs = Date.now();
  const { namespace } = place;
  return withCluster(place, env, async (client) => {
    const forbidden =
      (source: "kubeProxy" | "loadBalancers", what: Subject | string) => (error: unknown) => {
        if (!hasStatus(error, 403)) throw error;
        skipped.push(skippedChecks(source, what, (error as Error).message));
        return undefined;
      };
    const kubeProxy = await readKubeProxy(client).catch(
      forbidden("kubeProxy", keySubject("ConfigMap", "kube-system/kube-proxy")),
    );
    const loadBalancers = await readLoadBalancers(client).catch(
      forbidden("loadBalancers", "controllers of other namespaces"),
    );
    const serviceNetworks = await readServiceNetworks(client);
    const cluster = clusterFacts({
      namespace,
      objects,
      kubeProxy,
      loadBalancers: loadBalancers ?? [],
      serviceNetworks,
      ageMs: (timestamp) => readAtMs - timestampMs(timestamp),
    });
    const areProgramsHidden = !place.snapshot?.all("Pod") || loadBalancers === undefined;
    const hasOnlyControlPlane =
      !hasMetallb(cluster) &&
      (await isMetallbUnused(client, { ...cluster, areProgramsHidden }, skipped));
    const [programs, apiServerCertificates, controlPlane] = await Promise.all([
      readPrograms(client, cluster, skipped, { mayDryRun: place.isPassive !== true, unheard }),
      readCertificates(serversWithAddress(cluster), skipped),
      askControlPlane(cluster.view, { place, env }),
    ]);
    const more = { apiServerCertificates, areProgramsHidden, hasOnlyControlPlane };
    return { cluster: { ...cluster, ...programs, ...more }, controlPlane };
  });
}

/** For a namespace without MetalLB. True if the cluster has only the control plane's pods (CP-32); otherwise it is missing. */
async function isMetallbUnused(
  client: KubeClient,
  { namespace, view, areProgramsHidden }: ClusterFacts,
  skipped: SkippedChecks[],
): Promise<boolean> {
  const found = await namespacesOfMetallb(client);
  if (view.controlPlanePods?.length && found.length === 0 && !areProgramsHidden) return true;
  const others = found.filter((name) => name !== namespace);
  const fix =
    others.length === 0
      ? "install it, or name its namespace with -n"
      : `it is in namespace ${others.join(", ")}`;
  const subject = { kind: "Namespace", name: namespace };
  skipped.push(skippedChecks("metallb", subject, `no MetalLB was found there; ${fix}`));
  return false;
}

const lateDryRunMs = 500;

async function readPrograms(
  client: KubeClient,
  { namespace, speakers, config }: ClusterFacts,
  skipped: SkippedChecks[],
  { mayDryRun, unheard }: { readonly mayDryRun: boolean; readonly unheard: Promise<void> },
): Promise<Pick<ClusterFacts, "podRefusal" | "webhookFailure">> {
  const untried = (error: unknown): undefined => {
    if (!(error instanceof KubeApiError)) throw error;
    skipped.push(skippedChecks("webhooks", "webhooks", `a dry run failed: ${error.message}`));
    return undefined;
  };
  // The API server waits 10 s for a webhook on a dead node.
  const tryBriefly = async (): Promise<WebhookFailure | undefined> => {
    const late = unheard
      .then(() => sleep(lateDryRunMs, undefined, { ref: false }))
      .then(() => "late" as const);
    const result = await Promise.race([tryWebhooks(client, namespace), late]);
    if (result !== "late") return result;
    const reason = "a dry run got no answer in time; it may have gone to a node that is down";
    skipped.push(skippedChecks("webhooks", "webhooks", reason));
    return undefined;
  };
  const fieldSelector = `involvedObject.kind=DaemonSet,involvedObject.name=${speakers?.metadata.name}`;
  const [events, webhookFailure] = await Promise.all([
    speakers &&
      client
        .list<KubeEvent>(resourceOf("Event", namespace), { fieldSelector })
        .catch(nothingIfRefused),
    config?.generation === "legacy" || !mayDryRun ? undefined : tryBriefly().catch(untried),
  ]);
  const latest = events?.items
    .filter(({ reason }) => reason === "FailedCreate")
    .sort((a, b) => timestampMs(b.lastTimestamp) - timestampMs(a.lastTimestamp))[0];
  return {
    podRefusal: latest?.message === undefined ? undefined : podRefusalIn(latest.message),
    webhookFailure,
  };
}

export async function readKubeProxy(client: KubeClient): Promise<string | undefined> {
  const ref = resourceOf("ConfigMap", "kube-system");
  try {
    return (await client.get<ConfigMap>(ref, "kube-proxy")).data?.["config.conf"];
  } catch (error) {
    if (hasStatus(error, 404)) return undefined;
    throw error;
  }
}

async function readLoadBalancers(client: KubeClient): Promise<readonly KubeObject[]> {
  const read = async (kind: Kind, selectors: readonly string[]): Promise<KubeObject[]> => {
    const lists = await Promise.all(
      selectors.map((labelSelector) =>
        client.list<KubeObject>(resourceOf(kind), { labelSelector }),
      ),
    );
    // A list has the kind of its items once, and the items do not repeat it.
    return lists.flatMap(({ items }) => items).map((item) => ({ ...item, kind }));
  };
  const controllers = (await read("Deployment", controllerSelectors)).filter(runsController);
  const byKey = new Map(
    controllers.map((controller) => [objectKey(controller.metadata), controller]),
  );
  return [...byKey.values(), ...(await read("DaemonSet", rancherPrograms.map(serviceLbLabel)))];
}

/** Kubernetes 1.33 and later publish them. Without them, the cluster IPs themselves are checked. */
export async function readServiceNetworks(client: KubeClient): Promise<readonly string[]> {
  interface ServiceCidr extends KubeObject {
    readonly spec?: { readonly cidrs?: readonly string[] };
  }
  const ref = resourceOf("ServiceCIDR");
  const { items } = await client.list<ServiceCidr>(ref).catch(nothingIfRefused);
  return items.flatMap(({ spec }) => spec?.cidrs ?? []);
}

function subjectOf({ node, from }: EndpointAnswer): Subject | string {
  return node === undefined ? from : nodeSubject(node);
}

/** The answer is a response, or a list of responses as `metallb status -o json` prints it. */
function nodeIn(
  answer: EndpointAnswer,
  skipped: SkippedChecks[],
  source: SetupSource = "node",
): NodeFacts[] {
  const skip = (reason: string): [] => {
    skipped.push(skippedChecks(source, subjectOf(answer), reason));
    return [];
  };
  if ("error" in answer) return skip(reasonOf(answer.error));
  const read = parseAnswer(
    answer,
    (text) => responsesIn(text).map(asNodeResponse)[0],
    "its answer is not the page of a speaker",
  );
  if ("error" in read) return skip(read.error);
  const [{ response }, [sentMs, receivedMs]] = [read, answer.askedMs];
  return [
    { ...response, clockAheadMs: [response.clockMs - receivedMs, response.clockMs - sentMs] },
  ];
}

/** MetalLB's own image has no program `metallb`. */
function reasonOf(error: string): string {
  const failure = execFailureIn(error);
  // Without the name of the pod, the reason is the same for all nodes.
  if (failure === "forbidden")
    return "this user may not ask the speaker; grant create on pods/portforward in its namespace";
  return failure === "otherProgram"
    ? `its speaker is MetalLB's own, or an older one (${error})`
    : error;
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

/** Tries the webhooks by a dry run, which stores nothing. Returns the API server's error if it does not reach them. Throws `KubeApiError` if the request did not get that far. */
async function tryWebhooks(
  client: KubeClient,
  namespace: string,
): Promise<WebhookFailure | undefined> {
  const pool = {
    apiVersion: apiVersionOf("IPAddressPool"),
    kind: "IPAddressPool",
    metadata: { name: "metallb-doctor-dry-run" },
    spec: { addresses: ["2001:db8:d0c::1/128"], autoAssign: false },
  };
  try {
    await client.create(resourceOf("IPAddressPool", namespace), pool, { dryRun: "All" });
    return undefined;
  } catch (error) {
    if (!(error instanceof KubeApiError)) throw error;
    const { message, status } = error;
    const failure = webhookFailureIn(message);
    if (failure !== undefined) return failure;
    // A webhook that refuses the pool was reached. Without custom resources there are no webhooks.
    if (isWebhookDenial(message) || [404, 409].includes(status)) return undefined;
    throw error;
  }
}
