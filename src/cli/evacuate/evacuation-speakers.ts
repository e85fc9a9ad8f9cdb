/**
 * Asks the speakers about an evacuation in a cluster where the exclude label alone has no effect. Only metallb-ts
 * speakers follow such an evacuation, and with the ConfigMap of v0.9.5 they write no status objects.
 */
import type { PlanOptions } from "../../inspect/plan/index.ts";
import { askForResponses, type ClusterAccess } from "../cluster/ask-speakers.ts";
import { type Announcements, announcementsIn } from "./evacuation-progress.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { ringOf } from "../cluster/read-ring.ts";

export interface EvacuationSource {
  readonly ring: PlanOptions["ring"];
  readonly read: () => Promise<Announcements>;
}

interface Cluster extends ClusterAccess {
  /** The speakers read the ConfigMap of v0.9.5. Otherwise they run with `--ignore-exclude-lb`. */
  readonly isLegacy: boolean;
}

/** The ring as the node's speaker sees it. Undefined if that cannot be asked. */
export async function askRing(node: string, cluster: ClusterAccess): Promise<PlanOptions["ring"]> {
  try {
    const view = (await askForResponses("members", [node], cluster)).responses.get(node);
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
  const { responses, errors } = await askForResponses("announcements", [], cluster);
  const asked = responses.has(node) ? node : [...responses.keys()][0];
  const view = asked && (await askForResponses("members", [asked], cluster)).responses.get(asked);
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
    const now = await askForResponses("announcements", [...responses.keys()], cluster);
    // A speaker that does not answer counts as announcing what it did before.
    for (const [name, response] of now.responses) responses.set(name, response);
    return announcementsIn([...responses.values()]);
  };
  return { ring, read };
}

/** An older metallb-ts speaker has no such endpoint, and would leave an address without an owner. Dead ones do not matter. */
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
