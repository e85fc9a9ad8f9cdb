/** Requests an HTTP endpoint of speakers: from given URLs, from the speaker of this node, or from all speakers of a cluster. */
import { execFile } from "node:child_process";
import { findPlace, type GivenPlace } from "./find-namespace.ts";
import {
  type ForwardedResponse,
  type Kubectl,
  kubectlPlace,
  readForwarded,
} from "./port-forward.ts";
import { findKubeconfig, noKubeconfig, type ClusterPlace } from "./read-cluster.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { fetchResponse, endpointOfThisNode } from "./speaker-endpoint.ts";
import { listSpeakerPods, speakerContainer, type SpeakerPod } from "./speaker-pods.ts";
import type { SpeakerResponses } from "../../model/speaker-api/index.ts";
import { SilentSpeakers, type WatchedRequest } from "./silent-speakers.ts";
import { placeFlags } from "./place-flags.ts";
import { ClusterSnapshot } from "../../model/kube/index.ts";
import { Limiter, tryParseJson } from "../../base/index.ts";
import { errorLineIn } from "./kubectl-texts.ts";

type WithoutSlash<Path> = Path extends `/${infer Name}` ? Name : never;
export type Endpoint = WithoutSlash<keyof SpeakerResponses>;

export type EndpointAnswer =
  | {
      readonly from: string;
      /** The node of the speaker; only set for speakers of a cluster. */
      readonly node?: string;
      readonly text: string;
      /** When the request was sent and the answer received, by this machine's clock. */
      readonly askedMs: readonly [from: number, to: number];
    }
  | {
      readonly from: string;
      readonly node?: string;
      readonly error: string;
      /** The request was given up, because the node seems to be dead. */
      readonly isSilent?: boolean;
    };

export type ParsedAnswer<Response> =
  | { readonly response: Response; readonly text: string }
  | Extract<EndpointAnswer, { error: string }>;

/** `parse` returns undefined for JSON of another shape, and may throw. */
export function parseAnswer<Response>(
  answer: EndpointAnswer,
  parse: (text: string) => Response | undefined,
  ofOtherShape = "the page is not a speaker's",
): ParsedAnswer<Response> {
  if ("error" in answer) return answer;
  const { text, askedMs: _, ...asked } = answer;
  try {
    const response = parse(text);
    return response === undefined ? { ...asked, error: ofOtherShape } : { response, text };
  } catch (error) {
    return { ...asked, error: (error as Error).message };
  }
}

export interface AskedSpeakers {
  readonly answers: readonly EndpointAnswer[];
  /** Present if the speakers are those of a cluster. Its snapshot has the objects by which they were found. */
  readonly place?: ClusterPlace;
}

/** There is no speaker in this place, or without one on this machine. */
export class NoSpeakersError extends UnreadableError {
  readonly place: ClusterPlace | undefined;

  constructor(message: string, place?: ClusterPlace) {
    super(message);
    this.place = place;
  }
}

/** The flags of the verbs that ask speakers. */
export const speakerChoiceFlags = {
  node: {
    type: "string",
    multiple: true,
    value: "NAME",
    help: "ask the speaker on this node of the cluster; may be repeated",
  },
  ...placeFlags,
} as const;

export interface SpeakerChoice extends GivenPlace {
  readonly urls?: readonly string[];
  readonly node: readonly string[];
  /** Called with each answer of a speaker in the cluster. It may end the wait for the others. */
  readonly onAnswer?: (answer: EndpointAnswer, giveUp: () => void) => void;
}

/**
 * Without a URL and without flags for a cluster, it asks the speaker of this node. If there is none, as on a
 * workstation, it asks all speakers in the cluster of the kubeconfig. Throws `UnreadableError` if the cluster cannot be
 * asked.
 */
export async function askSpeakers(
  endpoint: Endpoint,
  choice: SpeakerChoice,
  env: NodeJS.ProcessEnv,
  here: string = endpointOfThisNode(endpoint),
): Promise<AskedSpeakers> {
  const { urls = [], node, namespace, kubeconfig, context } = choice;
  if (urls.length > 0) return { answers: await Promise.all(urls.map(askUrl)) };
  const namesCluster = node.length > 0 || [namespace, kubeconfig, context].some(Boolean);
  if (!namesCluster) {
    const own = await askUrl(here);
    if ("text" in own) return { answers: [own] };
    if (findKubeconfig(env) === undefined) {
      // In a pod, the speaker of this node was meant.
      if (env["KUBERNETES_SERVICE_HOST"]) return { answers: [own] };
      const onNode = `No speaker answers on this machine either (${own.from}: ${own.error})`;
      throw new NoSpeakersError(`${noKubeconfig}. ${onNode}`);
    }
  }
  const place = await findPlace(
    { ...choice, snapshot: choice.snapshot ?? new ClusterSnapshot() },
    env,
  );
  return { answers: await askCluster(endpoint, { ...choice, ...place }, env), place };
}

export interface ClusterAccess {
  readonly place: ClusterPlace;
  readonly env: NodeJS.ProcessEnv;
}

/** Both results are by node. Without `nodes` it asks all speakers. Throws `UnreadableError`. */
export async function askForResponses<
  Name extends Endpoint,
  Response = SpeakerResponses[`/${Name}`],
>(
  endpoint: Name,
  nodes: readonly string[],
  { place, env }: ClusterAccess,
): Promise<{ responses: Map<string, Response>; errors: Map<string, string> }> {
  const { answers } = await askSpeakers(endpoint, { ...place, node: nodes }, env);
  const responses = new Map<string, Response>();
  const errors = new Map<string, string>();
  for (const { node = "", ...answer } of answers) {
    const [found] = "text" in answer ? [tryParseJson(answer.text)].flat() : [];
    if (found !== undefined && found !== null) responses.set(node, found as Response);
    else errors.set(node, "error" in answer ? answer.error : "its answer is no page of a speaker");
  }
  return { responses, errors };
}

async function askUrl(url: string): Promise<EndpointAnswer> {
  const sentMs = Date.now();
  try {
    const text = await fetchResponse(url);
    return { from: url, text, askedMs: [sentMs, Date.now()] };
  } catch (error) {
    return { from: url, error: (error as Error).message };
  }
}

/** Limits of kubectl processes. Starting one takes CPU time, and then it only takes memory. */
const maxStarting = 8;
const maxRunning = 32;
/** For `/node` a speaker waits so long for each other one. */
const gossipCheckMs = 1500;

async function askCluster(
  endpoint: string,
  choice: SpeakerChoice & ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<EndpointAnswer[]> {
  const { node, namespace } = choice;
  const all = await listSpeakerPods(choice, env);
  const pods = all.filter((pod) => node.length === 0 || node.includes(pod.node));
  if (pods.length === 0) {
    const known = all.map((pod) => pod.node).join(", ") || "none; name MetalLB's namespace with -n";
    throw new NoSpeakersError(
      `no speaker to ask in namespace ${namespace} (nodes: ${known})`,
      choice,
    );
  }
  const place = kubectlPlace(choice);
  const kubectl = { place, env, mayForward: true, isPassive: choice.isPassive === true };
  const askForRing = async (pod: SpeakerPod, request: WatchedRequest) => {
    const answer = await askPod("members", pod, kubectl, request);
    return "text" in answer ? answer.text : undefined;
  };
  const silent = new SilentSpeakers(all, askForRing, endpoint === "node" ? gossipCheckMs : 0);
  const givenUp = new AbortController();
  const ask: Ask = (pod, onIdle) =>
    silent.watch(pod, async ({ signal, onReached }) => {
      const found = await askPod(endpoint, pod, kubectl, {
        signal: AbortSignal.any([givenUp.signal, signal]),
        onReached: () => {
          onReached();
          onIdle();
        },
      });
      const answer = "error" in found && signal.aborted ? { ...found, isSilent: true } : found;
      if ("text" in answer && ["members", "node"].includes(endpoint)) silent.take(answer.text);
      choice.onAnswer?.(answer, () => givenUp.abort());
      return answer;
    });
  return askInTurn(pods, ask).finally(() => silent.close());
}

/** `onIdle` is to be called when kubectl has started, and only waits for the speaker. */
type Ask = (pod: SpeakerPod, onIdle: () => void) => Promise<EndpointAnswer>;

/** The answers are in the order of the pods. No speaker waits for its turn behind a node that Kubernetes has lost. */
function askInTurn(pods: readonly SpeakerPod[], ask: Ask): Promise<EndpointAnswer[]> {
  const [starting, running] = [new Limiter(maxStarting), new Limiter(maxRunning)];
  const askInTime = (pod: SpeakerPod): Promise<EndpointAnswer> =>
    new Promise((resolve, reject) => {
      const start = (): Promise<void> =>
        new Promise((idle) => void ask(pod, idle).then(resolve, reject).finally(idle));
      void (pod.isOnLostNode ? start() : starting.run(start));
    });
  return Promise.all(
    pods.map((pod) => running.run(() => askInTime(pod), { isUrgent: !pod.isOnLostNode })),
  );
}

const tooLate = "no answer in time";

const unforwarded = {
  forbidden: "this user may not ask the speaker; grant create on pods/portforward in its namespace",
  failed: "kubectl port-forward does not reach the speaker; metallb doctor tries kubectl exec too",
};

const timeout = 30_000;
const maxBuffer = 64 * 1024 * 1024;

/**
 * The endpoints are for the speaker's own node, so the API server's proxy cannot read them, and a forwarded port can. A speaker
 * that is reached so and does not answer may be short of CPU time, and gets no second process beside it (ST-60).
 */
async function askPod(
  endpoint: string,
  pod: SpeakerPod,
  kubectl: Kubectl & { mayForward: boolean; readonly isPassive: boolean },
  { signal, onReached }: WatchedRequest,
): Promise<EndpointAnswer> {
  const of = { from: `speaker of node ${pod.node}, pod ${pod.name}`, node: pod.node };
  if (pod.error !== undefined) return { ...of, error: pod.error };
  if (kubectl.mayForward) {
    const port = new URL(pod.endpointsAt ?? endpointOfThisNode(endpoint)).port || "80";
    const forwarded = await readForwarded(
      pod.name,
      { port, endpoint, onReached },
      { ...kubectl, signal },
    );
    if (!("unreached" in forwarded)) return { ...of, ...forwarded };
    if (signal.aborted) return { ...of, error: tooLate };
    if (kubectl.isPassive && forwarded.unreached !== "unsupported")
      return { ...of, error: unforwarded[forwarded.unreached] };
    if (forwarded.unreached === "forbidden") kubectl.mayForward = false;
  }
  const read = await readByExec(endpoint, pod, { ...kubectl, signal });
  if ("text" in read) onReached();
  return { ...of, ...read };
}

/**
 * Starts the command line of the speaker's image. This is for users who may not forward ports, and for earlier speakers
 * with `--config`, which listen on the node's address alone.
 */
function readByExec(
  endpoint: string,
  pod: SpeakerPod,
  { place, env, signal }: Kubectl,
): Promise<Exclude<ForwardedResponse, { unreached: string }>> {
  const command = ["metallb", ...wordsFor(endpoint, pod)];
  const words = [...place, "exec", pod.name, "--container", speakerContainer, "--", ...command];
  const sentMs = Date.now();
  return new Promise((resolve, reject) => {
    execFile("kubectl", words, { env, timeout, maxBuffer, signal }, (error, stdout, stderr) => {
      // The program exits with status 1 if the speaker reports a problem, and kubectl does so if it reached no speaker.
      const hasAnswer = stdout !== "" && (error === null || error.code === 1);
      if (hasAnswer) resolve({ text: stdout, askedMs: [sentMs, Date.now()] });
      else if (signal?.aborted) resolve({ error: tooLate });
      else if (error?.code === "ENOENT") reject(new UnreadableError(withoutKubectl));
      else resolve({ error: errorLineIn(stderr) ?? error?.message ?? "no answer" });
    });
  });
}

/** The verb that prints the response. Some endpoints have none, and `metallb status` prints any response of a speaker. */
function wordsFor(endpoint: string, { endpointsAt }: SpeakerPod): readonly string[] {
  const json = ["--output", "json"];
  if (endpoint === "members" || endpoint === "status") {
    return [
      endpoint,
      ...json,
      ...(endpointsAt === undefined ? [] : ["--url", `${endpointsAt}/${endpoint}`]),
    ];
  }
  return [
    "status",
    ...json,
    "--url",
    endpointsAt ? `${endpointsAt}/${endpoint}` : endpointOfThisNode(endpoint),
  ];
}

const withoutKubectl =
  "the speakers of a cluster are asked by kubectl: install it, or name the page of a speaker with --url";
