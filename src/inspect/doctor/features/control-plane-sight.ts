/** Makes one picture of the control plane's address from what its pods answer (CP-30). */
import { sortedByName } from "../../../base/index.ts";
import { command } from "../../../model/kube/index.ts";
import type {
  ControlPlaneMember,
  ControlPlaneProblem,
  ControlPlaneStatus,
} from "../../../model/speaker-api/index.ts";

export interface ControlPlaneAnswer {
  readonly node: string;
  /** The name of the mirror pod. Absent for the pod of this machine, which is asked without the cluster. */
  readonly pod?: string;
  /** Those in its manifest. */
  readonly addresses: readonly string[];
  readonly status?: ControlPlaneStatus;
  /** Why there is no status. */
  readonly error?: string;
  /** The user may not forward ports, or the server cannot. That says nothing about the pod. */
  readonly isRefused?: boolean;
}

export interface SeenMember {
  /** The host name, if no Node is known for it. */
  readonly node: string;
  /** By its own word, else by that of the others. `gone`: it does not answer, and no pod that does hears it. */
  readonly state: ControlPlaneMember["state"] | "gone" | "unknown";
  readonly keepsConnections: boolean;
  readonly problems: readonly ControlPlaneProblem[];
  /** Why its pod could not be asked. */
  readonly error: string | null;
}

/** `doctor` and `status` print this as JSON. */
export interface ControlPlaneSight {
  readonly addresses: readonly string[];
  /** Null: no pod has answered. */
  readonly owners: readonly string[] | null;
  readonly members: readonly SeenMember[];
}

/** Undefined without pods. */
export function seeControlPlane(
  answers: readonly ControlPlaneAnswer[] = [],
): ControlPlaneSight | undefined {
  if (answers.length === 0) return undefined;
  const nodeOf = nodeNamer(answers);
  const statuses = answers.flatMap(({ status }) => status ?? []);
  const heard = new Map(
    statuses.flatMap(({ members = [] }) => members).map((member) => [nodeOf(member.name), member]),
  );
  const strangers = [...heard].filter(([name]) => !answers.some(({ node }) => node === name));
  // A member without a known Node may be the pod that does not answer.
  const unheard = heard.size > 0 && strangers.length === 0 ? "gone" : "unknown";
  const members = [
    ...answers.map(({ node, pod, status, error = null }): SeenMember => {
      if (status === undefined) return { ...byOthers(node, heard.get(node), unheard), error };
      const own = status.members?.find(({ name }) => name === status.self);
      return { ...byOthers(node, own, "unknown"), problems: problemsOf(status, own, pod) };
    }),
    ...strangers.map(([name, member]) => byOthers(name, member, "unknown")),
  ];
  // A pod knows best whether its own node has the address.
  const owners = answers.flatMap(({ node, status }) => {
    if (status?.owner === undefined) return [];
    if (status.owner === status.self) return node;
    return statuses.some(({ self }) => self === status.owner) ? [] : nodeOf(status.owner);
  });
  return {
    addresses: [
      ...new Set(answers.flatMap(({ status, addresses }) => status?.addresses ?? addresses)),
    ],
    owners: statuses.length === 0 ? null : [...new Set(owners)].sort(),
    members: sortedByName(members, ({ node }) => node),
  };
}

/** Turns a host name into the name of its Node. For a pod that does not answer, only a similar name shows it. */
export function nodeNamer(answers: readonly ControlPlaneAnswer[]): (host: string) => string {
  const short = (name: string): string => name.toLowerCase().replace(/\..*/, "");
  const silent = answers.filter(({ status }) => status === undefined);
  return (host) => {
    const similar = silent.filter(({ node }) => short(node) === short(host));
    const found =
      answers.find(({ status }) => status?.self === host) ??
      (similar.length === 1 ? similar[0] : similar.find(({ node }) => node === host));
    return found?.node ?? host;
  };
}

function byOthers(
  node: string,
  member: ControlPlaneMember | undefined,
  otherwise: SeenMember["state"],
): SeenMember {
  const keepsConnections = member?.keepsConnections === true;
  return { node, state: member?.state ?? otherwise, keepsConnections, problems: [], error: null };
}

/** An older pod has one sentence, and does not count the state of its API server as a problem. */
function problemsOf(
  { problem, problems = [] }: ControlPlaneStatus,
  own: ControlPlaneMember | undefined,
  pod: string | undefined,
): readonly ControlPlaneProblem[] {
  if (problems.length > 0) return problems;
  const log = pod === undefined ? "its log" : command`kubectl logs -n kube-system ${pod}`;
  if (problem !== undefined)
    return [{ code: "other", message: problem, fix: `correct that; ${log} has more` }];
  return own === undefined || own.state === "ready" ? [] : [problemOfState(own.state)];
}

export function problemOfState(state: string): ControlPlaneProblem {
  return state === "cut-off"
    ? {
        code: state,
        message: "clients cannot reach the node",
        fix: "check its link and its BGP sessions",
      }
    : {
        code: `server-${state}`,
        message: `its API server is ${state}`,
        fix: "start the API server of that node, or correct the error in its log",
      };
}

/** What each pod that answers says about the owner and the members. All say the same, except for a moment. */
export function opinionsOf(answers: readonly ControlPlaneAnswer[]): Map<string, string[]> {
  const nodeOf = nodeNamer(answers);
  const opinions = new Map<string, string[]>();
  for (const { node, status: { owner, members } = {} as Partial<ControlPlaneStatus> } of answers) {
    if (members === undefined) continue;
    const heard = members.map(({ name }) => nodeOf(name)).sort();
    const opinion = `owner ${owner === undefined ? "none" : nodeOf(owner)}, members ${heard.join(", ")}`;
    opinions.set(opinion, [...(opinions.get(opinion) ?? []), node]);
  }
  return opinions;
}

/** Such as `192.0.2.1 is on n1`. */
export function ownerText({ addresses, owners }: ControlPlaneSight): string {
  const is = `${addresses.join(" and ")} ${addresses.length > 1 ? "are" : "is"}`;
  if (owners === null) return `${is} on an unknown node`;
  return `${is} on ${owners.join(" and ") || "none of these nodes"}`;
}

export function memberState({ state, problems, keepsConnections }: SeenMember): string {
  if (state === "ready" && problems.length > 0) return "has a problem";
  return keepsConnections ? `${state}, serves its open connections` : state;
}

/** One line with the owner and all members. */
export function controlPlaneLine(sight: ControlPlaneSight): string {
  const members = sight.members.map((member) => `${member.node} ${memberState(member)}`);
  return `Control plane: ${ownerText(sight)} (${members.join("; ")})`;
}
