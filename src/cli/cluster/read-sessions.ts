/** Reads from the speakers what became of a Service's BGP routes: whether each router was sent the route, and took it. */
import { askSpeakers } from "./ask-speakers.ts";
import type { BgpResponse } from "../../model/speaker-api/index.ts";
import type { ClusterPlace } from "./read-cluster.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { responsesIn } from "./speaker-endpoint.ts";

interface PlannedRoute {
  readonly node: string;
  readonly peer: string;
  readonly prefix: string;
}

/** One planned route, as the speaker of its node reports it. */
export interface RouteReport extends PlannedRoute {
  readonly session: "up" | "down" | "unknown";
  readonly forSeconds: number | null;
  readonly isSent: boolean;
  /** Null: the router does not say. */
  readonly isTaken: true | null;
  /** Why the session is down, or why nothing is known. */
  readonly reason: string | null;
}

/** More prefixes or nodes would make the answer slow, and hide the rest of it. */
const maxNodes = 16;

/** In the order of the routes, of at most 16 nodes. */
export async function readSessions(
  routes: readonly PlannedRoute[],
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<readonly RouteReport[]> {
  const node = [...new Set(routes.map((route) => route.node))].slice(0, maxNodes);
  if (node.length === 0) return [];
  const responses = new Map<string, BgpResponse | string>();
  try {
    const { answers } = await askSpeakers("bgp", { ...place, node }, env);
    for (const answer of answers) {
      const of = answer.node ?? "";
      responses.set(of, "error" in answer ? answer.error : responseIn(answer.text));
    }
  } catch (error) {
    if (!(error instanceof UnreadableError)) throw error;
    for (const name of node) responses.set(name, error.message);
  }
  return routes.flatMap((route) => {
    const response = responses.get(route.node);
    return node.includes(route.node) ? reportOf(route, response ?? "no speaker runs there") : [];
  });
}

function responseIn(text: string): BgpResponse | string {
  try {
    const [response] = responsesIn(text) as readonly (BgpResponse | null)[];
    return response ?? "the page is not a speaker's";
  } catch {
    return "the speaker has no page about its routes, as in earlier versions";
  }
}

/** An evacuation asks about thousands of prefixes, so each list becomes a set once. */
const sets = new WeakMap<readonly string[], ReadonlySet<string>>();

function setOf(prefixes: readonly string[]): ReadonlySet<string> {
  const set = sets.get(prefixes) ?? new Set(prefixes);
  sets.set(prefixes, set);
  return set;
}

function reportOf(
  { node, peer, prefix }: PlannedRoute,
  response: BgpResponse | string,
): RouteReport {
  const route = { node, peer, prefix };
  const nothing = { forSeconds: null, isSent: false, isTaken: null };
  if (typeof response === "string")
    return { ...route, ...nothing, session: "unknown", reason: response };
  const session = response.sessions?.[peer];
  if (session === undefined) {
    const reason = response.off ?? "the speaker has no session with this peer";
    return { ...route, ...nothing, session: "unknown", reason };
  }
  const isUp = session.state === "established";
  return {
    ...route,
    session: isUp ? "up" : "down",
    forSeconds: session.forSeconds,
    isSent: setOf(session.sent).has(prefix),
    isTaken: setOf(session.taken).has(prefix) || null,
    reason: isUp ? (session.notSent ?? null) : (session.lastError ?? null),
  };
}
