/** Checks nodes whose speakers died, takes the pods of dead nodes out of all endpoints, and puts them back. */
import { setTimeout as sleep } from "node:timers/promises";
import { isNotReady } from "../../announce/election/index.ts";
import { counted } from "../../base/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";
import { internalAddresses, type Node, nodeReference, shortened } from "../../model/kube/index.ts";
import type { InterfacePlan } from "../../protocols/layer2/index.ts";
import { hasStatus, type KubeClient } from "../../platform/kube/index.ts";
import { monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import type { Metric } from "../../platform/metrics/index.ts";
import { type NodeAnswer, watchersOf } from "../../protocols/ring/index.ts";
import { markPodsNotReady, restorePods } from "./dead-node-pods.ts";
import { readMarkChoice, setEndpointsServing } from "./dead-node-slices.ts";
import { Reporter, type ReportOutputs } from "../core/reporter.ts";
import { NodeAsker, portState } from "../lan/node-asker.ts";
import type { DeadNodeFinding, NodeChecker } from "../ring/index.ts";

export interface DeadNodeOptions extends ReportOutputs {
  readonly client: Pick<KubeClient, "get" | "list" | "pages" | "patch">;
  /** Counts what was found, by result. */
  readonly found: Metric;
  readonly gossipPort: number;
  /** The EndpointSlices with an endpoint on the node that does not serve, as `namespace/name`. */
  readonly unservedSlicesOn: (node: string) => readonly string[];
  /** Takes the result of each request of this speaker to a node. */
  readonly onChecked: (node: string, isSilent: boolean) => void;
}

const kubeletPort = 10_250;
/** After this time Kubernetes marks the pods itself. */
const retryForMs = 40_000;
const retryMs = 500;
/** By then Kubernetes has found the node not Ready, and its pods are left to the kubelet. */
const restoreForMs = 60_000;
/** In this time the EndpointSlice controller has done its work, unless it is behind. */
const controllerMs = 50;
/** The ring asks every second, but only while it knows the member as dead. A detour needs the answer in any case. */
const askAgainMs = 1500;
/** The speakers that would restore a node's pods ask more often, unless so many nodes are silent that they may be cut off. */
const askSoonMs = 100;
const maxAskedSoon = 8;
/** The time for the speaker that marked the pods, before the node's watchers look whether it has restored them. */
const markerMs = 150;
/** After a longer silence the node may have rebooted. Its kernel then answers long before its pods run. */
const rebootMs = 10_000;
const connectMs = 200;
/** The time until the last pods of Services are looked at again. Each time lists all slices. */
const reviewMs = 5000;

export class DeadNodeMarker implements NodeChecker {
  readonly #options: DeadNodeOptions;
  readonly #nodes = new Map<string, NodeEndpoint>();
  /** Nodes that did not answer the last time. */
  readonly #silences = new Map<string, Silence>();
  /** By node: the restoring of its pods that is under way. A new silence ends it. */
  readonly #returns = new Map<string, Return>();
  #speakers: ReadonlySet<string> = new Set();
  readonly #asker: NodeAsker;
  readonly #reporter: Reporter;
  /** By silent node. */
  readonly #requests = new NamedTimers((node) => void this.ask(node));
  readonly #reviews = new NamedTimers((node) => this.#silences.get(node)?.review?.());
  #isClosed = false;

  constructor(options: DeadNodeOptions) {
    this.#options = options;
    this.#asker = new NodeAsker(options);
    this.#reporter = new Reporter(options);
  }

  setInterfaces({ asking }: InterfacePlan): void {
    this.#asker.setInterfaces(asking);
  }

  setSpeakers(speakers: ReadonlySet<string>): void {
    this.#speakers = speakers;
  }

  /** Undefined: the node was deleted. */
  setNode(name: string, node: Node | undefined): void {
    if (node === undefined) this.#nodes.delete(name);
    else this.#nodes.set(name, endpointOf(node));
  }

  /** A node without a known address cannot be asked, and counts as alive. */
  async ask(name: string, asksGateway = false): Promise<NodeAnswer> {
    const { addresses = [], port = kubeletPort } = this.#nodes.get(name) ?? {};
    const answer =
      addresses.length === 0
        ? { isSilent: false }
        : await this.#asker.check(addresses, [port, this.#options.gossipPort], asksGateway);
    this.#checked(name, answer.isSilent);
    return answer;
  }

  /** The node's speaker is a member again, or this one has just started. Any speaker may have marked pods there before. */
  returned(node: string): void {
    if (this.#isClosed) return;
    this.#checked(node, false);
    const running = this.#returns.get(node);
    if (running === undefined)
      void this.#restorePods(node, { marking: undefined, mayBeBooting: false });
    else running.mayBeBooting = false;
  }

  take(finding: DeadNodeFinding, onMarked: (node: string) => void): void {
    this.#options.found.inc(1, { result: finding.kind });
    if (finding.kind === "node-dead") {
      const silence = this.#noteSilence(finding.node);
      silence.marking = this.#markPods({ finding, silence, onMarked, beganMs: monotonicMs() });
      this.#askAgain(finding.node, silence);
    } else if (finding.kind === "network-fault") this.#reportFault(finding);
    else {
      const why = "its speaker is dead, and the node itself answers, so its pods go on serving";
      this.#record(finding.node, "NodeAnswers", why);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#silences.clear();
    this.#returns.clear();
    this.#requests.cancelAll();
    this.#reviews.cancelAll();
    this.#asker.close();
  }

  #checked(node: string, isSilent: boolean): void {
    if (this.#isClosed) return;
    if (isSilent) this.#askAgain(node, this.#noteSilence(node));
    else this.#endSilence(node);
    this.#options.onChecked(node, isSilent);
  }

  #noteSilence(node: string): Silence {
    const marking = this.#returns.get(node)?.marking;
    const silence = this.#silences.get(node) ?? { sinceMs: monotonicMs(), marking };
    this.#silences.set(node, silence);
    this.#returns.delete(node);
    return silence;
  }

  #askAgain(node: string, { sinceMs, marking }: Silence): void {
    const restores =
      marking !== undefined || (this.#silences.size <= maxAskedSoon && this.#watches(node));
    const isSoon = restores && monotonicMs() - sinceMs < restoreForMs;
    this.#requests.set(node, isSoon ? askSoonMs : askAgainMs);
  }

  #endSilence(node: string): void {
    const silence = this.#silences.get(node);
    this.#requests.cancel(node);
    this.#reviews.cancel(node);
    if (silence === undefined) return;
    this.#silences.delete(node);
    const mayBeBooting = monotonicMs() - silence.sinceMs > rebootMs;
    void this.#restorePods(node, { marking: silence.marking, mayBeBooting });
  }

  #watches(node: string): boolean {
    const { nodeName } = this.#options;
    return watchersOf(node, new Set(this.#speakers).add(nodeName)).includes(nodeName);
  }

  /** NODE-9. The pods themselves say whether they are marked, so a speaker needs no memory of that. */
  async #restorePods(node: string, run: Return): Promise<void> {
    this.#returns.set(node, run);
    const endMs = monotonicMs() + retryForMs;
    const isCurrent = (): boolean => this.#returns.get(node) === run;
    const hasMarked = await (run.marking ?? sleep(markerMs, false));
    let isDone = run.marking === undefined && !this.#watches(node);
    for (let hasFailed = false; !isDone && isCurrent() && monotonicMs() < endMs;) {
      try {
        isDone = await this.#tryRestoring(node, run, hasMarked);
      } catch (error) {
        // A speaker without the permissions says so when it is to mark pods, and not for each member that joins.
        if (hasStatus(error, 403) && !hasMarked) break;
        const msg = "the pods of a node that answers again cannot be restored, trying again";
        if (!hasFailed) this.#options.logger.warn({ op: "deadNode", node, error, msg });
        hasFailed = true;
      }
      if (!isDone) await sleep(retryMs, undefined, { ref: false });
    }
    if (isCurrent()) this.#returns.delete(node);
  }

  /** False: it is too early. */
  async #tryRestoring(node: string, run: Return, hasMarked: boolean): Promise<boolean> {
    const { client, gossipPort, unservedSlicesOn } = this.#options;
    // Kubernetes marks the pods of a node that is not Ready too, and leaves our reason in their condition.
    const isBack = (): boolean =>
      this.#returns.get(node) === run && this.#nodes.get(node)?.isReady === true;
    const { addresses = [] } = this.#nodes.get(node) ?? {};
    if (!isBack()) return false;
    // If its speaker runs, the kubelet has started its pods.
    if (run.mayBeBooting && (await portState(addresses, gossipPort, connectMs)) !== "open")
      return false;
    const pods = await restorePods(client, node, isBack);
    if (hasMarked || pods.size > 0) this.#reportReturn(node, pods.size);
    if (pods.size > 0) await this.#writeEndpoints(node, pods, true, () => unservedSlicesOn(node));
    return true;
  }

  #reportReturn(node: string, pods: number): void {
    this.#options.found.inc(1, { result: "node-returned" });
    const msg = `the node answers again: ${pods} of its pods are set Ready again, and its kubelet decides about any others`;
    this.#options.logger.info({ op: "deadNode", node, pods, msg });
    this.#record(node, "NodeReturned", msg);
  }

  /** A minority cannot tell whether the others are dead or it is cut off itself. So its event is about its own node. */
  #reportFault({
    nodes,
    speakers,
    isInMinority,
  }: Extract<DeadNodeFinding, { kind: "network-fault" }>): void {
    const { logger, nodeName } = this.#options;
    const why = `${nodes.length} of ${speakers} nodes are silent at once as seen from ${nodeName}, which counts as a fault of the network: pods stay endpoints until Kubernetes decides`;
    logger.warn({ op: "deadNode", nodes, msg: why });
    for (const node of isInMinority ? [nodeName] : nodes) this.#record(node, "NetworkFault", why);
  }

  /** Returns whether it has reported the node as dead. */
  async #markPods(marking: Marking): Promise<boolean> {
    const { logger } = this.#options;
    const { node } = marking.finding;
    let logged: string | undefined;
    do {
      try {
        return await this.#tryMarking(marking);
      } catch (error) {
        // An API server that has just started refuses all requests for a moment, so a refusal is tried again too.
        const msg = hasStatus(error, 403)
          ? "the speaker may not list pods or write their status: apply manifests/node-failover.yaml"
          : "the pods of a dead node cannot be marked, trying again";
        if (msg !== logged) logger.warn({ op: "deadNode", node, error, msg });
        logged = msg;
      }
      await sleep(retryMs);
      // NODE-5: the node may be back before its speaker is.
    } while (this.#isStillDead(marking) && (await this.ask(node)).isSilent);
    return false;
  }

  #isStillDead({ finding, silence, beganMs }: Marking): boolean {
    return this.#silences.get(finding.node) === silence && monotonicMs() - beganMs < retryForMs;
  }

  async #tryMarking(marking: Marking): Promise<boolean> {
    const { client, logger } = this.#options;
    const { finding, beganMs, only } = marking;
    const { node, silentFor, speakers } = finding;
    const choice = await readMarkChoice(client, node, (other) => this.#silences.has(other));
    const isHelpful = (pod: string): boolean =>
      (choice?.helpful.has(pod) ?? true) && (only?.has(pod) ?? true);
    if (only !== undefined && !only.values().some(isHelpful)) {
      this.#reviewLater(marking, choice?.last);
      return false;
    }
    // The lists may have waited for an API server that was away.
    const isChosen = (pod: string): boolean => isHelpful(pod) && this.#isStillDead(marking);
    const { pods, optedOut, spared } = await markPodsNotReady({ client, logger }, node, isChosen);
    const why = `${silentFor.length} of ${speakers} speakers get no answer from the node (${shortened(silentFor.join(", "))})`;
    const ms = Math.round(monotonicMs() - beganMs);
    logger.warn({ op: "deadNode", node, pods: pods.size, optedOut, spared, ms, msg: why });
    const isDead = this.#isStillDead(marking);
    if (isDead) marking.onMarked(node);
    this.#reviewLater(marking, choice?.last);
    if (pods.size === 0 && (spared === 0 || !isDead)) return false;
    const what =
      pods.size > 0
        ? `Services skip its ${counted(pods.size, "pod")}, now marked not Ready`
        : "no pod is marked, as that would lead no client to another one";
    this.#record(node, "NodeDead", `${why}; ${what}`);
    if (pods.size > 0) await this.#writeEndpoints(node, pods, false, () => choice?.slices ?? []);
    return true;
  }

  /** NODE-12. A Service may get another pod before Kubernetes has noticed the dead node. */
  #reviewLater(marking: Marking, last: ReadonlySet<string> = new Set()): void {
    const { finding, silence } = marking;
    const only = last.intersection(marking.only ?? last);
    if (only.size === 0 || !this.#isStillDead(marking)) return;
    silence.review = () => {
      const all = Promise.all([silence.marking, this.#markPods({ ...marking, only })]);
      silence.marking = all.then((reported) => reported.includes(true));
    };
    this.#reviews.set(finding.node, reviewMs);
  }

  /** A failure costs only time, as the controller does the same. */
  async #writeEndpoints(
    node: string,
    pods: ReadonlySet<string>,
    serving: boolean,
    keys: () => readonly string[],
  ): Promise<void> {
    const { client, logger } = this.#options;
    await sleep(controllerMs);
    if (this.#isClosed || this.#silences.has(node) === serving) return;
    try {
      const slices = await setEndpointsServing(client, keys(), { pods, serving });
      const msg = `${serving ? "restored" : "marked"} endpoints ahead of the EndpointSlice controller`;
      if (slices > 0) logger.info({ op: "deadNode", node, slices, msg });
    } catch (error) {
      const fix = hasStatus(error, 403)
        ? ": manifests/node-failover.yaml has the permissions to be faster"
        : "";
      const msg = `endpoints are left to the EndpointSlice controller${fix}`;
      logger.warn({ op: "deadNode", node, error, msg });
    }
  }

  #record(
    node: string,
    reason: "NodeDead" | "NodeAnswers" | "NodeReturned" | "NetworkFault",
    message: string,
  ): void {
    const type = reason === "NodeAnswers" || reason === "NodeReturned" ? "Normal" : "Warning";
    this.#reporter.report({ object: nodeReference(node), type, reason, message });
  }
}

interface Silence {
  readonly sinceMs: number;
  /** Present if this speaker is to mark the pods. It says whether it has reported the node as dead. */
  marking: Promise<boolean> | undefined;
  /** Marks those of the pods that were the last of their Services, and are not any more. */
  review?: () => void;
}

interface Marking {
  readonly finding: Extract<DeadNodeFinding, { kind: "node-dead" }>;
  readonly silence: Silence;
  readonly onMarked: (node: string) => void;
  readonly beganMs: number;
  /** In a review: the UIDs of the pods that may be marked. No pod is marked twice, against its kubelet (NODE-4). */
  readonly only?: ReadonlySet<string>;
}

interface Return extends Pick<Silence, "marking"> {
  mayBeBooting: boolean;
}

interface NodeEndpoint {
  readonly isReady: boolean;
  readonly addresses: readonly IpAddress[];
  readonly port: number;
}

function endpointOf(node: Node): NodeEndpoint {
  return {
    isReady: !isNotReady(node),
    addresses: internalAddresses(node),
    port: node.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? kubeletPort,
  };
}
