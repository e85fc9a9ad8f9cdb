/** Collects what shows the state of a cluster's nodes beyond their objects: the ring, as some speakers see it (ST-66). */
import {
  type ClusterView,
  mayHaveSpeaker,
  mayOwnAddresses,
  type NodeState,
  nodeStateDetail,
  nodeStates,
  type PlanOptions,
  speakerPodsByNode,
} from "../../inspect/plan/index.ts";
import { type Node, printable } from "../../model/kube/index.ts";
import type { MembersResponse } from "../../model/speaker-api/index.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import {
  askSpeakers,
  type EndpointAnswer,
  parseAnswer,
  type ParsedAnswer,
} from "./ask-speakers.ts";
import { type ClusterPlace, withCluster, listKind } from "./read-cluster.ts";
import { largestRing, ringOf } from "./read-ring.ts";
import { readSpeakerPods } from "./speaker-pods.ts";

/** One of them may have died a moment ago, or be cut off. */
const maxAsked = 3;

export function readMembers(answer: EndpointAnswer): ParsedAnswer<MembersResponse> {
  return parseAnswer(answer, (text) => {
    const ring = JSON.parse(text) as MembersResponse | null;
    // If gossip is off there are no members.
    const isValid = Array.isArray(ring?.members) || ring?.off !== undefined;
    return isValid
      ? { ...(answer.node !== undefined && { self: answer.node }), ...ring }
      : undefined;
  });
}

/** Asks the speakers of the first few of these nodes. Empty if none can be asked. */
export async function askForRings(
  nodes: readonly string[],
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<readonly MembersResponse[]> {
  if (nodes.length === 0) return [];
  const rings: MembersResponse[] = [];
  const onAnswer = (answer: EndpointAnswer, giveUp: () => void): void => {
    const read = readMembers(answer);
    if (!("response" in read)) return;
    rings.push(read.response);
    // A speaker that hears another one is not cut off. One that hears nobody may be the last, so the others get a moment.
    const { members = [], off } = read.response;
    const isEnough =
      off !== undefined || members.filter(({ state }) => state === "alive").length > 1;
    setTimeout(giveUp, isEnough ? 0 : 2000).unref();
  };
  try {
    const node = nodes.slice(0, maxAsked);
    await askSpeakers("members", { ...place, node, onAnswer }, env);
  } catch (error) {
    nothingIfUnreadable(error);
  }
  return rings;
}

export function nothingIfUnreadable(error: unknown): undefined {
  if (!(error instanceof UnreadableError)) throw error;
}

type RingOptions = Pick<PlanOptions, "ring" | "reports">;

/** Whether Nodes or pods show a node that may have lost its speaker lately, or still has it although they say otherwise. */
export function hasDoubtfulNodes(view: ClusterView): boolean {
  const stateOf = nodeStates(view);
  const names = [...(view.speakerPods ?? view.nodes).keys(), ...view.announcers.values()];
  return names.some((name) => !mayHaveSpeaker(stateOf(name)));
}

/** The options of a plan with what the cluster's speakers say, unless `--ring` has said it. */
export async function withRing<Options extends RingOptions & ClusterPlace>(
  view: ClusterView,
  options: Options,
  env: NodeJS.ProcessEnv,
): Promise<Options & RingOptions> {
  if (options.ring !== undefined) return options;
  const names = [...(view.speakerPods?.keys() ?? [])];
  const byObjects = nodeStates(view);
  const running = names.filter((name) => mayHaveSpeaker(byObjects(name)));
  const reports = { rings: await askForRings(running, options, env) };
  const { members, absent } = largestRing(reports.rings);
  const ring = members && ringOf(members, absent);
  const stateOf = nodeStates(view, reports);
  // A part of a divided ring does not show the elections of the other parts.
  const isWhole = names.every((name) => ring?.alive.has(name) || !mayOwnAddresses(stateOf(name)));
  return { ...options, reports, ring: isWhole ? ring : undefined };
}

export interface AskedNodes {
  readonly nodes: ReadonlyMap<string, Node>;
  /** Those whose speakers have not answered, or are waited for. */
  readonly unanswered: ReadonlyMap<string, NodeState>;
}

interface Asked {
  /** `--node`; empty: all. */
  readonly node: readonly string[];
  readonly answered: readonly string[];
  /** By node. */
  readonly errors: ReadonlyMap<string, string>;
  /** Absent: they are asked for if they are needed. */
  readonly rings?: readonly MembersResponse[];
}

/** For the verbs that ask speakers and read no whole cluster. Throws `UnreadableError`. */
export async function readAskedNodes(
  asked: Asked,
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<AskedNodes> {
  const { node: chosen, answered, errors } = asked;
  const listed = await withCluster(place, env, (client) => listKind<Node>(client, "Node", place));
  const nodes = new Map(listed.map((node) => [node.metadata.name, node]));
  const known = new Set(answered);
  const others = [...nodes.keys()].filter(
    (name) => !known.has(name) && (chosen.length === 0 || chosen.includes(name)),
  );
  if (others.length === 0) return { nodes, unanswered: new Map() };
  const pods = await withCluster(place, env, (client) => readSpeakerPods(client, place));
  const speakerPods = speakerPodsByNode(pods);
  const remaining = [...speakerPods.keys()].filter((name) => !known.has(name) && !errors.has(name));
  const rings = asked.rings?.length
    ? asked.rings
    : await askForRings([...answered, ...remaining], place, env);
  const answers = new Map([...errors].map(([name, error]) => [name, { error }]));
  const stateOf = nodeStates({ nodes, speakerPods }, { answers, rings });
  const shown = others.filter((name) => speakerPods.has(name) || stateOf(name).kind === "absent");
  return { nodes, unanswered: new Map(shown.map((name) => [name, stateOf(name)])) };
}

export function failuresByNode(
  failures: readonly { readonly node?: string; readonly error: string }[],
): ReadonlyMap<string, string> {
  return new Map(
    failures.flatMap(({ node, error }) => (node === undefined ? [] : [[node, error]])),
  );
}

/** A line for each node, after an empty one. */
export function unansweredText(unanswered: AskedNodes["unanswered"] = new Map()): string {
  const lines = [...unanswered].map(([name, state]) =>
    printable(`${name}: ${nodeStateDetail(state)}`),
  );
  return lines.length === 0 ? "" : `\n${lines.join("\n")}\n`;
}
