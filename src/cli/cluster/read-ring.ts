/**
 * Reads the ring of speakers for plan and explain, from the output of `metallb members -o json` or from a speaker's
 * endpoint `/members`.
 */
import { forwardingField } from "../../announce/balancing/index.ts";
import { podRulesField } from "../../announce/election/index.ts";
import { parseAbility } from "../../protocols/layer2/index.ts";
import { fetchText } from "../../platform/http/index.ts";
import type { PlanOptions } from "../../inspect/plan/index.ts";
import type { MembersResponse, MemberStatus } from "../../model/speaker-api/index.ts";
import { findPlace, type GivenPlace } from "./find-namespace.ts";
import { InputLimitError, inputLimits, readBounded } from "../../platform/process/bounded-input.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { listSpeakerPods } from "./speaker-pods.ts";
import { responsesIn } from "./speaker-endpoint.ts";

const timeoutMs = 5000;

/**
 * `source` is a file or an http URL; undefined: the ring is not known. `place` is the cluster to which the node of the
 * URL may belong. Throws UnreadableError.
 */
export async function readRing(
  source: string | undefined,
  place?: GivenPlace,
  env: NodeJS.ProcessEnv = {},
): Promise<(NonNullable<PlanOptions["ring"]> & { readonly view: MembersResponse }) | undefined> {
  if (source === undefined) return undefined;
  const view = await readView(source, async () => place && askNode(source, place, env));
  if (!Array.isArray(view.members)) {
    const why =
      view.off === undefined ? "it holds no list of members" : `gossip is off: ${view.off}`;
    throw new UnreadableError(
      `--ring ${source}: ${why}; give it what metallb members -o json prints`,
    );
  }
  return { ...ringOf(view.members, view.absent), view };
}

/** `absent` nodes keep their addresses without a speaker, and so take part in elections (L2-230). */
export function ringOf(
  members: readonly MemberStatus[],
  absent: MembersResponse["absent"] = [],
): NonNullable<PlanOptions["ring"]> {
  const kept = new Set(absent.map(({ name }) => name));
  const there = members.filter(
    ({ name, state }) => state === "alive" || state === "suspect" || kept.has(name),
  );
  return {
    alive: new Set([...there.map(({ name }) => name), ...kept]),
    metallbSpeakers: new Set(there.flatMap(({ name, isOurs }) => (isOurs ? [] : name))),
    abilities: new Map(there.flatMap(abilityIn)),
    forwarding: new Map(there.flatMap(valueOf(forwardingField))),
    podRules: new Map(there.flatMap(valueOf(podRulesField))),
    ...(kept.size > 0 && { absent: kept }),
  };
}

function valueOf(field: string): (member: MemberStatus) => [string, string][] {
  return ({ name, says }) => {
    const text = says?.[field];
    return typeof text === "string" ? [[name, text]] : [];
  };
}

function abilityIn({ name, says }: MemberStatus): [string, ReturnType<typeof parseAbility>][] {
  const text = says?.["l2"];
  return typeof text === "string" ? [[name, parseAbility(text)]] : [];
}

/**
 * The answer of the speaker on the node in the URL. Undefined if the URL names no node, or if no speaker can be asked.
 */
async function askNode(
  url: string,
  given: GivenPlace,
  env: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  try {
    const host = new URL(url).hostname.replace(/^\[|\]$/g, "");
    const place = await findPlace(given, env);
    const pods = await listSpeakerPods(place, env);
    const node = pods.find((pod) => pod.node === host || pod.address === host)?.node;
    if (node === undefined) return undefined;
    const { askSpeakers } = await import("./ask-speakers.ts");
    const { answers } = await askSpeakers("members", { ...place, node: [node] }, env);
    return answers.flatMap((answer) => ("text" in answer ? answer.text : []))[0];
  } catch {
    return undefined;
  }
}

/**
 * A speaker serves its endpoints only to its own node, unless it runs as v0.9.5. From other machines they are read through
 * the cluster.
 */
async function readUrl(
  url: string,
  askElsewhere: () => Promise<string | undefined>,
): Promise<string> {
  try {
    return await fetchText(url, timeoutMs);
  } catch (error) {
    if (error instanceof RangeError)
      throw new InputLimitError("the response", undefined, inputLimits.response);
    const text = await askElsewhere();
    if (text === undefined) throw error;
    return text;
  }
}

async function readView(
  source: string,
  askElsewhere: () => Promise<string | undefined>,
): Promise<MembersResponse> {
  try {
    const isUrl = /^https?:\/\//.test(source);
    const text = isUrl
      ? await readUrl(source, askElsewhere)
      : readBounded(source, inputLimits.response).toString();
    return largestRing(responsesIn(text).map((view): MembersResponse => view ?? {}));
  } catch (error) {
    throw new UnreadableError(`--ring ${source}: ${(error as Error).message}`);
  }
}

/** The view with the most members, as the other speakers may be cut off. */
export function largestRing(views: readonly MembersResponse[]): MembersResponse {
  return views.reduce(
    (best, view) => (countAlive(view) > countAlive(best) ? view : best),
    views[0] ?? {},
  );
}

function countAlive({ members }: MembersResponse): number {
  return Array.isArray(members) ? members.filter(({ state }) => state === "alive").length : 0;
}
