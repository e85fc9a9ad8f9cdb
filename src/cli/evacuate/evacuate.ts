/**
 * `metallb evacuate NODE` and `metallb restore NODE`: take all addresses away from a node before its maintenance, and
 * let it announce again. The node's exclude label does it, which MetalLB's own speakers follow too.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  evacuatingAnnotation,
  evacuationAnnotation,
  excludeLabel,
  isEvacuated,
} from "../../announce/election/index.ts";
import { type Node, printable, resourceOf } from "../../model/kube/index.ts";
import { hasStatus, type KubeClient } from "../../platform/kube/index.ts";
import { monotonicMs, timestampOfSecond } from "../../platform/process/index.ts";
import { balanceSetting, ownAnnotations } from "../../model/features/index.ts";
import {
  type ClusterView,
  type EvacuatedAddress,
  mayHaveSpeaker,
  nodeStateDetail,
  nodeStates,
  planEvacuation,
} from "../../inspect/plan/index.ts";
import {
  type ConnectionRisk,
  connectionRisks,
  type DrainingResponses,
  type OpenAddresses,
  readDraining,
  risksText,
  successorsOf,
  untilClosed,
  untilForwarding,
} from "./evacuation-connections.ts";
import {
  keptText,
  moveControlPlane,
  obstacleText,
  planControlPlane,
} from "./evacuation-control-plane.ts";
import { readAnnouncements, type Announcements } from "./evacuation-progress.ts";
import { withSentRoutes } from "./evacuation-routes.ts";
import { askAboutEvacuation, askRing } from "./evacuation-speakers.ts";
import {
  closingText,
  notMovedText,
  previewText,
  quietText,
  stuckText,
  waitingText,
} from "./evacuation-text.ts";
import type { Output } from "../terminal/output.ts";
import { findPlace } from "../cluster/find-namespace.ts";
import { placeFlags } from "../cluster/place-flags.ts";
import { clusterWord, readPlanInput } from "../cluster/plan-input.ts";
import { withCluster } from "../cluster/read-cluster.ts";
import {
  timeoutMsOf,
  UnreadableError,
  UsageError,
  type VerbCall,
  verbProgram,
} from "../terminal/verb-program.ts";
import { hasDoubtfulNodes, withRing } from "../cluster/read-node-states.ts";
import { readSessions } from "../cluster/read-sessions.ts";
import type { ClusterAccess } from "../cluster/ask-speakers.ts";

const wasExcludedAnnotation = "metallb-ts/was-excluded";

const evacuateVerb = {
  synopsis: "evacuate NODE [--dry-run] [flags]",
  examples: ["evacuate node2 --dry-run", "evacuate node2 --timeout 600"],
  about: `Takes all addresses away from a node before its maintenance. It shows where each address goes, sets
the label ${excludeLabel} on the node, waits until other nodes
announce them, and says when the node may be switched off. Speakers with the capability NET_ADMIN keep open
TCP connections alive, and the command waits for their end too. The label stays through kubectl drain and a
reboot, until metallb restore NODE removes it. The address of the control plane moves first, if the node's static
pod has it.
Exit status 0: the node announces nothing any more; 1: an address would be announced by no node, and nothing
was changed, or the node still announces something; 2: the cluster cannot be read or changed.`,
  flags: {
    "dry-run": { type: "boolean", help: "show where the addresses go, and change nothing" },
    force: { type: "boolean", help: "also if an address is announced by no node afterwards" },
    timeout: { type: "string", value: "SECONDS", help: "how long to wait in all; default: 60" },
    ...placeFlags,
  },
} as const;

const restoreVerb = {
  synopsis: "restore NODE [flags]",
  examples: ["restore node2", "restore node2 --context staging"],
  about: `Ends metallb evacuate NODE: the node may announce addresses again.
Exit status 0; 1: another program or person excluded the node; 2: the cluster cannot be read or changed.`,
  flags: placeFlags,
} as const;

export const runEvacuate = verbProgram(evacuateVerb, evacuate);

export const runRestore = verbProgram(restoreVerb, ({ flags, words, env, output }) => {
  const name = nodeIn(words);
  return withCluster(flags, env, (client) => restore(name, client, output));
});

function nodeIn([name, ...more]: readonly string[]): string {
  if (name !== undefined && more.length === 0) return name;
  throw new UsageError("name one node, as in kubectl get nodes");
}

/** Where the addresses of Services go. */
async function planServices(name: string, { place, env }: ClusterAccess, output: Output) {
  const options = { ...place, bgpType: undefined };
  const { view } = await readPlanInput([clusterWord], options, env);
  const node = view.nodes.get(name);
  if (node === undefined) throw new UnreadableError(unknownNode(name, view.nodes.keys()));
  const isLegacy = view.configMap !== undefined && view.resources.pools.length === 0;
  const isLabelEnough = !isLegacy && view.ignoresExcludeLabel !== true;
  const speakers = isLabelEnough
    ? undefined
    : await askAboutEvacuation(name, { place, env, isLegacy });
  // Only the speakers know whether a node without a pod can take a balanced Service over.
  const ring =
    speakers?.ring ?? (mentionsBalancing(view) ? await askRing(name, { place, env }) : undefined);
  const { reports, stateOf } = await examineNodes(view, name, { place, env }, output);
  const planned = planEvacuation(view, name, {
    ...options,
    ring,
    reports,
    assumesBalancing: false,
  });
  const routes = planned.flatMap((address) => address.routes ?? []);
  const addresses = withSentRoutes(planned, await readSessions(routes, place, env));
  return { view, node, speakers, stateOf, addresses };
}

async function evacuate({
  flags,
  words,
  env,
  output,
}: VerbCall<typeof evacuateVerb>): Promise<number> {
  const name = nodeIn(words);
  const timeoutMs = timeoutMsOf(flags.timeout, 60);
  const place = await findPlace(flags, env);
  const cluster = { place, env };
  const { view, node, speakers, stateOf, addresses } = await planServices(name, cluster, output);
  const controlPlane = await planControlPlane({ name, view, cluster });
  output.out(previewText(name, addresses, controlPlane.text));
  const stuck = addresses.filter(({ to }) => to.length === 0);
  if (stuck.length > 0 && !flags.force) {
    output.err(stuckText(name, stuck.length, flags["dry-run"]));
    return 1;
  }
  const successors = await readDraining(successorsOf(addresses), cluster);
  const risks = connectionRisks(name, addresses, successors);
  output.out(risksText(risks));
  const endMs = monotonicMs() + timeoutMs;
  // This comes before the client below connects, so that its connection goes to the new owner.
  const kept =
    controlPlane.move === undefined || flags["dry-run"]
      ? controlPlane.obstacle
      : await moveControlPlane({ name, view, cluster, output, endMs }, controlPlane.move);
  if (kept !== undefined && !kept.isOnlyNoted && !flags.force) {
    output.err(obstacleText(kept, name, flags["dry-run"]));
    return 1;
  }
  const note = kept === undefined ? "" : keptText(kept, name);
  if (flags["dry-run"]) {
    output.out(note);
    return 0;
  }
  return withCluster(place, env, async (client) => {
    const move = { name, addresses, cluster, output, endMs };
    const lateRisks = await prepareSpeakers(client, move, { node, successors, risks });
    await exclude(client, name);
    const read = speakers?.read ?? (() => readAnnouncements(client, place.namespace, stateOf));
    const left = await untilMoved(move, read);
    if (left.length > 0) output.err(notMovedText(name, left));
    else if (mayHaveSpeaker(stateOf(name))) await drain(move, lateRisks);
    else output.out(closingText(name));
    output.out(note);
    return left.length === 0 ? 0 : 1;
  });
}

/** Also says what is wrong with the node that is to be evacuated. */
async function examineNodes(
  view: ClusterView,
  name: string,
  { place, env }: ClusterAccess,
  output: Output,
) {
  const { reports } = hasDoubtfulNodes(view) ? await withRing(view, place, env) : {};
  const stateOf = nodeStates(view, reports);
  const state = stateOf(name);
  if (state.kind !== "healthy" && state.kind !== "unexamined")
    output.out(`${printable(`${name}: ${nodeStateDetail(state)}`)}\n`);
  return { reports, stateOf };
}

interface Move {
  readonly name: string;
  readonly addresses: readonly EvacuatedAddress[];
  readonly cluster: ClusterAccess;
  readonly output: Output;
  readonly endMs: number;
}

interface BeforeMove {
  readonly node: Node;
  readonly successors: DrainingResponses;
  readonly risks: readonly ConnectionRisk[];
}

/** EVAC-7. Returns the risks that remain: a kernel may refuse the rules only now. */
async function prepareSpeakers(
  client: KubeClient,
  { name, addresses, cluster, output, endMs }: Move,
  { node, successors, risks }: BeforeMove,
): Promise<readonly ConnectionRisk[]> {
  if (successors.values().every((response) => typeof response === "object" && response.failure))
    return risks;
  const annotations = { [evacuatingAnnotation]: timestampOfSecond() };
  // Only the exclusion removes the annotation, and a second run has none to make.
  if (!isEvacuated(node))
    await client.patch(nodes, name, { metadata: { annotations } }, { type: "merge" });
  const read = (): Promise<DrainingResponses> => readDraining([...successors.keys()], cluster);
  const now = connectionRisks(name, addresses, await untilForwarding(read, endMs));
  const known = new Set(risks.map(({ reason }) => reason));
  output.out(risksText(now.filter(({ reason }) => !known.has(reason))));
  return now;
}

/** EVAC-8 */
async function drain(
  { name, cluster, output, endMs }: Move,
  risks: readonly ConnectionRisk[],
): Promise<void> {
  let quiet: OpenAddresses = [];
  const left = await untilClosed({
    read: async () => {
      const response = (await readDraining([name], cluster)).get(name);
      if (typeof response === "object") quiet = response.quiet ?? [];
      return response;
    },
    // BGP names the prefix of an address.
    broken: new Set(risks.map(({ address }) => address.replace(/\/.*/, ""))),
    onWait: (open) => output.out(waitingText(name, open)),
    endMs,
  });
  output.out(quietText(name, quiet) + closingText(name, left));
}

function mentionsBalancing({ services, resources }: ClusterView): boolean {
  const objects = [...services.values(), ...resources.pools];
  return objects.some((object) => ownAnnotations(object)[balanceSetting.name] === "true");
}

function unknownNode(name: string, known: Iterable<string>): string {
  return `there is no node ${JSON.stringify(name)} (nodes: ${[...known].slice(0, 20).join(", ") || "none"})`;
}

const maxConflicts = 5;

/**
 * kubeadm gives the nodes of the control plane the label, and they must have it again afterwards. So must a node that has got it
 * while the speakers prepared, which is why the node is read again, and written only in that version.
 */
async function exclude(client: KubeClient, name: string, conflicts = 0): Promise<void> {
  const node = await nodeNamed(client, name);
  if (isEvacuated(node)) return;
  const { resourceVersion, labels = {} } = node.metadata;
  const patch = {
    metadata: {
      resourceVersion,
      labels: { [excludeLabel]: labels[excludeLabel] ?? "" },
      annotations: {
        [evacuatingAnnotation]: null,
        [evacuationAnnotation]: timestampOfSecond(),
        [wasExcludedAnnotation]: Object.hasOwn(labels, excludeLabel) ? "true" : null,
      },
    },
  };
  try {
    await client.patch(nodes, name, patch, { type: "merge" });
  } catch (error) {
    if (!hasStatus(error, 409) || conflicts === maxConflicts) throw error;
    await exclude(client, name, conflicts + 1);
  }
}

const nodes = resourceOf("Node");
const pauseMs = 300;

/** Returns what is left to do, as sentences. Empty: other nodes announce all that has another node. */
async function untilMoved(
  { name, addresses, endMs }: Move,
  read: () => Promise<Announcements>,
): Promise<readonly string[]> {
  const expected = new Set(
    addresses.flatMap(({ service, protocol, to }) =>
      protocol === "layer2" && to.length > 0 ? service : [],
    ),
  );
  for (;;) {
    const now = await read();
    const left = [
      ...[...(now.byNode.get(name) ?? [])].map((service) => `${name} still announces ${service}`),
      ...[...expected].flatMap((service) => now.problemOf(service) ?? []),
    ];
    if (left.length === 0 || monotonicMs() >= endMs) return left;
    await sleep(pauseMs);
  }
}

async function restore(name: string, client: KubeClient, output: Output): Promise<number> {
  const node = await nodeNamed(client, name);
  const { labels = {}, annotations = {} } = node.metadata;
  const isExcluded = Object.hasOwn(labels, excludeLabel);
  const isOurs = Object.hasOwn(annotations, evacuationAnnotation);
  const keepsLabel = isExcluded && (!isOurs || Object.hasOwn(annotations, wasExcludedAnnotation));
  const patch = {
    metadata: {
      ...(!keepsLabel && { labels: { [excludeLabel]: null } }),
      annotations: {
        [evacuatingAnnotation]: null,
        [evacuationAnnotation]: null,
        [wasExcludedAnnotation]: null,
      },
    },
  };
  // An evacuation may have been interrupted before it excluded the node.
  if (isOurs || Object.hasOwn(annotations, evacuatingAnnotation)) {
    await client.patch(nodes, name, patch, { type: "merge" });
  } else if (isExcluded) {
    output.err(
      `metallb restore: ${name} was not excluded by metallb evacuate\nfix: if it may announce again, run kubectl label node ${name} ${excludeLabel}-\n`,
    );
    return 1;
  }
  output.out(
    keepsLabel
      ? `${name} is as before its evacuation: it keeps the label ${excludeLabel}.\n`
      : `${name} may announce addresses.\n`,
  );
  return 0;
}

async function nodeNamed(client: KubeClient, name: string): Promise<Node> {
  try {
    return await client.get<Node>(nodes, name);
  } catch (error) {
    if (!hasStatus(error, 404)) throw error;
    const known = (await client.list<Node>(nodes)).items.map(({ metadata }) => metadata.name);
    throw new UnreadableError(unknownNode(name, known), { cause: error });
  }
}
