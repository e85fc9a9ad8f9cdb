/** `metallb members`: the ring of speakers, as seen by one of them. */
import { askSpeakers, speakerChoiceFlags, type PageAnswer } from "../cluster/ask-speakers.ts";
import { parseCommandLine, type CliValues } from "../terminal/command-line.ts";
import { membersTable, membersText, missedBy } from "./members-text.ts";
import { processOutput, type Output } from "../terminal/output.ts";
import { UnreadableError } from "../files/read-files.ts";
import { pageFailure, pageOfThisNode, pageAfterUrl } from "../cluster/speaker-endpoint.ts";
import type { MembersResponse } from "../../model/speaker-api/index.ts";

export const verb = {
  synopsis: "members [--node NAME]... [--url URL] [flags]",
  about: `Shows the ring of speakers: since when each member is alive, how quickly it answers, its silence limit, and
recent changes with their reasons. The key is never shown.
On a node with a speaker it asks that one. Elsewhere, or with a flag that names a cluster, it asks all speakers
of the cluster through kubectl, and compares their views in a table. --node shows one of them in full.
Exit status 0; 1: a member is suspect or dead; 2: the speaker cannot be asked.`,
  insteadOfWords: pageAfterUrl,
  flags: {
    url: {
      type: "string",
      value: "URL",
      help: `page of a speaker, such as ${pageOfThisNode("members")}`,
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
export async function runMembers(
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
    return await showMembers(parsed.values, env, output);
  } catch (error) {
    if (!(error instanceof UnreadableError)) throw error;
    output.err(`metallb members: ${error.message}\n`);
    return 2;
  }
}

async function showMembers(flags: Flags, env: NodeJS.ProcessEnv, output: Output): Promise<number> {
  const choice = { ...flags, urls: flags.url === undefined ? [] : [flags.url] };
  const { answers, areOfCluster } = await askSpeakers("members", choice, env);
  const read = answers.map(readAnswer);
  const pages = read.flatMap((answer) => ("view" in answer ? answer : []));
  const views = pages.map(({ view }) => view);
  if (flags.output === "json") {
    // For a single named speaker it prints the page unchanged.
    const texts = pages.map(({ text }) => text);
    output.out(areOfCluster ? `${JSON.stringify(views, undefined, 2)}\n` : texts.join(""));
  } else output.out(views.length > 1 ? membersTable(views) : views.map(membersText).join(""));
  const failures = read.flatMap((answer) => ("error" in answer ? answer : []));
  for (const failure of failures) output.err(pageFailure("members", failure));
  if (failures.length > 0) return 2;
  return views.some((view) => missedBy(view, views).length > 0) ? 1 : 0;
}

type Read =
  | { readonly text: string; readonly view: MembersResponse }
  | { readonly from: string; readonly error: string };

function readAnswer(answer: PageAnswer): Read {
  if ("error" in answer) return answer;
  const { from, node, text } = answer;
  try {
    const view = JSON.parse(text) as MembersResponse | null;
    // If gossip is off there are no members.
    return Array.isArray(view?.members) || view?.off !== undefined
      ? { text, view: { ...(node !== undefined && { self: node }), ...view } }
      : { from, error: "the page is not a speaker's" };
  } catch (error) {
    return { from, error: (error as Error).message };
  }
}
