/** `metallb doctor`: faults in the setup of a cluster and its nodes, each with the command that fixes it. */
import { examineSetup, type SetupFinding, setupNotes } from "../doctor/index.ts";
import { formatJson } from "../kube/index.ts";
import { parseCommandLine, type CliValues } from "./command-line.ts";
import { doctorText } from "./doctor-text.ts";
import { painter, processOutput, type Output } from "./output.ts";
import { namespaceFlag } from "./find-namespace.ts";
import { kubeconfigFlags } from "./plan-flags.ts";
import { findKubeconfig } from "./read-cluster.ts";
import { readClusterSetup, readNodeSetup } from "./read-setup.ts";
import { pageAfterUrl, pageOfThisNode } from "./speaker-page.ts";

export const verb = {
  synopsis: "doctor [flags]",
  about: `Looks for faults in the setup of the cluster and its nodes that keep clients from Services, such as
kube-proxy without strictARP, a closed gossip port, or a pool with the address of the router. Each finding has
what was read, and the command or edit that fixes it.
With a kubeconfig it reads the cluster and asks all speakers through kubectl. Without one, as on a node, it
checks that node. It changes nothing.
Exit status 0: nothing was found; 1: there are findings; 2: nothing could be read.`,
  insteadOfWords: pageAfterUrl,
  flags: {
    url: {
      type: "string",
      value: "URL",
      help: `check the node of this speaker only; its page, such as ${pageOfThisNode("node")}`,
    },
    namespace: namespaceFlag,
    ...kubeconfigFlags,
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
export async function runDoctor(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
): Promise<number> {
  const parsed = parseCommandLine(verb, argv);
  if (!parsed.ok) {
    (parsed.exitCode === 0 ? output.out : output.err)(parsed.text);
    return parsed.exitCode;
  }
  const { facts, skipped } = await readSetup(parsed.values, env);
  const isRead = facts.cluster !== undefined || facts.nodes.length > 0;
  const findings = examineSetup(facts);
  const notes = setupNotes(facts);
  const isJson = parsed.values.output === "json";
  output[isRead || isJson ? "out" : "err"](
    isJson
      ? `${formatJson({ findings: findings.map(withAllKeys), skipped, notes })}\n`
      : doctorText({ findings, skipped, notes, isRead }, painter(output)),
  );
  if (!isRead) return 2;
  return findings.length > 0 ? 1 : 0;
}

function readSetup(flags: Flags, env: NodeJS.ProcessEnv): ReturnType<typeof readClusterSetup> {
  const { url, namespace, kubeconfig, context } = flags;
  const namesCluster = [namespace, kubeconfig, context].some(Boolean);
  const isForNode = url !== undefined || (!namesCluster && findKubeconfig(env) === undefined);
  if (isForNode) return readNodeSetup(url, env);
  const place = { namespace: namespace || "metallb-system", kubeconfig, context };
  return readClusterSetup(place, env);
}

/** Scripts find every key in every finding. */
function withAllKeys(finding: SetupFinding): Readonly<Record<keyof SetupFinding, string | null>> {
  const { code, severity, object, evidence, message, fix, example = null } = finding;
  return { code, severity, object, evidence, message, fix, example };
}
