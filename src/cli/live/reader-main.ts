/** The process that does one job of `reader.ts`, and ends. */
import { on } from "node:events";
import { constants, getPriority, setPriority } from "node:os";
import { compareText } from "../../base/index.ts";
import { examinedStates, haveAllAnswered, skippedChecks } from "../../inspect/doctor/index.ts";
import type { AskedSpeaker } from "../../inspect/overview/index.ts";
import { explainObserved, nodeStates } from "../../inspect/plan/index.ts";
import type { StatusResponse } from "../../model/speaker-api/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import { askForResponses } from "../cluster/ask-speakers.ts";
import type { ClusterPlace } from "../cluster/read-cluster.ts";
import { withRing } from "../cluster/read-node-states.ts";
import { examineRead, readClusterSetup, type ReadSetup } from "../cluster/read-setup.ts";
import { explainText } from "../text/explain-text.ts";
import { readReport } from "../cluster/service-reports.ts";
import { clusterWord, readPlanInput } from "../cluster/plan-input.ts";
import { timeText } from "../text/bgp-status-text.ts";
import type { ReaderJobs, ReaderRequest, KindList } from "./reader.ts";
import { ClusterSnapshot, objectKey } from "../../model/kube/index.ts";

const { env } = process;
/** No further Service is explained after this time. */
const explainingMs = 20_000;

async function examine(
  place: ClusterPlace,
  nodes: readonly string[],
): Promise<ReaderJobs["examine"]["result"]> {
  const read = await readClusterSetup(place, env, nodes);
  const { findings, notes, skipped } = examineRead(read);
  const { cluster } = read.facts;
  const isLegacy = cluster?.config?.generation === "legacy";
  const asked = read.statuses.map(({ self }) => self);
  const announced = isLegacy && asked.length > 0 ? await readAnnounced(place, asked) : undefined;
  const reason = `only ${nodes.length} of them were asked; metallb doctor asks all`;
  if (nodes.length > 0) skipped.push(skippedChecks("node", "speakers", reason));
  if (!isLegacy)
    notes.push("The webhooks were not tried, as that takes a dry run; metallb doctor makes one");
  const { user, system } = process.cpuUsage();
  return {
    findings,
    notes,
    skipped,
    speakers: read.statuses.map((status) => answerOf(status, announced?.get(status.self))),
    hasAllSpeakers: haveAllAnswered(read.facts, asked.length),
    uids: Object.fromEntries(
      [...(cluster?.view.services ?? [])].map(([key, { metadata }]) => [key, metadata.uid]),
    ),
    rings: read.facts.rings ?? [],
    checkedOwners: checkedOwners(read),
    controlPlane: cluster && read.facts.controlPlane,
    cpuMs: (user + system) / 1000,
  };
}

/** By address. Status objects are deleted with the pod of their speaker, while its node may keep the addresses. */
function checkedOwners({ facts, statuses }: ReadSetup): Record<string, string> {
  const stateOf = examinedStates(facts);
  const checks = statuses.flatMap(({ wire }) => (wire && "checks" in wire ? wire.checks : []));
  return Object.fromEntries(
    checks.flatMap(({ ip, owners: [owner = ""] }) =>
      stateOf(owner).kind === "absent" ? [[ip, owner]] : [],
    ),
  );
}

/** By node, the Services that its speaker announces. */
async function readAnnounced(place: ClusterPlace, nodes: readonly string[]) {
  const { responses } = await askForResponses("announcements", nodes, { place, env });
  const valid = [...responses.values()].filter(({ services }) => Array.isArray(services));
  return new Map(valid.map(({ self, services }) => [self, services]));
}

function answerOf(
  { self, bgp = {}, frrK8s, ports }: StatusResponse,
  announced: readonly string[] | undefined,
): AskedSpeaker {
  const own = Object.entries(bgp).map(([name, { state, lastError, forSeconds, ...routes }]) => {
    const isUp = state === "established";
    const sent = `${routes.prefixesSent} of ${routes.prefixesWanted} prefixes sent`;
    const detail = isUp
      ? `${sent}; up for ${timeText(forSeconds)} when asked`
      : (lastError ?? state);
    return [name, { isUp, detail }] as const;
  });
  const ofFrr = (frrK8s?.sessions ?? []).map(
    ({ peer, state }) =>
      [peer, { isUp: state === "Established", detail: `frr-k8s reports ${state}` }] as const,
  );
  const reached = (ports?.checks ?? []).flatMap((check) =>
    check.reached === "True" ? check.service : [],
  );
  return { node: self, sessions: Object.fromEntries([...own, ...ofFrr]), reached, announced };
}

async function explain(
  place: ClusterPlace,
  { services, loadBalancerClass }: ReaderJobs["explain"]["given"],
) {
  const given = { ...place, loadBalancerClass, bgpType: undefined };
  const { view } = await readPlanInput([clusterWord], given, env);
  const options = await withRing(view, given, env);
  const source = { place, env, stateOf: nodeStates(view, options.reports) };
  const output = { out: () => {}, err: () => {}, hasColours: false };
  const texts: Record<string, string> = {};
  const endMs = monotonicMs() + explainingMs;
  for (const key of services) {
    if (monotonicMs() > endMs) break;
    const found = explainObserved(view, key, options);
    const service = view.services.get(key);
    texts[key] =
      found === undefined || service === undefined
        ? "The Service does not exist any more.\n"
        : explainText(found, await readReport(service, found, source), output);
  }
  return texts;
}

/** The request, with the objects that came before it as the snapshot of its place. */
async function receiveJob(): Promise<ReaderRequest> {
  const messages = on(process, "message");
  const parts: KindList[] = [];
  for (;;) {
    const [message] = (await messages.next()).value as [KindList | ReaderRequest];
    if ("job" in message)
      return { ...message, place: { ...message.place, snapshot: snapshotOf(parts) } };
    parts.push(message);
  }
}

/** Findings come in the order of the objects, so these get the order of a list, and not that of their arrival. */
function snapshotOf(parts: readonly KindList[]): ClusterSnapshot {
  const snapshot = new ClusterSnapshot();
  for (const [kind, ofKind] of Map.groupBy(parts, (part) => part.kind)) {
    const objects = ofKind.flatMap((part) => part.objects);
    snapshot.fill(
      kind,
      objects.sort((a, b) => compareText(objectKey(a.metadata), objectKey(b.metadata))),
    );
  }
  return snapshot;
}

// The view has ended without ending this process.
process.once("disconnect", () => process.kill(process.pid));
// The view stays fluent also on one core.
setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
const request = await receiveJob();
const work =
  request.job === "examine"
    ? examine(request.place, request.nodes)
    : explain(request.place, request);
const answer = await work.then(
  (result) => ({ result }),
  (error: Error) => ({ error: error.message }),
);
process.send?.(answer, () => process.exit(0));
