/** `metallb status`: what speakers do on the LAN and with routers, by their own reports. */
import { hasBgpTrouble } from "./bgp-status-text.ts";
import { hasFrrK8sTrouble, hasFrrTrouble } from "./frr-status-text.ts";
import { askSpeakers, speakerChoiceFlags, type PageAnswer } from "./ask-speakers.ts";
import { parseCommandLine, type CliValues } from "./command-line.ts";
import { processOutput, type Output } from "./output.ts";
import { hasPortTrouble } from "./port-status-text.ts";
import { UnreadableError } from "./read-files.ts";
import { pageFailure, pageOfThisNode, pageAfterUrl, pagesIn } from "./speaker-page.ts";
import {
  hasConfigurationTrouble,
  statusTable,
  statusText,
  type SpeakerView,
} from "./status-text.ts";
import { hasWireTrouble } from "./wire-status-text.ts";

export const verb = {
  synopsis: "status [--node NAME]... [--url URL]... [flags]",
  about: `Shows how speakers answer ARP and NDP: in the kernel or by packet sockets alone, and why; on which interfaces,
for how many addresses, and which frames got no answer. It also shows the wire checks: the owner of each
address, the speaker that checks it, the machines that answer, and address conflicts. For each port that it
checks it shows whether a pod answers, or where the connection ends.
With BGP it shows each session: its state and for how long, the prefixes sent and accepted, and why it is down.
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
  const read = answers.map(readAnswer);
  const views = read.flatMap((answer) => ("views" in answer ? answer.views : []));
  const troubled = views.filter(
    (view) => hasConfigurationTrouble(view) || needsHelp(view) || hasPortTrouble(view.ports),
  );
  if (flags.output === "json") output.out(`${JSON.stringify(views, undefined, 2)}\n`);
  else if (areOfCluster && views.length > 1) {
    output.out([statusTable(views), ...troubled.map(statusText)].join("\n"));
  } else output.out(views.map(statusText).join("\n"));
  const failures = read.flatMap((answer) => ("error" in answer ? answer : []));
  for (const failure of failures) output.err(pageFailure("status", failure));
  if (failures.length > 0) return 2;
  return troubled.length > 0 ? 1 : 0;
}

function needsHelp({ advice, layer2, wire, bgp, frr, frrK8s }: SpeakerView): boolean {
  if (frrK8s !== undefined && hasFrrK8sTrouble(frrK8s)) return true;
  if (frr !== undefined && hasFrrTrouble(frr)) return true;
  if (advice !== undefined || (bgp !== undefined && hasBgpTrouble(bgp))) return true;
  return layer2?.reason === "gave-up" || (wire !== undefined && hasWireTrouble(wire));
}

type Read =
  | { readonly views: readonly SpeakerView[] }
  | { readonly from: string; readonly error: string };

function readAnswer(answer: PageAnswer): Read {
  if ("error" in answer) return answer;
  const { from } = answer;
  try {
    const views = pagesIn(answer.text) as readonly (SpeakerView | null)[];
    const isView = (view: SpeakerView | null): view is SpeakerView => view?.self !== undefined;
    return views.length > 0 && views.every(isView)
      ? { views }
      : { from, error: "the page is not a speaker's" };
  } catch (error) {
    return { from, error: (error as Error).message };
  }
}
