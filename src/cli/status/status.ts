/** `metallb status`: what speakers do on the LAN and with routers, by their own reports. */
import { evacuatedSince, excludeLabel } from "../../announce/election/index.ts";
import type { Node } from "../../model/kube/index.ts";
import { askSpeakers, speakerChoiceFlags } from "../cluster/ask-speakers.ts";
import { parseCommandLine, type CliValues } from "../terminal/command-line.ts";
import { nothingIfRefused } from "../cluster/find-namespace.ts";
import { processOutput, type Output } from "../terminal/output.ts";
import { withCluster } from "../cluster/read-cluster.ts";
import { UnreadableError } from "../files/read-files.ts";
import { readStatus } from "./read-status.ts";
import { pageFailure, pageOfThisNode, pageAfterUrl } from "../cluster/speaker-endpoint.ts";
import { statusFindings } from "./status-findings.ts";
import { evacuationText, statusTable, statusText } from "./status-text.ts";

export const verb = {
  synopsis: "status [--node NAME]... [--url URL]... [flags]",
  about: `Shows how speakers answer ARP and NDP: in the kernel or by packet sockets alone, and why; on which interfaces,
for how many addresses, and which frames got no answer. It also shows the wire checks: the owner of each
address, the speaker that checks it, the machines that answer, and address conflicts. For each port that it
checks it shows whether a pod answers, or where the connection ends.
With BGP it shows each session: its state and for how long, the prefixes sent and accepted, and why it is down.
It names the nodes that are evacuated.
On a node with a speaker it asks that one. Elsewhere, or with a flag that names a cluster, it asks all speakers
of the cluster through kubectl. A table shows them, with details of those that have a problem.
Exit status 0; 1: a speaker is not ready, or refuses the configuration or a part of it, the responder in its kernel
has failed, a kernel answers for other nodes' addresses, a wire or port check found a problem, or a BGP session is
down; 2: a speaker cannot be asked.`,
  insteadOfWords: pageAfterUrl,
  flags: {
    url: {
      type: "string",
      multiple: true,
      value: "URL",
      help: `page of a speaker, such as ${pageOfThisNode("status")}; once for each speaker`,
    },
    ...speakerChoiceFlags,
    output: {
      type: "string",
      short: "o",
      choices: ["text", "json"],
      help: "output format; default: text",
    },
  },
} as const;

type Flags = CliValues<typeof verb.flags>;

/** Returns the exit status. */
export async function runStatus(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
): Promise<number> {
  const parsed = parseCommandLine(verb, argv);
  if (!parsed.ok) {
    (parsed.exitCode === 0 ? output.out : output.err)(parsed.text);
    return parsed.exitCode;
  }
  try {
    return await showStatus(parsed.values, env, output);
  } catch (error) {
    if (!(error instanceof UnreadableError)) throw error;
    output.err(`metallb status: ${error.message}\n`);
    return 2;
  }
}

async function showStatus(flags: Flags, env: NodeJS.ProcessEnv, output: Output): Promise<number> {
  const choice = { ...flags, urls: flags.url };
  const { answers, areOfCluster } = await askSpeakers("status", choice, env);
  const read = answers.map(readStatus);
  const evacuated = areOfCluster ? await readEvacuated(flags, env) : new Map<string, string>();
  const views = read
    .flatMap((answer) => ("views" in answer ? answer.views : []))
    .map((view) => {
      const { self = "", evacuatedSince: since = evacuated.get(self) } = view;
      if (since !== undefined) evacuated.set(self, since);
      return { ...view, evacuatedSince: since };
    });
  const withFindings = views.filter((view) => statusFindings(view).length > 0);
  if (flags.output === "json") output.out(`${JSON.stringify(views, undefined, 2)}\n`);
  else if (areOfCluster && views.length > 1) {
    output.out([statusTable(views), ...withFindings.map(statusText)].join("\n"));
  } else output.out(views.map(statusText).join("\n"));
  if (flags.output !== "json" && evacuated.size > 0) output.out(`\n${evacuationText(evacuated)}`);
  const failures = read.flatMap((answer) => ("error" in answer ? answer : []));
  for (const failure of failures) output.err(pageFailure("status", failure));
  if (failures.length > 0) return 2;
  return withFindings.length > 0 ? 1 : 0;
}

/** By node, the time of its evacuation. Such a node is often switched off, so that its speaker cannot tell. */
async function readEvacuated(flags: Flags, env: NodeJS.ProcessEnv): Promise<Map<string, string>> {
  const ref = { group: "", version: "v1", plural: "nodes" };
  const { items } = await withCluster({ ...flags, namespace: "" }, env, (client) =>
    client.list<Node>(ref, { labelSelector: excludeLabel }).catch(nothingIfRefused),
  );
  return new Map(
    items.flatMap((node) => {
      const [{ name }, since] = [node.metadata, evacuatedSince(node)];
      const isAsked = flags.node.length === 0 || flags.node.includes(name);
      return since !== undefined && isAsked ? [[name, since] as const] : [];
    }),
  );
}
