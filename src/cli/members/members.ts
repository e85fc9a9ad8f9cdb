/** `metallb members`: the ring of speakers, as seen by one of them. */
import { askSpeakers, speakerChoiceFlags } from "../cluster/ask-speakers.ts";
import { membersTable, membersText, missedBy } from "./members-text.ts";
import { outputFlag, type VerbCall, verbProgram } from "../terminal/verb-program.ts";
import {
  requestFailure,
  endpointOfThisNode,
  endpointAfterUrl,
} from "../cluster/speaker-endpoint.ts";
import {
  failuresByNode,
  readAskedNodes,
  readMembers,
  nothingIfUnreadable,
  unansweredText,
} from "../cluster/read-node-states.ts";

const verb = {
  synopsis: "members [--node NAME]... [--url URL] [flags]",
  examples: ["members", "members --node node2"],
  about: `Shows the ring of speakers: since when each member is alive, how quickly it answers, its silence limit, and
recent changes with their reasons. The key is never shown.
On a node with a speaker it asks that one. Elsewhere, or with a flag that names a cluster, it asks all speakers
of the cluster through kubectl, and compares their views in a table. --node shows one of them in full.
Exit status 0; 1: a member is suspect or dead; 2: the speaker cannot be asked.`,
  insteadOfWords: endpointAfterUrl,
  flags: {
    url: {
      type: "string",
      value: "URL",
      help: `page of a speaker, such as ${endpointOfThisNode("members")}`,
    },
    ...speakerChoiceFlags,
    output: outputFlag,
  },
} as const;

export const runMembers = verbProgram(verb, showMembers);

async function showMembers({ flags, env, output }: VerbCall<typeof verb>): Promise<number> {
  const choice = { ...flags, urls: flags.url === undefined ? [] : [flags.url] };
  const { answers, place } = await askSpeakers("members", choice, env);
  const read = answers.map(readMembers);
  const parsed = read.flatMap((answer) => ("response" in answer ? answer : []));
  const views = parsed.map(({ response }) => response);
  const failures = read.flatMap((answer) => ("error" in answer ? answer : []));
  const answered = views.flatMap(({ self }) => self ?? []);
  const asked = { node: flags.node, answered, errors: failuresByNode(failures), rings: views };
  const known =
    place && failures.length > 0
      ? await readAskedNodes(asked, place, env).catch(nothingIfUnreadable)
      : undefined;
  const { unanswered } = known ?? {};
  if (flags.output === "json") {
    // For a single named speaker it prints the response unchanged.
    const texts = parsed.map(({ text }) => text);
    output.out(place ? `${JSON.stringify(views, undefined, 2)}\n` : texts.join(""));
  } else {
    const text =
      views.length > 1 ? membersTable(views, unanswered) : views.map(membersText).join("");
    output.out(text + unansweredText(unanswered));
  }
  for (const failure of failures) output.err(requestFailure("members", failure, unanswered));
  if (failures.length > 0) return 2;
  return views.some((view) => missedBy(view, views).length > 0) ? 1 : 0;
}
