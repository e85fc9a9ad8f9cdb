/** `metallb doctor`: faults of Services, speakers, the cluster and its nodes, each with the command that fixes it. */
import { formatJson } from "../../base/index.ts";
import {
  seeControlPlane,
  type SetupFinding,
  type SkippedChecks,
} from "../../inspect/doctor/index.ts";
import type { CliValues } from "../terminal/command-line.ts";
import { doctorText } from "./doctor-text.ts";
import { painter, type Output } from "../terminal/output.ts";
import { askOwnPod } from "../cluster/ask-control-plane.ts";
import { findKubeconfig } from "../cluster/read-cluster.ts";
import {
  examineRead,
  readClusterSetup,
  readNodeSetup,
  type ReadSetup,
} from "../cluster/read-setup.ts";
import { endpointAfterUrl, endpointOfThisNode } from "../cluster/speaker-endpoint.ts";
import { outputFlag, verbProgram } from "../terminal/verb-program.ts";
import { placeFlags } from "../cluster/place-flags.ts";

const verb = {
  synopsis: "doctor [flags]",
  examples: ["doctor", "doctor --context staging -o json"],
  about: `Says whether all is well. It looks at the Services, at all that the speakers report (metallb status), and at the
setup of the cluster and its nodes: a Service without an address or an endpoint, a port that is not reached, an
address conflict, a BGP session that is down, kube-proxy without strictARP, a closed gossip port, and more. Each
finding has what was read, and the command or edit that fixes it.
With a kubeconfig it reads the cluster, and asks all speakers and the pods of the control plane's address through
kubectl. Without one, as on a node, it checks that node.
It changes nothing: the webhooks are tried by a dry run.
Exit status 0: all was examined, and nothing found; 1: there are findings; 2: there are none, but a part could
not be examined.`,
  insteadOfWords: endpointAfterUrl,
  flags: {
    url: {
      type: "string",
      value: "URL",
      help: `check the node of this speaker only; its page, such as ${endpointOfThisNode("node")}`,
    },
    ...placeFlags,
    output: outputFlag,
  },
} as const;

type Flags = CliValues<typeof verb.flags>;

export const runDoctor = verbProgram(verb, async ({ flags, env, output }) =>
  report(await readSetup(flags, env), flags, output),
);

/** Returns the exit status. */
function report(read: ReadSetup, flags: Flags, output: Output): number {
  const { facts } = read;
  const { findings, skipped, notes, isLimited } = examineRead(read);
  const controlPlane = seeControlPlane(facts.controlPlane);
  const isRead = [facts.cluster, facts.nodes[0], controlPlane].some(Boolean);
  // Who asks about one node does not miss the cluster.
  const node = flags.url === undefined ? undefined : facts.nodes[0]?.self;
  const isComplete = skipped.every(
    ({ subject }) => node !== undefined && subject.kind === "cluster",
  );
  const result = findings.length > 0 ? "faults" : isComplete ? "ok" : "incomplete";
  const namespace = facts.cluster?.namespace ?? null;
  const isJson = flags.output === "json";
  output[isRead || isJson ? "out" : "err"](
    isJson
      ? `${formatJson({ result, namespace, findings: findings.map(withAllKeys), skipped: skipped.map(withoutSubject), notes, ...(controlPlane && { controlPlane }) })}\n`
      : doctorText(
          { findings, skipped, notes, isComplete, node, isLimited, controlPlane },
          painter(output),
        ),
  );
  return { ok: 0, faults: 1, incomplete: 2 }[result];
}

async function readSetup(flags: Flags, env: NodeJS.ProcessEnv): Promise<ReadSetup> {
  const { url, namespace, kubeconfig, context } = flags;
  const namesCluster = [namespace, kubeconfig, context].some(Boolean);
  const isForNode = url !== undefined || (!namesCluster && findKubeconfig(env) === undefined);
  const read = await (isForNode ? readNodeSetup(url, env) : readClusterSetup(flags, env));
  if (read.facts.cluster !== undefined || url !== undefined || context) return read;
  // The address of the control plane may be the reason why the cluster cannot be read.
  return { ...read, facts: { ...read.facts, controlPlane: await askOwnPod() } };
}

type PrintedKey =
  | "code"
  | "severity"
  | "object"
  | "evidence"
  | "message"
  | "fix"
  | "details"
  | "example";

/** Scripts find every key in every finding. */
function withAllKeys(finding: SetupFinding): Readonly<Record<PrintedKey, string | null>> {
  const {
    code,
    severity,
    object,
    evidence,
    message,
    fix,
    details = null,
    example = null,
  } = finding;
  return { code, severity, object, evidence, message, fix, details, example };
}

function withoutSubject({ subject: _, ...printed }: SkippedChecks): Omit<SkippedChecks, "subject"> {
  return printed;
}
