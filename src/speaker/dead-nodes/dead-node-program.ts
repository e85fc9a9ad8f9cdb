/** Checks nodes whose speakers died, and takes the pods of dead nodes out of all endpoints. */
import { setTimeout as sleep } from "node:timers/promises";
import type { IpAddress } from "../../ip/index.ts";
import { internalAddresses, type Node, nodeReference, shortened } from "../../kube/index.ts";
import type { InterfacePlan } from "../../layer2/index.ts";
import {
  type EventRecorder,
  hasStatus,
  type KubeClient,
  type Logger,
  type Metric,
  monotonicMs,
  NamedTimers,
} from "../../platform/index.ts";
import type { NodeAnswer, RingCommand } from "../../ring/index.ts";
import { markPodsNotReady } from "./dead-node-pods.ts";
import { markEndpointsNotReady } from "./dead-node-slices.ts";
import type { SpeakerObserver } from "../speaker-observer.ts";
import { NodeCheck } from "./node-check.ts";

export type DeadNodeFinding = Extract<
  RingCommand,
  { kind: "node-alive" | "node-dead" | "network-fault" }
>;

export interface DeadNodeOptions {
  readonly nodeName: string;
  readonly client: Pick<KubeClient, "get" | "list" | "patch">;
  readonly logger: Logger;
  readonly ownEvents: Pick<EventRecorder, "record">;
  /** Counts what was found, by result. */
  readonly found: Metric;
  readonly gossipPort: number;
  /** The EndpointSlices with an endpoint that serves on the node, as `namespace/name`. */
  readonly slicesOn: (node: string) => readonly string[];
  /** Takes the result of each question of this speaker to a node. */
  readonly onChecked: (node: string, isSilent: boolean) => void;
}

const kubeletPort = 10_250;
/** After this time Kubernetes marks the pods itself. */
const retryForMs = 40_000;
const retryMs = 500;
/** In this time the EndpointSlice controller has done its work, unless it is behind. */
const controllerMs = 50;
/** The ring asks every second, but only while it knows the member as dead. A detour needs the answer in any case. */
const askAgainMs = 1500;

export class DeadNodeProgram implements SpeakerObserver {
  readonly #options: DeadNodeOptions;
  readonly #nodes = new Map<string, NodeEndpoint>();
  /** Nodes that count as dead, until their speaker is back, and whether this speaker marked pods of each. */
  readonly #dead = new Map<string, boolean>();
  readonly #check: NodeCheck;
  /** By silent node. */
  readonly #questions = new NamedTimers((node) => void this.ask(node));
  #isClosed = false;

  constructor(options: DeadNodeOptions) {
    this.#options = options;
    this.#check = new NodeCheck(options.logger);
  }

  setInterfaces({ asking }: InterfacePlan): void {
    this.#check.setInterfaces(asking);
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
        : await this.#check.ask(addresses, [port, this.#options.gossipPort], asksGateway);
    this.#checked(name, answer.isSilent);
    return answer;
  }

  /** The node's speaker is a member again. */
  returned(node: string): void {
    this.#checked(node, false);
    const hadPods = this.#dead.get(node);
    this.#dead.delete(node);
    if (hadPods !== true) return;
    this.#options.found.inc(1, { result: "node-returned" });
    this.#record(
      node,
      "NodeReturned",
      "its speaker is back, and its pods serve again as soon as the kubelet reports them as ready",
    );
  }

  take(finding: DeadNodeFinding, onMarked: (node: string) => void): void {
    this.#options.found.inc(1, { result: finding.kind });
    if (finding.kind === "node-dead") void this.#markPods(finding, onMarked);
    else if (finding.kind === "network-fault") this.#reportFault(finding);
    else {
      const why = "its speaker is dead, and the node itself answers, so its pods go on serving";
      this.#record(finding.node, "NodeAnswers", why);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#dead.clear();
    this.#questions.cancelAll();
    this.#check.close();
  }

  #checked(node: string, isSilent: boolean): void {
    if (this.#isClosed) return;
    if (isSilent) this.#questions.set(node, askAgainMs);
    else this.#questions.cancel(node);
    this.#options.onChecked(node, isSilent);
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

  async #markPods(
    { node, silentFor, speakers }: Extract<DeadNodeFinding, { kind: "node-dead" }>,
    onMarked: (node: string) => void,
  ): Promise<void> {
    const { client, logger } = this.#options;
    this.#dead.set(node, false);
    const beganMs = monotonicMs();
    const why = `${silentFor.length} of ${speakers} speakers get no answer from the node (${shortened(silentFor.join(", "))})`;
    const isStillDead = (): boolean => this.#dead.has(node) && monotonicMs() - beganMs < retryForMs;
    let logged: string | undefined;
    do {
      try {
        const pods = await markPodsNotReady(client, node, isStillDead);
        logger.warn({
          op: "deadNode",
          node,
          pods: pods.size,
          ms: Math.round(monotonicMs() - beganMs),
          msg: why,
        });
        if (!isStillDead()) return;
        onMarked(node);
        if (pods.size === 0) return;
        this.#dead.set(node, true);
        const what = `${why}: Services send nothing to its ${pods.size} pods any more, whose condition Ready is False`;
        this.#record(node, "NodeDead", what);
        return await this.#markEndpoints(node, pods);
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
    } while (isStillDead() && (await this.ask(node)).isSilent);
  }

  /** A failure costs only time, as the controller does the same. */
  async #markEndpoints(node: string, pods: ReadonlySet<string>): Promise<void> {
    const { client, logger, slicesOn } = this.#options;
    await sleep(controllerMs);
    if (!this.#dead.has(node)) return;
    try {
      const slices = await markEndpointsNotReady(client, slicesOn(node), pods);
      const msg = "marked endpoints ahead of the EndpointSlice controller";
      if (slices > 0) logger.info({ op: "deadNode", node, slices, msg });
    } catch (error) {
      const fix = hasStatus(error, 403)
        ? ": manifests/node-failover.yaml has the rights to be faster"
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
    this.#options.ownEvents.record({ object: nodeReference(node), type, reason, message });
  }
}

interface NodeEndpoint {
  readonly addresses: readonly IpAddress[];
  readonly port: number;
}

function endpointOf(node: Node): NodeEndpoint {
  return {
    addresses: internalAddresses(node),
    port: node.status?.daemonEndpoints?.kubeletEndpoint?.Port ?? kubeletPort,
  };
}
