/** Asks the static pods that hold the address of the control plane (CP-30). */
import { setTimeout as sleep } from "node:timers/promises";
import { tryParseJson } from "../../base/index.ts";
import {
  type ControlPlaneAnswer,
  opinionsOf,
  seeControlPlane,
} from "../../inspect/doctor/index.ts";
import {
  conditionStatus,
  controlPlaneAddresses,
  controlPlanePod,
  type KubePod,
  type Node,
} from "../../model/kube/index.ts";
import { isControlPlaneStatus } from "../../model/speaker-api/index.ts";
import { fetchText } from "../../platform/http/index.ts";
import { monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { ClusterAccess } from "./ask-speakers.ts";
import { forwardPort, type ForwardedPort, kubectlPlace } from "./port-forward.ts";

const port = "17474";
const answerMs = 3000;
/** A pod on a node that seems dead gets so much longer than the last one that has answered. */
const slackMs = 1500;
/** Answers that were given during a move contradict each other. */
const againAfterMs = 1000;

type AskedPod = Required<Pick<ControlPlaneAnswer, "node" | "pod" | "addresses">>;

interface ListedPods {
  readonly controlPlanePods?: readonly KubePod[] | undefined;
  readonly nodes: ReadonlyMap<string, Node>;
}

/** One answer for each pod. Never rejects. */
export async function askControlPlane(
  pods: ListedPods,
  cluster: ClusterAccess,
): Promise<readonly ControlPlaneAnswer[]> {
  const first = await askOnce(pods, cluster);
  if (areSettled(first)) return first;
  await sleep(againAfterMs);
  return Promise.all(
    first.map(async (answer) => (answer.status ? askPod(answer as AskedPod, cluster) : answer)),
  );
}

/** Whether those that have answered agree on one owner. */
export function areSettled(answers: readonly ControlPlaneAnswer[]): boolean {
  return (seeControlPlane(answers)?.owners?.length ?? 1) === 1 && opinionsOf(answers).size <= 1;
}

/** A request is given up only if it is late and something else speaks against its node, as with speakers (ST-66). */
async function askOnce(
  { controlPlanePods = [], nodes }: ListedPods,
  cluster: ClusterAccess,
): Promise<ControlPlaneAnswer[]> {
  const answers: ControlPlaneAnswer[] = [];
  const waiting = new Map<string, AbortController>();
  const timers = new NamedTimers<string>((node) => waiting.get(node)?.abort());
  const beganMs = monotonicMs();
  const isLost = (node: string): boolean =>
    conditionStatus(nodes.get(node) ?? {}, "Ready") === "Unknown";
  const limitOthers = (): void => {
    const statuses = answers.flatMap(({ status }) => status ?? []);
    const members = statuses.flatMap((status) => status.members ?? []);
    const hasRing = members.every(({ name }) => statuses.some(({ self }) => self === name));
    for (const node of waiting.keys())
      if (isLost(node) || (members.length > 0 && hasRing))
        timers.set(node, slackMs + monotonicMs() - beganMs);
  };
  const ask = async (object: KubePod): Promise<ControlPlaneAnswer> => {
    const { metadata, spec, status: { phase = "Running" } = {} } = object;
    const addresses = controlPlaneAddresses(object).map(formatAddress);
    const pod = { node: spec?.nodeName ?? "", pod: metadata.name, addresses };
    if (phase !== "Running") return { ...pod, error: `its pod is ${phase}` };
    const ended = new AbortController();
    waiting.set(pod.node, ended);
    if (isLost(pod.node)) timers.set(pod.node, 2 * slackMs);
    const answer = await askPod(pod, cluster, ended.signal);
    waiting.delete(pod.node);
    answers.push(answer);
    if (answer.status) limitOthers();
    return answer;
  };
  const pods = controlPlanePods.filter((pod) => controlPlaneAddresses(pod).length > 0);
  return Promise.all(pods.map(ask)).finally(() => timers.cancelAll());
}

/** Never rejects. */
async function askPod(
  { node, pod, addresses }: AskedPod,
  cluster: ClusterAccess,
  signal?: AbortSignal,
): Promise<ControlPlaneAnswer> {
  const forwarded = await reachPod(pod, cluster, signal);
  if ("error" in forwarded) return { node, pod, addresses, ...forwarded };
  const read = await readPod(forwarded.origin);
  forwarded.close();
  return { node, pod, addresses, ...read };
}

const unforwarded = {
  forbidden: "this user may not ask the pod; grant create on pods/portforward in kube-system",
  unsupported: "this API server forwards no ports",
  failed: "kubectl port-forward does not reach its pod",
};

/** Never rejects. */
export async function reachPod(
  pod: string,
  { place, env }: ClusterAccess,
  signal?: AbortSignal,
): Promise<ForwardedPort | { readonly error: string; readonly isRefused: boolean }> {
  const flags = kubectlPlace({ ...place, namespace: controlPlanePod.namespace });
  const forwarded = await forwardPort(pod, port, { place: flags, env, ...(signal && { signal }) });
  if (!("unreached" in forwarded)) return forwarded;
  const error = signal?.aborted ? "no answer in time" : unforwarded[forwarded.unreached];
  return { error, isRefused: forwarded.unreached !== "failed" };
}

/** Never rejects. */
export async function readPod(
  origin: string,
): Promise<Pick<ControlPlaneAnswer, "status" | "error">> {
  try {
    const status = tryParseJson(await fetchText(`${origin}/status`, answerMs));
    return isControlPlaneStatus(status)
      ? { status }
      : { error: "its answer is not a pod's status" };
  } catch (error) {
    return { error: (error as Error).message };
  }
}

/** The pod of this machine answers also while no API server does. Empty if there is none. */
export async function askOwnPod(): Promise<readonly ControlPlaneAnswer[]> {
  const { status } = await readPod(`http://127.0.0.1:${port}`);
  return status ? [{ node: status.self, addresses: status.addresses, status }] : [];
}
