/** Reads the HTTP endpoints that a speaker serves on its own node. */
import { fetchText } from "../../platform/http/index.ts";
import { mayHaveSpeaker, type NodeState } from "../../inspect/plan/index.ts";
import { printable } from "../../model/kube/index.ts";

const timeoutMs = 5000;

/** The URL of an endpoint of this node's speaker, such as `members`. The chart names another port in the speaker's pod. */
export function endpointOfThisNode(endpoint: string): string {
  return `http://127.0.0.1:${process.env["METALLB_HEALTH_PROBE_PORT"] || 17472}/${endpoint}`;
}

/** The text of the response. Throws if there is no answer within 5 s, or a status other than 200. */
export function fetchResponse(url: string): Promise<string> {
  return fetchText(url, timeoutMs);
}

/** The message for an endpoint that cannot be read, with the fix. For a speaker that does not run, that is the reason. */
export function requestFailure(
  verb: string,
  {
    from,
    node = "",
    error,
  }: { readonly from: string; readonly node?: string; readonly error: string },
  states?: ReadonlyMap<string, NodeState>,
): string {
  const state = states?.get(node);
  const reason = state && !mayHaveSpeaker(state) ? state.evidence : error;
  const fix =
    "run this where a speaker runs (kubectl exec into its pod), or give --url; with --config its page is that of the metrics";
  const more = from.startsWith("http") ? `; ${fix}` : "";
  return `metallb ${verb}: ${printable(`${from}: ${reason}`)}${more}\n`;
}

/** For a word that is not a flag. Otherwise the verb would ignore the URL that the user meant. */
export const endpointAfterUrl = "the page of a speaker is given with --url";

/** A speaker sends one response, but `-o json` of a verb prints a list of them. Throws if the text is not JSON. */
export function responsesIn(text: string): readonly unknown[] {
  return [JSON.parse(text) as unknown].flat();
}
