/** Moves the address of the control plane off a node that is evacuated (CP-35). */
import { setTimeout as sleep } from "node:timers/promises";
import { canServe, type PodMember } from "../../announce/control-plane/index.ts";
import { evacuatedSince } from "../../announce/election/index.ts";
import { fieldAt, type Json, tryParseJson } from "../../base/index.ts";
import {
  type ControlPlaneAnswer,
  type ControlPlaneSight,
  memberState,
  nodeNamer,
  ownerText,
  seeControlPlane,
} from "../../inspect/doctor/index.ts";
import type { ClusterView } from "../../inspect/plan/index.ts";
import { conditionStatus, printable } from "../../model/kube/index.ts";
import { requestText } from "../../platform/http/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import { askControlPlane, reachPod } from "../cluster/ask-control-plane.ts";
import type { ClusterAccess } from "../cluster/ask-speakers.ts";
import type { Output } from "../terminal/output.ts";

/** Why the address may stay on the node. */
export interface MoveObstacle {
  readonly reason: string;
  readonly fix: string;
  /** Where the address cannot be moved at all, the addresses of Services still are, as before there was a way. */
  readonly isOnlyNoted?: boolean;
}

export interface ControlPlanePlan {
  /** What was observed, as a line. Empty if the node has no such pod. */
  readonly text: string;
  /** Present if the node is to hand the address over. */
  readonly move?: WantedMove;
  readonly obstacle?: MoveObstacle;
}

interface WantedMove {
  readonly pod: string;
  /** A host name. Undefined: the pod chooses. */
  readonly to: string | undefined;
}

interface Leaving {
  readonly name: string;
  readonly view: ClusterView;
  readonly cluster: ClusterAccess;
}

const what = "the address of the control plane";
const pauseMs = 500;
/** The pod answers within 5 s. */
const moveMs = 7000;

export async function planControlPlane({
  name,
  view,
  cluster,
}: Leaving): Promise<ControlPlanePlan> {
  if (!view.controlPlanePods?.some(({ spec }) => spec?.nodeName === name)) return { text: "" };
  const answers = await askControlPlane(view, cluster);
  const sight = seeControlPlane(answers)!;
  const own = answers.find(({ node }) => node === name)!;
  const text = lineOf(sight);
  if (own.status === undefined) {
    const isDown = conditionStatus(view.nodes.get(name) ?? {}, "Ready") === "Unknown";
    if (isElsewhere(name, sight, answers) || (isDown && sight.owners === null)) return { text };
    const reason = `the pod on ${name} cannot be asked (${own.error})`;
    return { text, obstacle: { reason, fix: "let metallb doctor reach it", isOnlyNoted: true } };
  }
  if (!sight.owners?.includes(name)) return { text };
  if (own.status.problems !== undefined) return planMove(own, answers, view);
  const reason = `the pod on ${name} is of an earlier release, which cannot hand it over`;
  const fix = "replace its file with a new output of metallb manifest control-plane";
  return { text, obstacle: { reason, fix, isOnlyNoted: true } };
}

function lineOf(sight: ControlPlaneSight, more = ""): string {
  return `${printable(`Control plane: ${ownerText(sight)}${more}.`)}\n`;
}

function planMove(
  { node: name, pod = "", status }: ControlPlaneAnswer,
  answers: readonly ControlPlaneAnswer[],
  view: ClusterView,
): ControlPlanePlan {
  const sight = seeControlPlane(answers)!;
  // Only the members that this pod hears can take over. The pods do not know which nodes are evacuated.
  const { self, members = [] } = status!;
  const nodeOf = nodeNamer(answers);
  const isOut = (node: string): boolean => evacuatedSince(view.nodes.get(node)) !== undefined;
  const ready = members.filter((member) => member.name !== self && canServe(member as PodMember));
  const able = ready.filter((member) => !isOut(nodeOf(member.name)));
  const [best] = able.toSorted((a, b) => (a.faults?.length ?? 0) - (b.faults?.length ?? 0));
  if (best !== undefined) {
    const to = able.length < ready.length ? best.name : undefined;
    const nodes = (to === undefined ? able : [best]).map((member) => nodeOf(member.name));
    return {
      text: lineOf(sight, `, and can go to ${nodes.sort().join(" or ")}`),
      move: { pod, to },
    };
  }
  const others = sight.members.flatMap((member) =>
    member.node === name
      ? []
      : `${member.node} ${isOut(member.node) ? "evacuated" : memberState(member)}`,
  );
  const reason = `no other node can serve it (${others.join("; ") || "there is no other pod"})`;
  const fix =
    ready.length > 0 ? "end the evacuation of another node with metallb restore" : anotherNode;
  return { text: lineOf(sight), obstacle: { reason, fix, isOnlyNoted: answers.length === 1 } };
}

const anotherNode = "make another control plane node ready; metallb doctor says what it lacks";

/** An owner whose Node is not known may be this node under another host name. */
function isElsewhere(
  name: string,
  { owners }: ControlPlaneSight,
  answers: readonly ControlPlaneAnswer[],
): boolean {
  const isOther = (owner: string): boolean =>
    owner !== name && answers.some(({ node }) => node === owner);
  return owners !== null && owners.length > 0 && owners.every(isOther);
}

/**
 * Returns why the address may have stayed. Requests to the pods may go through the address itself and break
 * with the move, so only the pods' status afterwards counts, and a move without an answer is asked for again.
 */
export async function moveControlPlane(
  leaving: Leaving & { readonly output: Output; readonly endMs: number },
  move: WantedMove,
): Promise<MoveObstacle | undefined> {
  const { name, view, cluster, output, endMs } = leaving;
  for (let answer: MoveAnswer | undefined; ; await sleep(pauseMs)) {
    answer ??= await requestMove(move, cluster);
    if (answer !== undefined && answer.status !== 200) return refusal(answer);
    const answers = await askControlPlane(view, cluster);
    const sight = seeControlPlane(answers)!;
    const isConfirmed = answers.some(({ node, status }) => status && sight.owners?.includes(node));
    if (isConfirmed && isElsewhere(name, sight, answers)) {
      output.out(movedText(name, sight, answer));
      return undefined;
    }
    if (monotonicMs() < endMs) continue;
    const reason = `no other pod has confirmed the move: ${ownerText(sight)}`;
    return { reason, fix: "correct what metallb doctor finds, and run this again" };
  }
}

interface MoveAnswer {
  readonly status: number | undefined;
  readonly body: Json | undefined;
}

/** Undefined without an answer. */
async function requestMove(
  { pod, to }: WantedMove,
  cluster: ClusterAccess,
): Promise<MoveAnswer | undefined> {
  const query = to === undefined ? "" : `?to=${encodeURIComponent(to)}`;
  const forwarded = await reachPod(pod, cluster);
  if ("error" in forwarded) return undefined;
  return requestText("POST", `${forwarded.origin}/move${query}`, moveMs)
    .then(({ status, text }) => ({ status, body: tryParseJson(text) as Json | undefined }))
    .catch(() => undefined)
    .finally(forwarded.close);
}

function refusal({ status, body }: MoveAnswer): MoveObstacle {
  const error = fieldAt(body, "error");
  return typeof error === "string"
    ? { reason: `its pod refuses the move (${error})`, fix: anotherNode }
    : { reason: `its pod answers with status ${status}`, fix: "correct the error in its log" };
}

function movedText(name: string, sight: ControlPlaneSight, answer: MoveAnswer | undefined): string {
  const isKept =
    fieldAt(answer?.body, "keepsConnections") === true ||
    sight.members.some(({ node, keepsConnections }) => node === name && keepsConnections);
  const open = isKept
    ? `Open connections go on to the API server of ${name} until it stops`
    : `Connections that were open to ${name} may have to be made again`;
  return lineOf(sight, ` now, and returns only if that node fails. ${open}`);
}

export function obstacleText(
  { reason, fix }: MoveObstacle,
  name: string,
  isPreview: boolean,
): string {
  const problem = printable(`${what} may stay on ${name}: ${reason}.`);
  return `metallb evacuate: ${problem}${isPreview ? "" : " No other address was moved."}\nfix: ${fix}; or accept it with --force\n`;
}

/** For an evacuation that goes on all the same. */
export function keptText({ reason, fix }: MoveObstacle, name: string): string {
  return `${printable(`But ${name} may still have ${what}: ${reason}.`)}\nfix: ${fix}\n`;
}
