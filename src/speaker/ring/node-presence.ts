/** Carries out the ring's requests to nodes and to the network, and reports absent speakers. */
import {
  type AbsentNode,
  type ProxiedInterface,
  proxiedInterfaces,
} from "../../announce/announcing/index.ts";
import { goDuration } from "../../base/index.ts";
import { type Node, nodeReference } from "../../model/kube/index.ts";
import {
  type AnsweringAbility,
  type InterfacePlan,
  unknownAbility,
} from "../../protocols/layer2/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import type { Metric } from "../../platform/metrics/index.ts";
import {
  type AbsenceNews,
  type AskedMember,
  type Ring,
  type RingEvent,
  watchersOf,
} from "../../protocols/ring/index.ts";
import { isEnding } from "../core/node-maintenance.ts";
import { Reporter, type ReportOutputs } from "../core/reporter.ts";
import { kubeletPortOf, NodeAsker } from "../lan/node-asker.ts";
import { interfaceMacs, memberMacs } from "./member-macs.ts";
import { NetworkAsker } from "./network-asker.ts";

export interface NodePresenceOptions extends ReportOutputs {
  readonly ring: Ring;
  readonly apiHost: string;
  readonly findings: Metric;
  readonly step: (event: RingEvent) => void;
}

const whyReleased = {
  silent: "the node does not answer",
  expired: "its speaker has not come back in time (--restart-grace)",
  "node-ends": "the node shuts down, is not ready or is removed",
  "older-speaker": "a speaker of the ring does not wait for absent ones",
} as const;

export class NodePresence {
  readonly #options: NodePresenceOptions;
  readonly #reporter: Reporter;
  readonly #nodes: NodeAsker;
  readonly #network: NetworkAsker;
  readonly #kubeletPorts = new Map<string, number>();
  /** The nodes of which it was said that they keep their addresses. */
  readonly #serving = new Set<string>();

  constructor(options: NodePresenceOptions) {
    const { ring, step } = options;
    this.#options = options;
    this.#reporter = new Reporter(options);
    this.#nodes = new NodeAsker(options);
    this.#network = new NetworkAsker({
      ...options,
      memberMacs: () => memberMacs(ring, [...ring.gossip.members.keys(), ...ring.electable()]),
      onAnswer: () => step({ kind: "network-answered" }),
    });
  }

  setInterfaces(plan: InterfacePlan): void {
    this.#network.setInterfaces(plan);
  }

  setNode(node: string, object: Node | undefined): void {
    const port = kubeletPortOf(object);
    if (port === undefined) this.#kubeletPorts.delete(node);
    else this.#kubeletPorts.set(node, port);
    this.#options.step({ kind: "node-ending", node, isEnding: isEnding(object) });
  }

  askNode(member: AskedMember): void {
    const { name: node, address } = member;
    if (this.#nodes.isWaitingFor(node)) this.#network.introduceTo(address);
    const onAnswer = (): void => this.#options.step({ kind: "node-answered", node });
    this.#nodes.ask(member, onAnswer, this.#kubeletPorts.get(node));
  }

  askNetwork(): void {
    this.#network.ask();
  }

  /** The speaker of the node is a member again. */
  returned(node: string): void {
    this.#serving.delete(node);
  }

  /** The absent nodes, each with the interfaces for which this speaker answers. */
  proxied(
    abilities: ReadonlyMap<string, AnsweringAbility>,
  ): ReadonlyMap<string, readonly ProxiedInterface[]> {
    const { ring, nodeName } = this.#options;
    const absent = ring.absent(monotonicMs()).map(({ member: { name } }): AbsentNode => {
      const macs = interfaceMacs(ring.speakerMeta(name)?.fields ?? new Map());
      return { name, ability: abilities.get(name) ?? unknownAbility, macs };
    });
    if (absent.length === 0) return new Map();
    const living = new Map([...abilities].filter(([name]) => ring.isAlive(name)));
    return new Map(absent.map((node) => [node.name, proxiedInterfaces(node, living, nodeName)]));
  }

  close(): void {
    this.#nodes.close();
    this.#network.close();
  }

  report(news: AbsenceNews): void {
    const { logger, findings } = this.#options;
    const fields = { op: "absentSpeaker", node: news.name };
    // Every death begins with a moment in which the node is asked. That is no news.
    if (news.kind === "node-released" && !this.#serving.delete(news.name)) return;
    findings.inc(1, { finding: news.kind });
    if (news.kind === "node-serves") {
      this.#serving.add(news.name);
      const left = goDuration(Math.round(news.leftMs / 1000));
      const msg = `the node answers without its speaker, and keeps its addresses for up to ${left}`;
      logger.info({ ...fields, msg });
    } else if (news.kind === "cut-off") {
      const msg =
        "neither this node nor another speaker or the gateway answers: this speaker may be cut off, and takes no addresses over";
      logger.warn({ ...fields, msg });
    } else {
      const error = news.why === "silent" ? this.#nodes.sendError : undefined;
      const why = error ? `this speaker cannot ask the node (${error})` : whyReleased[news.why];
      const msg = `other nodes take the addresses of node "${news.name}" over: ${why}`;
      logger.info({ ...fields, why: news.why, msg });
      if (news.why === "expired") this.#recordExpiry(news.name, msg);
    }
  }

  #recordExpiry(node: string, message: string): void {
    const { ring, nodeName } = this.#options;
    if (watchersOf(node, ring.alive())[0] !== nodeName) return;
    const object = nodeReference(node);
    this.#reporter.report({ object, type: "Warning", reason: "SpeakerDead", message });
  }
}
