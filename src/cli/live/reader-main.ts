/** The process that does one job of `reader.ts`, and ends. */
import { once } from "node:events";
import { constants, getPriority, setPriority } from "node:os";
import { tryParseJson } from "../../base/index.ts";
import { examinedStates, haveAllAnswered, skippedChecks } from "../../inspect/doctor/index.ts";
import type { AskedSpeaker } from "../../inspect/overview/index.ts";
import { explainService, nodeStates } from "../../inspect/plan/index.ts";
import type { AnnouncementsResponse, StatusResponse } from "../../model/speaker-api/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import { askSpeakers } from "../cluster/ask-speakers.ts";
import type { ClusterPlace } from "../cluster/read-cluster.ts";
import { withRing } from "../cluster/read-node-states.ts";
import { examineRead, readClusterSetup, type ReadSetup } from "../doctor/read-setup.ts";
import { explainText } from "../explain/explain-text.ts";
import { readReport } from "../explain/explain.ts";
import { clusterWord, readPlanInput } from "../plan/plan-input.ts";
import { timeText } from "../status/bgp-status-text.ts";
import type { ReaderJobs, ReaderRequest } from "./reader.ts";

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
  const unasked = `only ${nodes.length} of them were asked; metallb doctor asks all`;
  if (nodes.length > 0) skipped.push(skippedChecks("node", "speakers", unasked));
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

async function readAnnounced(place: ClusterPlace, node: readonly string[]) {
  const { answers } = await askSpeakers("announcements", { ...place, urls: [], node }, env);
  const pages = answers.flatMap((one) => ("text" in one ? tryParseJson(one.text) : []));
  return new Map(
    (pages as readonly (Partial<AnnouncementsResponse> | undefined)[]).flatMap((page) =>
      Array.isArray(page?.services) ? [[page.self, page.services as readonly string[]]] : [],
    ),
  );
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
  const reached = (ports?.checks ?? []).flatMap((one) =>
    one.reached === "True" ? one.service : [],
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
    const [found, service] = [explainService(view, key, options), view.services.get(key)];
    texts[key] =
      found === undefined || service === undefined
        ? "The Service does not exist any more.\n"
        : explainText(found, await readReport(service, found, source), output);
  }
  return texts;
}

const [request] = (await once(process, "message")) as [ReaderRequest];
// The view has ended without ending this process.
process.once("disconnect", () => process.kill(process.pid));
// The view stays fluent also on one core.
setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
const work =
  request.job === "examine"
    ? examine(request.place, request.nodes)
    : explain(request.place, request);
const answer = await work.then(
  (result) => ({ result }),
  (error: Error) => ({ error: error.message }),
);
process.send?.(answer, () => process.exit(0));
