/** `metallb completion SHELL` prints a script for the shell; `metallb __complete` proposes words to it. */
import { type CliFlags, type CliVerb, flagsOf, readWords } from "../terminal/command-line.ts";
import { completeWords, startingWith, type Completion } from "./complete-words.ts";
import { completionScripts } from "./completion-scripts.ts";
import { processOutput, type Output } from "../terminal/output.ts";
import { type Kind, resourceOf, type Service } from "../../model/kube/index.ts";
import { namespaceOfContext, withCluster } from "../cluster/read-cluster.ts";
import { UnreadableError, UsageError, verbProgram } from "../terminal/verb-program.ts";

const shells = [...completionScripts.keys()];

const verb = {
  synopsis: `completion ${shells.join("|")}`,
  examples: [
    "completion bash > ~/.local/share/bash-completion/completions/metallb",
    "completion fish > ~/.config/fish/completions/metallb.fish",
  ],
  about: `Prints a script with which the shell completes verbs, flags and their values. To load it in each new shell:
  bash: echo 'source <(metallb completion bash)' >> ~/.bashrc
  zsh:  echo 'source <(metallb completion zsh)' >> ~/.zshrc, after the line with compinit
  fish: metallb completion fish > ~/.config/fish/completions/metallb.fish
kubectl completes "kubectl metallb" if kubectl_complete-metallb is on the PATH. The npm package installs it.
Exit status 0; 2: there is no script for this shell.`,
  flags: {},
} as const;

export const runCompletion = verbProgram(verb, ({ words: [shell = "", ...more], output }) => {
  const script = more.length === 0 ? completionScripts.get(shell) : undefined;
  if (script === undefined) throw new UsageError(`name one shell: ${shells.join(", ")}`);
  output.out(script);
  return 0;
});

type Verbs = Readonly<
  Record<string, { readonly summary: string; readonly define?: () => Promise<CliVerb<CliFlags>> }>
>;

/**
 * Prints the proposed words in the format that kubectl expects from its plugins: one line each, with a tab before the
 * description. The last line is `:4`, or `:0` if file names are possible too.
 */
export async function runComplete(
  verbs: Verbs,
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
): Promise<number> {
  const { candidates, takesFiles } = await complete(
    verbs,
    argv.slice(0, -1),
    argv.at(-1) ?? "",
    env,
  );
  const lines = candidates.map(({ text, help }) => (help === "" ? text : `${text}\t${help}`));
  output.out([...lines, takesFiles ? ":0" : ":4", ""].join("\n"));
  return 0;
}

async function complete(
  verbs: Verbs,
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

/** The kind of name: a flag's name, or a word of a usage text. */
const kinds: ReadonlyMap<string, Kind> = new Map([
  ["NAME", "Service"],
  ["namespace", "Namespace"],
  ["metallb-namespace", "Namespace"],
  ["node", "Node"],
  ["NODE", "Node"],
]);

/**
 * Returns no names if the cluster cannot be asked, as an error message would disturb the user's command line. `flags`
 * are the flags typed so far.
 */
async function clusterNames(
  wanted: string,
  flags: Readonly<Record<string, unknown>>,
  env: NodeJS.ProcessEnv,
): Promise<string[]> {
  const kind = kinds.get(wanted);
  if (kind === undefined || flags["file"] !== undefined) return [];
  const given = (name: string): string | undefined => flags[name] as string | undefined;
  const place = { kubeconfig: given("kubeconfig"), context: given("context") };
  try {
    const namespace = given("namespace") || namespaceOfContext(place, env) || "default";
    const ref = resourceOf(kind, kind === "Service" ? namespace : undefined);
    const { items } = await withCluster(place, env, (client) => client.list<Service>(ref));
    const offered = items.filter(({ spec }) => kind !== "Service" || spec?.type === "LoadBalancer");
    return offered.map(({ metadata }) => metadata.name);
  } catch (error) {
    if (error instanceof UnreadableError) return [];
    throw error;
  }
}
