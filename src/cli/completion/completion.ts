/** `metallb completion SHELL` prints a script for the shell; `metallb __complete` proposes words to it. */
import { clusterNames } from "./cluster-names.ts";
import { flagsOf, misused, parseCommandLine, readWords } from "../terminal/command-line.ts";
import { completeWords, startingWith, type Completion } from "./complete-words.ts";
import { completionScripts } from "./completion-scripts.ts";
import { processOutput, type Output } from "../terminal/output.ts";
import { verbs } from "../verbs.ts";

const shells = [...completionScripts.keys()];

export const verb = {
  synopsis: `completion ${shells.join("|")}`,
  about: `Prints a script with which the shell completes verbs, flags and their values. To load it in each new shell:
  bash: echo 'source <(metallb completion bash)' >> ~/.bashrc
  zsh:  echo 'source <(metallb completion zsh)' >> ~/.zshrc, after the line with compinit
  fish: metallb completion fish > ~/.config/fish/completions/metallb.fish
kubectl completes "kubectl metallb" if kubectl_complete-metallb is on the PATH. The npm package installs it.
Exit status 0; 2: there is no script for this shell.`,
  flags: {},
} as const;

/** Returns the exit status. */
export function runCompletion(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
): number {
  const parsed = parseCommandLine(verb, argv);
  const [shell = "", ...more] = parsed.ok ? parsed.words : [];
  const script = more.length === 0 ? completionScripts.get(shell) : undefined;
  if (parsed.ok && script !== undefined) {
    output.out(script);
    return 0;
  }
  const answer = parsed.ok ? misused(verb, `name one shell: ${shells.join(", ")}`) : parsed;
  (answer.exitCode === 0 ? output.out : output.err)(answer.text);
  return answer.exitCode;
}

/**
 * Prints the proposed words in the format that kubectl expects from its plugins: one line each, with a tab before the
 * description. The last line is `:4`, or `:0` if file names are possible too.
 */
export async function runComplete(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
): Promise<number> {
  const { candidates, takesFiles } = await complete(argv.slice(0, -1), argv.at(-1) ?? "", env);
  const lines = candidates.map(({ text, help }) => (help === "" ? text : `${text}\t${help}`));
  output.out([...lines, takesFiles ? ":0" : ":4", ""].join("\n"));
  return 0;
}

async function complete(
  [name, ...words]: readonly string[],
  last: string,
  env: NodeJS.ProcessEnv,
): Promise<Completion> {
  if (name === undefined || (name === "help" && words.length === 0)) {
    const known = Object.entries(verbs).map(([text, { summary }]) => ({ text, help: summary }));
    return { candidates: startingWith(last, known), takesFiles: false };
  }
  const definition = Object.hasOwn(verbs, name) ? await verbs[name]?.define?.() : undefined;
  if (definition === undefined) return { candidates: [], takesFiles: true };
  const completion = completeWords(definition, words, last);
  const { wanted = "", start = "" } = completion;
  // Only verbs with this flag can ask a cluster.
  if (definition.flags["context"] === undefined) return completion;
  const { values } = readWords(flagsOf(definition), words);
  const names = await clusterNames(wanted, values, env);
  const known = startingWith(
    start,
    names.map((text) => ({ text, help: "" })),
  );
  return { ...completion, candidates: [...completion.candidates, ...known] };
}
