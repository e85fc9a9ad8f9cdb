/**
 * Asks the speakers about an evacuation in a cluster where the exclude label alone has no effect. Only metallb-ts
 * speakers follow such an evacuation, and with the ConfigMap of v0.9.5 they write no status objects.
 */
import type { PlanOptions } from "../../inspect/plan/index.ts";
import type { SpeakerResponses } from "../../model/speaker-api/index.ts";
import { askSpeakers, type Endpoint } from "../cluster/ask-speakers.ts";
import { type Announcements, announcementsIn } from "./evacuation-progress.ts";
import type { ClusterPlace } from "../cluster/read-cluster.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { ringOf } from "../cluster/read-ring.ts";
import { responsesIn } from "../cluster/speaker-endpoint.ts";

export interface EvacuationSource {
  readonly ring: PlanOptions["ring"];
  readonly read: () => Promise<Announcements>;
}

export interface ClusterAccess {
  readonly place: ClusterPlace;
  readonly env: NodeJS.ProcessEnv;
}

interface Cluster extends ClusterAccess {
  /** The speakers read the ConfigMap of v0.9.5. Otherwise they run with `--ignore-exclude-lb`. */
  readonly isLegacy: boolean;
}

/** The ring as the node's speaker sees it. Undefined if that cannot be asked. */
export async function askRing(node: string, cluster: ClusterAccess): Promise<PlanOptions["ring"]> {
  try {
    const view = (await askForResponses("members", [node], cluster)).pages.get(node);
    return view?.members && ringOf(view.members, view.absent);
  } catch (error) {
    if (error instanceof UnreadableError) return undefined;
    throw error;
  }
}

/** Throws `UnreadableError` if the speakers would not agree on the new owners (EVAC-3). */
export async function askAboutEvacuation(
  node: string,
  cluster: Cluster,
): Promise<EvacuationSource> {
  const { pages, errors } = await askForResponses("announcements", [], cluster);
  const asked = pages.has(node) ? node : [...pages.keys()][0];
  const view = asked && (await askForResponses("members", [asked], cluster)).pages.get(asked);
  const alternative = cluster.isLegacy
    ? `kubectl drain ${node} --ignore-daemonsets --delete-emptydir-data moves its layer 2 addresses together with the pods`
    : "remove --ignore-exclude-lb from the speakers";
  if (!view) {
    const [reason = "no answer"] = errors.values();
    throw refusal(
      `only metallb-ts speakers follow an evacuation here, and none answers (${reason})`,
      alternative,
    );
  }
  const ring = view.members && ringOf(view.members, view.absent);
  const ignoring = [...(ring?.metallbSpeakers ?? [])].find(
    (name) => name === node || !cluster.isLegacy,
  );
  if (ignoring !== undefined) {
    throw refusal(
      `the speaker on ${ignoring} is MetalLB's own, which ignores the exclude label here`,
      alternative,
    );
  }
  refuseSilent(errors, view.members && ringOf(view.members));
  const read = async (): Promise<Announcements> => {
    const now = await askForResponses("announcements", [...pages.keys()], cluster);
    // A speaker that does not answer counts as announcing what it did before.
    for (const [name, page] of now.pages) pages.set(name, page);
    return announcementsIn([...pages.values()]);
  };
  return { ring, read };
}

/** An older metallb-ts speaker has no such page, and would leave an address without an owner. Dead ones do not matter. */
function refuseSilent(errors: ReadonlyMap<string, string>, ring: PlanOptions["ring"]): void {
  for (const [name, error] of errors) {
    if (ring !== undefined && (!ring.alive.has(name) || ring.metallbSpeakers.has(name))) continue;
    throw refusal(
      `the speaker on ${name} does not say what it announces (${error})`,
      "run this again when all speakers have this version and answer metallb status",
    );
  }
}

function refusal(problem: string, fix: string): UnreadableError {
  return new UnreadableError(`${problem}, so nothing was changed: ${fix}`);
}

/** Both results are by node. Without `nodes` it asks all speakers. */
export async function askForResponses<Name extends Endpoint, Page = SpeakerResponses[`/${Name}`]>(
  page: Name,
  nodes: readonly string[],
  { place, env }: ClusterAccess,
): Promise<{ pages: Map<string, Page>; errors: Map<string, string> }> {
  const { answers } = await askSpeakers(page, { ...place, urls: [], node: nodes }, env);
  const [pages, errors] = [new Map<string, Page>(), new Map<string, string>()];
  for (const { node = "", ...answer } of answers) {
    const found = "text" in answer ? (responseIn(answer.text) as Page | undefined) : undefined;
    if (found !== undefined) pages.set(node, found);
    else errors.set(node, "error" in answer ? answer.error : "its answer is no page of a speaker");
  }
  return { pages, errors };
}

function responseIn(text: string): unknown {
  try {
    return responsesIn(text)[0] ?? undefined;
  } catch {
    return undefined;
  }
}
