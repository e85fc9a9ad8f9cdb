/** Faults that the pods of the control plane's address report, or that their answers show together (CP-31). */
import { isNotReady } from "../../../announce/election/index.ts";
import { listed } from "../../../model/features/index.ts";
import { isReady } from "../../../model/kube/index.ts";
import type { ControlPlaneProblem } from "../../../model/speaker-api/index.ts";
import { forSetup, type SetupFault } from "../check.ts";
import { examinedStates } from "../nodes/examined-nodes.ts";
import { aboutAddress, aboutNodes, type SetupFacts } from "../setup-finding.ts";
import {
  type ControlPlaneAnswer,
  type ControlPlaneSight,
  opinionsOf,
  ownerText,
  problemOfState,
  seeControlPlane,
  type SeenMember,
} from "./control-plane-sight.ts";

export const controlPlaneReports = forSetup([
  {
    code: "DOC-50",
    title:
      "The address of the control plane has no owner or several, or one of its pods has a problem",
    needs: ["controlPlane"],
    find: (facts) => controlPlaneFaults(facts.controlPlane, (node) => isReported(node, facts)),
  },
]);

/** DOC-19 names a node with a speaker that is down, and DOC-49 a pod that is not Ready on a node that is. */
function isReported(name: string, facts: SetupFacts): boolean {
  const { nodes, speakerPods, controlPlanePods } = facts.cluster?.view ?? {};
  const node = nodes?.get(name);
  if (speakerPods?.has(name) && ["down", "silent"].includes(examinedStates(facts)(name).kind))
    return true;
  const pod = controlPlanePods?.find(({ spec }) => spec?.nodeName === name);
  return pod !== undefined && !isReady(pod) && !(node && isNotReady(node));
}

/** `isKnown`: another finding says why the pod of this node does not answer. */
export function controlPlaneFaults(
  answers: readonly ControlPlaneAnswer[] = [],
  isKnown: (node: string) => boolean = () => false,
): SetupFault[] {
  const sight = seeControlPlane(answers);
  if (sight === undefined) return [];
  const silent = sight.members.filter(
    ({ node }) =>
      !answers.some((answer) => answer.node === node && answer.status) && !isKnown(node),
  );
  const problems = sight.members.flatMap(({ node, problems: own }) =>
    own.map((it) => ({ node, ...it })),
  );
  const together = ownershipFault(answers, sight);
  const isNoneAble =
    sight.owners?.length === 0 && sight.members.every(({ state }) => state !== "ready");
  const causes =
    together === undefined ? [] : problems.filter(({ code }) => isNoneAble || !ofServer.has(code));
  // Pods that report the same code have mostly one cause, such as two keys or a lost etcd.
  const others = Map.groupBy(
    problems.filter((problem) => !causes.includes(problem)),
    ({ code, message }) => (code === "other" ? message : code),
  );
  return [
    ...(together === undefined ? [] : [withCauses(together, causes)]),
    ...[...others.values()].map(reportedFault),
    ...silent.flatMap(silentMember),
  ];
}

/** While some node is ready, these change which one is the owner, and not how many are. */
const ofServer = new Set([
  "server-down",
  "server-unready",
  "certificate",
  "port-closed",
  "no-credentials",
  "address-not-served",
]);

type NodeProblems = readonly (ControlPlaneProblem & { readonly node: string })[];

function reportedFault(problems: NodeProblems): SetupFault {
  const { code, message } = problems[0]!;
  const isAlike = problems.every((problem) => problem.message === message);
  return {
    severity: "error",
    ...aboutNodes([...new Set(problems.map(({ node }) => node))]),
    evidence: isAlike ? `the pod of the control plane's address reports ${code}` : byNode(problems),
    message,
    fix: fixesOf(problems),
  };
}

function withCauses(fault: SetupFault, causes: NodeProblems): SetupFault {
  if (causes.length === 0) return fault;
  return { ...fault, evidence: `${byNode(causes)}; ${fault.evidence}`, fix: fixesOf(causes) };
}

function byNode(problems: NodeProblems): string {
  return [...Map.groupBy(problems, ({ message }) => message)]
    .map(([message, some]) => `${listed(some.map(({ node }) => node))}: ${message}`)
    .join("; ");
}

function fixesOf(problems: NodeProblems): string {
  return [...new Set(problems.map(({ fix }) => fix))].join("; ");
}

function silentMember({ node, state, error }: SeenMember): SetupFault[] {
  if (state === "ready" || state === "unknown") return [];
  const { message, fix } =
    state === "gone"
      ? {
          message: "the node cannot take the address of the control plane",
          fix: "start the node; if it runs, read the log of its pod metallb-control-plane",
        }
      : problemOfState(state);
  const seen = state === "gone" ? "no other pod hears it" : `the other pods see it as ${state}`;
  const evidence = error === null ? seen : `${seen}, and it could not be asked: ${error}`;
  return [{ severity: "error", ...aboutNodes([node]), evidence, message, fix }];
}

function ownershipFault(
  answers: readonly ControlPlaneAnswer[],
  sight: ControlPlaneSight,
): SetupFault | undefined {
  const { addresses, owners } = sight;
  const opinions = opinionsOf(answers);
  // Pods with different addresses form rings of their own, which is DOC-49.
  const isOneRing = new Set(answers.map((answer) => answer.addresses.join())).size === 1;
  if (owners === null || !isOneRing || (owners.length === 1 && opinions.size <= 1))
    return undefined;
  const said = [...opinions].map(([opinion, nodes]) => `by ${listed(nodes)}: ${opinion}`);
  const fault = {
    severity: "error",
    ...aboutAddress(addresses[0] ?? ""),
    evidence: [ownerText(sight), ...said].join("; "),
  } as const;
  if (owners.length === 0) {
    const message =
      "the address of the control plane has no owner among the pods that were heard, so clients may reach no API server";
    return {
      ...fault,
      message,
      fix: "let one API server become ready; if one is, read the logs of the pods metallb-control-plane in kube-system",
    };
  }
  return {
    ...fault,
    message:
      owners.length > 1
        ? `the address of the control plane has ${owners.length} owners, so connections to it break`
        : "the pods of the control plane's address disagree, so it may not fail over",
    fix: "let the pods reach each other: open their gossip ports (7947 and 7948), give them the same key file, and without multicast list the nodes in --nodes",
  };
}
