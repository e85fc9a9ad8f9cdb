/** Makes the plan of egress after each change, and gives its rules to the kernel. */
import { Balancers } from "../../announce/balancing/index.ts";
import {
  type EgressPlan,
  type EgressService,
  planEgress,
  PodMacs,
  staleFlows,
} from "../../announce/egress/index.ts";
import { forwardingNode } from "../../announce/forwarding/index.ts";
import { isSameValue } from "../../base/index.ts";
import type {
  EgressStatus,
  ForwardingProblem,
  StatusResponse,
} from "../../model/speaker-api/index.ts";
import {
  checkNetfilter,
  defaultRouteOf,
  forgetUdpFlows,
  routeTo,
} from "../../platform/linux/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import { familyOfText, type IpAddress, type MacAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { type EgressRules, egressTable } from "../../protocols/netfilter/index.ts";
import type { SpeakerContext } from "../core/feature.ts";
import type { RingMembers } from "../core/speaker-observer.ts";
import type { ForwardingOffer } from "../forwarding/index.ts";
import { FamilyTables } from "../lan/family-tables.ts";
import { resolveNeighbor } from "../lan/rtnetlink.ts";
import { leaseMarginMs, UninstallNotice } from "../lan/uninstall-notice.ts";
import type { Layer2Offer } from "../layer2/index.ts";
import { EgressReport } from "./egress-report.ts";

/** What the view of the cluster does not have. */
export interface EgressInputs {
  /** Those with an annotation of egress. */
  readonly services: Set<string>;
  interfaces: readonly NetworkInterface[];
  members?: RingMembers;
}

interface KeeperParts extends ForwardingOffer, Pick<Layer2Offer, "protocol"> {
  readonly name: string;
  /** An earlier speaker has left its table. */
  readonly hasRules: boolean;
  readonly restartGraceMs: number;
}

const gatherMs = 20;
/** The inherited rules stay until the first elections are over. */
const inheritedMs = 1000;
/** No event says that a route or a neighbour has changed. */
const reviewMs = 5000;

export class EgressKeeper {
  readonly #speaker: SpeakerContext;
  readonly #parts: KeeperParts;
  readonly #followed: EgressInputs;
  readonly #macs = new PodMacs(neighborMacOf);
  readonly #incapable = checkNetfilter();
  readonly #tables: FamilyTables;
  readonly #notice: UninstallNotice;
  readonly #report: EgressReport;
  readonly #timers = new NamedTimers<"plan" | "review">(() => this.#makePlan());
  #plan: EgressPlan | undefined;
  #swept: EgressRules | undefined;

  constructor(speaker: SpeakerContext, parts: KeeperParts, followed: EgressInputs) {
    const { name, restartGraceMs } = parts;
    this.#speaker = speaker;
    this.#parts = parts;
    this.#followed = followed;
    this.#notice = new UninstallNotice(speaker, "egress");
    this.#report = new EgressReport(speaker);
    this.#tables = new FamilyTables({
      name,
      wanted: (family) =>
        egressTable({ family, name }, this.#plan!.rules, restartGraceMs + leaseMarginMs),
      onWritten: () => this.#sweep(),
    });
    if (parts.hasRules) this.#timers.set("plan", inheritedMs);
  }

  planSoon(): void {
    this.#timers.setOnce("plan", gatherMs);
  }

  status(): Pick<StatusResponse, "egress"> {
    const egress = this.#pods();
    return egress.length === 0 ? {} : { egress };
  }

  /** The rules stay if the node keeps its addresses. */
  close(): void {
    this.#timers.cancelAll();
    this.#notice.stop();
    const isAwaited = this.#parts.restartGraceMs > 0 && !this.#notice.isGiven;
    this.#tables.close(isAwaited ? "leave" : "remove");
  }

  #pods(): EgressStatus[] {
    return (this.#plan?.pods ?? []).map((pod) => {
      const uncovered = pod.uncovered ?? this.#tables.failureOf(familyOfText(pod.address));
      return uncovered ? { ...pod, uncovered } : pod;
    });
  }

  #makePlan(): void {
    const { cluster, nodeName } = this.#speaker;
    const { members, interfaces } = this.#followed;
    const [before, services] = [this.#plan, this.#services()];
    this.#macs.beginPlan();
    this.#plan = planEgress(services, {
      self: nodeName,
      nodes: new Map(cluster.nodes.entries().map(([name, node]) => [name, forwardingNode(node)])),
      interfaces,
      speakers: members?.speakers,
      balancers:
        members && this.#parts.keepsConnections
          ? new Balancers(members.alive, members.forwarding)
          : undefined,
      defaultInterfaceIndex: (family) => defaultRouteOf(family)?.interfaceIndex,
      macOf: (pod) => this.#incapable ?? this.#macs.of(pod),
    });
    if (!isSameValue(before?.rules, this.#plan.rules)) this.#tables.write();
    this.#report.update(services, this.#pods());
    if (services.length > 0) this.#timers.set("review", this.#macs.isAsking ? gatherMs : reviewMs);
  }

  #services(): EgressService[] {
    const { cluster } = this.#speaker;
    const announced = new Set(cluster.announcedServices());
    return [...this.#followed.services].sort().flatMap((key) => {
      const service = cluster.announceable(key);
      const slices = cluster.endpoints.slicesOf(key);
      const owner = this.#parts.protocol.ownerOf(key);
      return service ? { ...service, slices, owner, isAnnouncedHere: announced.has(key) } : [];
    });
  }

  #sweep(): void {
    const [before, { rules }] = [this.#swept, this.#plan!];
    if (this.#tables.failureOf(4) ?? this.#tables.failureOf(6)) return;
    this.#swept = rules;
    if (rules.sources.length === 0 && !before?.sources.length) return;
    forgetUdpFlows(staleFlows(before, rules)).catch((error: unknown) => {
      const msg = "running UDP flows keep their source address";
      this.#speaker.logger.warn({ op: "egress", error, msg });
    });
  }
}

function neighborMacOf(ip: IpAddress): MacAddress | ForwardingProblem | undefined {
  const fix = "if the pod runs, use the egress feature of the network plugin";
  try {
    const route = routeTo(ip);
    if (route && !route.gateway) return resolveNeighbor(ip, route.interfaceIndex)?.mac;
    return { problem: "the node has no direct route to the pod", fix };
  } catch (error) {
    // Mostly the pod's interface has just gone.
    const problem = `the node cannot ask for the pod's MAC address (${(error as Error).message})`;
    return { problem, fix };
  }
}
