/** `metallb status`: what speakers do on the LAN and with routers, by their own reports. */
import { evacuatedSince } from "../../announce/election/index.ts";
import { controlPlaneFaults, seeControlPlane, statusFindings } from "../../inspect/doctor/index.ts";
import {
  type AskedSpeakers,
  askSpeakers,
  NoSpeakersError,
  speakerChoiceFlags,
} from "../cluster/ask-speakers.ts";
import {
  type AskedNodes,
  failuresByNode,
  readAskedNodes,
  unansweredText,
} from "../cluster/read-node-states.ts";
import { hasStatus } from "../../platform/kube/index.ts";
import {
  outputFlag,
  UnreadableError,
  type VerbCall,
  verbProgram,
} from "../terminal/verb-program.ts";
import { readStatus } from "../cluster/read-status.ts";
import {
  requestFailure,
  endpointOfThisNode,
  endpointAfterUrl,
} from "../cluster/speaker-endpoint.ts";
import { controlPlaneText, readControlPlane } from "./control-plane-status.ts";
import { evacuationText, statusTable, statusText } from "./status-text.ts";

const verb = {
  synopsis: "status [--node NAME]... [--url URL]... [flags]",
  examples: ["status", "status --node node2 -o json"],
  about: `Shows how speakers answer ARP and NDP: in the kernel or by packet sockets alone, and why; on which interfaces,
for how many addresses, and which frames got no answer. It also shows the wire checks: the owner of each
address, the speaker that checks it, the machines that answer, and address conflicts. For each port that it
checks it shows whether a pod answers, or where the connection ends.
With BGP it shows each session: its state and for how long, the prefixes sent and accepted, and why it is down.
It names the nodes that are down, evacuated or without their speaker, and shows the control plane's address with its
owner and its pods.
On a node with a speaker it asks that one. Elsewhere, or with a flag that names a cluster, it asks all speakers
of the cluster through kubectl. A table shows them, with details of those that have a problem.
Exit status 0; 1: a speaker is not ready, or refuses the configuration or a part of it, the responder in its kernel
has failed, a kernel answers for other nodes' addresses, a wire or port check found a problem, a BGP session is
down, or the control plane's address has a problem; 2: a speaker cannot be asked.`,
  insteadOfWords: endpointAfterUrl,
  flags: {
    url: {
      type: "string",
      multiple: true,
      value: "URL",
      help: `page of a speaker, such as ${endpointOfThisNode("status")}; once for each speaker`,
    },
    ...speakerChoiceFlags,
    output: outputFlag,
  },
} as const;

type Call = VerbCall<typeof verb>;

export const runStatus = verbProgram(verb, showStatus);

async function showStatus(call: Call): Promise<number> {
  const { flags, env, output } = call;
  const choice = { ...flags, urls: flags.url };
  const speakers = await askSpeakers("status", choice, env).catch((error: unknown) => {
    if (error instanceof NoSpeakersError) return error;
    throw error;
  });
  const pods = flags.url.length > 0 ? [] : await readControlPlane(speakers.place, flags.node, env);
  const controlPlane = seeControlPlane(pods);
  const faults = controlPlaneFaults(pods);
  const isJson = flags.output === "json";
  const withPod = <View extends { readonly self: string }>(view: View) =>
    pods.some(({ node }) => node === view.self) ? { ...view, controlPlane } : view;
  let status = 0;
  if (!(speakers instanceof NoSpeakersError)) status = await showSpeakers(speakers, call, withPod);
  else if (controlPlane === undefined) throw speakers;
  else if (isJson) output.out(jsonText(pods.map(({ node }) => withPod({ self: node }))));
  if (controlPlane !== undefined && !isJson)
    output.out(
      (speakers instanceof NoSpeakersError ? "" : "\n") + controlPlaneText(controlPlane, faults),
    );
  // Without speakers and without an answer, nothing was examined.
  if (speakers instanceof NoSpeakersError && controlPlane?.owners === null) return 2;
  return Math.max(status, faults.length > 0 ? 1 : 0);
}

const jsonText = (views: readonly object[]): string => `${JSON.stringify(views, undefined, 2)}\n`;

async function showSpeakers(
  { answers, place }: AskedSpeakers,
  call: Call,
  forJson: (view: { readonly self: string }) => object,
): Promise<number> {
  const { flags, env, output } = call;
  const read = answers.map(readStatus);
  const failures = read.flatMap((answer) => ("error" in answer ? answer : []));
  const responses = read.flatMap((answer) => ("response" in answer ? answer.response : []));
  const answered = responses.map(({ self }) => self);
  const asked = { node: flags.node, answered, errors: failuresByNode(failures) };
  const { nodes, unanswered } = place
    ? await readAskedNodes(asked, place, env).catch((error) => withoutNodes(error, call))
    : noNodes;
  const evacuated = evacuationsOf(nodes, flags.node);
  const views = responses.map((view) => {
    const { self, evacuatedSince: since = evacuated.get(self) } = view;
    if (since !== undefined) evacuated.set(self, since);
    return { ...view, evacuatedSince: since };
  });
  const withFindings = views.filter((view) => statusFindings(view).length > 0);
  if (flags.output === "json") output.out(jsonText(views.map(forJson)));
  else if (place && views.length + unanswered.size > 1) {
    output.out([statusTable(views, unanswered), ...withFindings.map(statusText)].join("\n"));
  } else output.out(views.map(statusText).join("\n"));
  if (flags.output !== "json") output.out(unansweredText(unanswered));
  if (flags.output !== "json" && evacuated.size > 0) output.out(`\n${evacuationText(evacuated)}`);
  for (const failure of failures) output.err(requestFailure("status", failure, unanswered));
  if (failures.length > 0) return 2;
  return withFindings.length > 0 ? 1 : 0;
}

const noNodes: AskedNodes = { nodes: new Map(), unanswered: new Map() };

/** The speakers have answered, and the Nodes do not change the exit status (ST-63). */
function withoutNodes(error: unknown, { output }: Call): AskedNodes {
  if (!(error instanceof UnreadableError)) throw error;
  const isRefused = hasStatus(error.cause, 403) || hasStatus(error.cause, 404);
  const missing = "evacuated nodes without a speaker are not shown";
  if (!isRefused) output.err(`metallb status: ${missing}: ${error.message}\n`);
  return noNodes;
}

/** By node, the time of its evacuation. Such a node is often switched off, so that its speaker cannot tell. */
function evacuationsOf(nodes: AskedNodes["nodes"], chosen: readonly string[]): Map<string, string> {
  return new Map(
    [...nodes].flatMap(([name, node]) => {
      const since = evacuatedSince(node);
      const isAsked = chosen.length === 0 || chosen.includes(name);
      return since !== undefined && isAsked ? [[name, since] as const] : [];
    }),
  );
}
