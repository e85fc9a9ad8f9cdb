/** Makes the plan of egress after each change, and gives its rules to the kernel. */
import { Balancers } from "../../announce/balancing/index.ts";
import {
  type EgressNode,
  type EgressPlan,
  EgressRoutes,
  type EgressService,
  listedPods,
  planEgress,
  PodMacs,
} from "../../announce/egress/index.ts";
import { MemberNodes } from "../../announce/forwarding/index.ts";
import type { NumberedPath } from "../../announce/gateways/index.ts";
import { isSameValue, type ProblemWithFix } from "../../base/index.ts";
import type { EgressStatus, StatusResponse } from "../../model/speaker-api/index.ts";
import { checkNetfilter, readRpFilter } from "../../platform/linux/index.ts";
import { monotonicMs, NamedTimers, within } from "../../platform/process/index.ts";
import {
  familyOfText,
  formatAddress,
  type IpAddress,
  type MacAddress,
} from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { type EgressRules, egressTable, renewEgressHold } from "../../protocols/netfilter/index.ts";
import type { SpeakerContext } from "../core/feature.ts";
import type { AnnotatedServices } from "../core/service-changes.ts";
import type { RingMembers } from "../core/speaker-observer.ts";
import type { ForwardingOffer } from "../forwarding/index.ts";
import { FamilyTables } from "../lan/family-tables.ts";
import { markedRouteTo, resolveNeighbor } from "../lan/rtnetlink.ts";
import { leaseMarginMs, UninstallNotice } from "../lan/uninstall-notice.ts";
import type { Layer2Offer } from "../layer2/index.ts";
import type { RingOffer } from "../ring/index.ts";
import { AddressGossip } from "./address-gossip.ts";
import { EgressReport } from "./egress-report.ts";
import { FlowSweeper } from "./flow-sweeper.ts";
import { NodePods } from "./node-pods.ts";
import { PortLeases } from "./port-leases.ts";

/** What the view of the cluster does not have. */
export interface EgressInputs {
  /** Those with an annotation of egress. */
  readonly services: AnnotatedServices;
  interfaces: readonly NetworkInterface[];
  gateways: readonly NumberedPath[];
  members?: RingMembers;
  /** Kept until a node or the configuration changes. */
  routes?: EgressRoutes | undefined;
}

interface KeeperParts extends ForwardingOffer, Pick<Layer2Offer, "protocol"> {
  readonly membership: RingOffer["membership"];
  readonly name: string;
  readonly bgpType: string;
  /** An earlier speaker has left its table. */
  readonly hasRules: boolean;
  readonly restartGraceMs: number;
}

const gatherMs = 20;
const maxLeaveMs = 1000;
/** The inherited rules stay until the first elections are over. */
const inheritedMs = 1000;
/** No event says that a route or a neighbour has changed. */
const reviewMs = 5000;
/** Well within the time after which the kernel ends a hold. */
const renewalMs = 1000;

const notWritten = {
  problem: "the kernel does not have its rule yet",
  fix: "if that lasts, stop the program on the node that flushes nftables",
};

export class EgressKeeper {
  readonly #speaker: SpeakerContext;
  readonly #parts: KeeperParts;
  readonly #followed: EgressInputs;
  readonly #macs = new PodMacs(neighborMacOf);
  readonly #incapable = checkNetfilter();
  readonly #tables: FamilyTables;
  readonly #notice: UninstallNotice;
  readonly #report: EgressReport;
  readonly #flows: FlowSweeper;
  readonly #timers = new NamedTimers<"plan" | "review">(() => this.#makePlan());
  readonly #addresses: AddressGossip;
  /** Only while a Service asks for egress. */
  #nodePods: NodePods | undefined;
  /** From the first such Service on, as the block is given back only after its last connection. */
  #leases: PortLeases | undefined;
  #blocks: ReadonlyMap<number, string> | undefined;
  readonly #nodes = new MemberNodes();
  #plan: EgressPlan | undefined;
  /** The rules that the kernel has taken. */
  #written: EgressRules | undefined;

  constructor(speaker: SpeakerContext, parts: KeeperParts, followed: EgressInputs) {
    this.#speaker = speaker;
    this.#parts = parts;
    this.#followed = followed;
    this.#notice = new UninstallNotice(speaker, "egress");
    this.#report = new EgressReport(speaker);
    this.#flows = new FlowSweeper(speaker.logger);
    this.#addresses = new AddressGossip(speaker, parts.membership);
    this.#tables = new FamilyTables({
      name: parts.name,
      wanted: (family) => {
        const last = this.#tables.lastOf(family);
        if (last) renewEgressHold(last);
        const leaseMs = parts.restartGraceMs + leaseMarginMs;
        return last ?? egressTable({ family, name: parts.name }, this.#plan!.rules, leaseMs);
      },
      onWritten: (wasLost) => this.#sweepAfterWrite(wasLost),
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

  /** Running UDP flows would keep an address that nobody announces any more. */
  async leave(): Promise<void> {
    const before = this.#written;
    if (!this.#notice.isGiven || before === undefined)
      return within(maxLeaveMs, this.#flows.finish());
    await this.#tables.remove();
    await within(maxLeaveMs, this.#flows.end(before));
  }

  /** The rules stay if the node keeps its addresses. */
  close(): void {
    this.#timers.cancelAll();
    this.#flows.close();
    this.#notice.stop();
    this.#nodePods?.stop();
    this.#leases?.stop();
    const isAwaited = this.#parts.restartGraceMs > 0 && !this.#notice.isGiven;
    this.#tables.close(isAwaited ? "leave" : "remove");
  }

  #pods(): EgressStatus[] {
    const written = new Set(
      this.#written?.sources.flatMap(({ address, pods }) =>
        pods.map(({ ip }) => `${formatAddress(address)} ${formatAddress(ip)}`),
      ),
    );
    const isLost = { 4: this.#tables.isLost(4), 6: this.#tables.isLost(6) };
    return (this.#plan?.pods ?? []).map((pod) => {
      const family = familyOfText(pod.address);
      const hasRule = written.has(`${pod.address} ${pod.pod}`) && !isLost[family];
      const uncovered = pod.uncovered ?? this.#tables.failureOf(family) ?? (!hasRule && notWritten);
      return uncovered ? { ...pod, uncovered } : pod;
    });
  }

  /** Returns false while the pods are not known. The inherited rules stay meanwhile. */
  #followPods(services: readonly EgressService[]): boolean {
    if (this.#followed.services.size === 0) {
      this.#nodePods?.stop();
      this.#nodePods = undefined;
      return true;
    }
    this.#nodePods ??= new NodePods(this.#speaker, () => this.planSoon());
    const listed = services
      .flatMap((service) => [...listedPods(service, 4), ...listedPods(service, 6)])
      .filter(({ node }) => node === this.#speaker.nodeName);
    this.#nodePods.setListed(
      listed.map(({ service, ip, isReady }) => [service, ip.value, isReady]).join(),
    );
    return this.#nodePods.isSettled;
  }

  /** Returns false while the blocks are not known. */
  #followBlocks(): boolean {
    if (this.#followed.services.size > 0)
      this.#leases ??= new PortLeases(this.#speaker, () => this.planSoon());
    if (!this.#leases?.isSettled) return this.#leases === undefined;
    const { nodes } = this.#leases;
    if (!isSameValue(nodes, this.#blocks)) this.#parts.setPortBlocks(nodes);
    this.#blocks = nodes;
    return true;
  }

  #makePlan(): void {
    const [before, services, nowMs] = [this.#plan, this.#services(), monotonicMs()];
    if (services.length > 0) this.#addresses.publish(this.#followed.interfaces);
    if ([this.#followPods(services), this.#followBlocks()].includes(false)) return;
    this.#macs.beginPlan(nowMs);
    this.#plan = planEgress(services, this.#node(nowMs));
    const { rules, needsPorts } = this.#plan;
    this.#leases?.setNeeded(needsPorts && this.#incapable === undefined);
    const hasChanged = !isSameValue(before?.rules, rules);
    if (hasChanged || rules.hold) this.#tables.write(hasChanged);
    this.#report.update(services, this.#pods());
    const waitMs = this.#macs.isAsking ? gatherMs : rules.hold ? renewalMs : reviewMs;
    if (services.length > 0) this.#timers.set("review", waitMs);
  }

  #node(nowMs: number): EgressNode {
    const { cluster, nodeName, ignoresExcludeLabel } = this.#speaker;
    const { members, interfaces, gateways } = this.#followed;
    this.#nodes.setAlive(members?.alive ?? new Set());
    this.#nodes.setAll(cluster.nodes);
    this.#followed.routes ??= new EgressRoutes({
      self: nodeName,
      nodes: cluster.nodes,
      bgpType: this.#parts.bgpType,
      ignoresExcludeLabel,
      configOfAllNodes: () => cluster.configOfAllNodes(),
    });
    return {
      self: nodeName,
      nowMs,
      routes: this.#followed.routes,
      nodes: this.#nodes.all,
      furtherAddresses: this.#addresses.ofAllNodes(),
      interfaces,
      gateways,
      pods: this.#nodePods?.all,
      mayHold: this.#nodePods?.isLive === true && this.#incapable === undefined,
      speakers: members?.speakers,
      balancers:
        members && this.#parts.keepsConnections
          ? new Balancers(members.alive, members.forwarding)
          : undefined,
      routeTo,
      rpFilter: readRpFilter,
      portBlock: this.#leases?.own,
      macOf: (pod) => this.#incapable ?? this.#macs.of(pod),
    };
  }

  #services(): EgressService[] {
    const { cluster } = this.#speaker;
    return this.#followed.services.keys.flatMap((key) => {
      const service = cluster.announceable(key);
      const slices = cluster.endpoints.slicesOf(key);
      const owner = this.#parts.protocol.ownerOf(key);
      return service
        ? { ...service, slices, owner, isAnnouncedHere: cluster.isAnnounced(key) }
        : [];
    });
  }

  /** After a loss, flows may have begun without the rules. */
  #sweepAfterWrite(wasLost: boolean): void {
    const [before, rules] = [this.#written, { ...this.#plan!.rules, hold: undefined }];
    const sources = rules.sources.filter(({ address }) => !this.#tables.failureOf(address.family));
    this.#written = { ...rules, sources };
    this.#flows.changed(before, this.#written, wasLost);
  }
}

function routeTo(to: IpAddress, mark = 0): ReturnType<typeof markedRouteTo> {
  try {
    return markedRouteTo(to, mark);
  } catch {
    // There is no route.
    return undefined;
  }
}

function neighborMacOf(ip: IpAddress): MacAddress | ProblemWithFix | undefined {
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
