/**
 * `metallb plan`: which address each Service would get, which nodes would announce it, and what a change would break.
 */
import { isError } from "../../model/config/index.ts";
import { printable, ClusterSnapshot } from "../../model/kube/index.ts";
import {
  changeView,
  countUnnamed,
  comparePlans,
  pendingNotes,
  planCluster,
  withNodesOf,
  type Plan,
  type PlanChange,
  type PlanOptions,
} from "../../inspect/plan/index.ts";
import type { CliValues } from "../terminal/command-line.ts";
import { fileFlag, planFlags, planOptions } from "../cluster/plan-flags.ts";
import { findPlace } from "../cluster/find-namespace.ts";
import { hasDoubtfulNodes, withRing } from "../cluster/read-node-states.ts";
import { painter, type Output } from "../terminal/output.ts";
import {
  clusterWord,
  type PlanCase,
  readPlanCases,
  withInputFindings,
} from "../cluster/plan-input.ts";
import { unreadNotes } from "../files/unread-files.ts";
import { planJson } from "../text/plan-json.ts";
import { planText } from "../text/plan-text.ts";
import { outputFlag, UsageError, verbProgram } from "../terminal/verb-program.ts";
import { kubeconfigFlags } from "../cluster/place-flags.ts";

const orders = ["name", "creation", "file"] as const;

const verb = {
  synopsis: "plan -f PATH... [--against PATH|cluster] [flags]",
  examples: ["plan -f pools.yaml -f services/", "plan -f pools.yaml --against cluster"],
  about: `Shows which address each Service of type LoadBalancer would have after a restart of MetalLB, and which
nodes would announce it by layer 2 or BGP. It reads Services, Nodes, EndpointSlices, Namespaces, Secrets and
the configuration, and writes nothing. PATH is a file, a directory, - for standard input, or the word cluster.
With --against it shows what kubectl apply of the files in -f would change there. Objects that -f does not
contain stay, unless --prune is given, and Services keep their addresses.
Exit status 0: nothing is lost; 1: the configuration has errors; 2: something cannot be read;
3: a Service would lose or change its address, or lose its announcing node or a BGP peer.`,
  flags: {
    file: fileFlag,
    against: { type: "string", value: "PATH|cluster", help: "compare with this state" },
    prune: {
      type: "boolean",
      help: "with --against: remove objects that -f does not contain, of the kinds that it has",
    },
    order: {
      type: "string",
      choices: orders,
      help: "order in which Services get addresses; default: name",
    },
    output: outputFlag,
    ...planFlags,
    ...kubeconfigFlags,
  },
} as const;

type Flags = CliValues<typeof verb.flags>;

export const runPlan = verbProgram(verb, async ({ flags, words: [word], env, output }) => {
  if (word !== undefined)
    throw new UsageError(`${JSON.stringify(word)} is no flag: name paths with -f`);
  if (flags.file.length === 0)
    throw new UsageError("what to plan is missing: give -f PATH or -f cluster");
  const outcomes = await work(flags, env);
  (flags.output === "json" ? printJson : printText)(outcomes, output);
  return exitStatus(outcomes);
});

interface Outcome {
  /** The directory of the cluster. */
  readonly name: string;
  readonly notes: readonly string[];
  readonly plan: Plan;
  /** Undefined without `--against`. */
  readonly changes: readonly PlanChange[] | undefined;
  /** Objects of the configuration that stay because the files of `-f` do not contain them. */
  readonly staying?: number;
  /** A file that may have objects that count could not be read. */
  readonly hasGaps?: boolean;
}

async function work(flags: Flags, env: NodeJS.ProcessEnv): Promise<readonly Outcome[]> {
  const order = orders.find((known) => known === flags.order) ?? "name";
  const readsCluster = [...flags.file, flags.against].includes(clusterWord);
  const { namespace } = readsCluster ? await findPlace(flags, env) : flags;
  const snapshot = new ClusterSnapshot();
  const options = { ...(await planOptions({ ...flags, namespace }, env)), order, snapshot };
  const findsNamespace = namespace === undefined;
  const cases = await readPlanCases(flags, { ...options, findsNamespace }, env);
  const { view } = (flags.against === clusterWord ? cases[0]?.before : cases[0]?.given) ?? {};
  const isDoubtful = readsCluster && view !== undefined && hasDoubtfulNodes(view);
  const known = isDoubtful ? await withRing(view, options, env) : options;
  return cases.map((planCase) =>
    outcomeOf(planCase, flags, { ...known, namespace: planCase.given.namespace }),
  );
}

function outcomeOf({ given, before }: PlanCase, flags: Flags, options: PlanOptions): Outcome {
  const { name, notes } = given;
  if (before === undefined) {
    const plan = withInputFindings(planCluster(given.view, options), given);
    const isOfCluster = flags.file.every((source) => source === clusterWord);
    const pending = isOfCluster ? pendingNotes(plan, given.view, options) : [];
    return { name, notes: [...notes, ...pending], plan, changes: undefined };
  }
  const old = planCluster(withNodesOf(before.view, given.view), options);
  const change = { prunes: flags.prune, isPartial: flags.against === clusterWord };
  const view = changeView(before.view, old, given.view, change);
  const plan = withInputFindings(planCluster(view, options), {
    findings: flags.prune ? given.findings : given.findingsOfPart,
    placed: (finding) => before.placed(given.placed(finding)),
  });
  const staying = flags.prune ? 0 : countUnnamed(before.view, given.view);
  const pending = flags.against === clusterWord ? pendingNotes(old, before.view, options) : [];
  const all = [...notes, ...unreadNotes("left out of --against", before.unread), ...pending];
  const hasGaps = [...before.unread, ...given.unread].some(
    ({ unread, severity }) => unread !== undefined && severity === "error",
  );
  return { name, notes: all, plan, changes: comparePlans(old, plan), staying, hasGaps };
}

function printText(outcomes: readonly Outcome[], output: Output): void {
  const shown = new Set<string>();
  for (const [index, { name, notes, plan, changes, staying = 0, hasGaps }] of outcomes.entries()) {
    const heading = painter(output)("bold", `Cluster ${printable(name)}`);
    if (outcomes.length > 1) output.out(`${index === 0 ? "" : "\n"}${heading}\n`);
    for (const note of notes.filter((note) => !shown.has(note))) {
      shown.add(note);
      output.out(`note: ${printable(note)}\n`);
    }
    output.out(planText(plan, changes, output, hasGaps));
    if (staying > 0) output.out(stayingText(staying));
  }
}

/** Several clusters are below `clusters`. The top then has all findings and changes, and no Services. */
function printJson(outcomes: readonly Outcome[], output: Output): void {
  const piecesOf = ({ plan, changes, notes }: Outcome): Iterable<string> =>
    planJson(plan, changes, notes.length > 0 ? [`"notes": ${JSON.stringify(notes)}`] : []);
  const [first] = outcomes;
  if (first !== undefined && outcomes.length === 1) {
    for (const piece of piecesOf(first)) output.out(piece);
    return;
  }
  const clusters = outcomes.map(
    (outcome) => `${JSON.stringify(outcome.name)}: ${[...piecesOf(outcome)].join("")}`,
  );
  const plan = { services: {}, findings: outcomes.flatMap((outcome) => outcome.plan.findings) };
  const changes = first?.changes && outcomes.flatMap((outcome) => outcome.changes ?? []);
  for (const piece of planJson(plan, changes, [`"clusters": {${clusters.join(",")}}`]))
    output.out(piece);
}

function stayingText(count: number): string {
  const what =
    count === 1
      ? "object of the configuration that -f does not name stays"
      : "objects of the configuration that -f does not name stay";
  return `${count} ${what}, as kubectl apply leaves them; --prune plans without.\n`;
}

function exitStatus(outcomes: readonly Outcome[]): number {
  if (outcomes.some(({ plan }) => plan.findings.some(isError))) return 1;
  return outcomes.some(({ changes }) => changes?.some(({ isLoss }) => isLoss)) ? 3 : 0;
}
