/**
 * Decides for which addresses this node forwards packets, and keeps the table of each family up to date. All addresses
 * count with `--keep-connections` and during an evacuation, and otherwise those of balanced Services (FWD-1).
 */
import { Balancers, forwardingText } from "../../announce/balancing/index.ts";
import { isSameValue } from "../../base/index.ts";
import type { Node } from "../../model/kube/index.ts";
import type { AddressMove } from "../../model/speaker-api/index.ts";
import {
  defaultRouteOf,
  hasNftTable,
  readRpFilter,
  removeNftTable,
} from "../../platform/linux/index.ts";
import { type Logger, monotonicMs, NamedTimers, within } from "../../platform/process/index.ts";
import {
  familyOfText,
  type Family,
  type IpAddress,
  parsePrefix,
} from "../../protocols/ip/index.ts";
import type { InterfacePlan, NetworkInterface } from "../../protocols/layer2/index.ts";
import type { RingMembers } from "../core/speaker-observer.ts";
import { type ClusterServices, tableName } from "../core/speaker-view.ts";
import { ForwardingTable, type Surroundings, type TableKind } from "./forwarding-table.ts";
import {
  type ForwardingNode,
  clientInterfaces,
  forwardingNode,
  type SecondEntry,
  secondEntry,
  subnetPeers,
} from "./forwarding-path.ts";
import { ForwardingTrials, portsToTry } from "./forwarding-trial.ts";
import { kubeProxyDelayMs, portChoices, StartingNodes } from "./port-choices.ts";

export interface ForwarderOptions {
  readonly nodeName: string;
  readonly logger: Logger;
  readonly services: ClusterServices;
  readonly isBalanced: (service: string) => boolean;
  /** `--keep-connections` */
  readonly keepsConnections: boolean;
  readonly hasGossip: boolean;
  /** How long lasting rules count without the speaker. */
  readonly leaseMs: number;
  /** By address: when it came to this node before the forwarder was there. */
  readonly arrivedMs?: ReadonlyMap<string, number>;
  /** Called after each write, with the text for the gossip. */
  readonly onWritten: (reports: string) => void;
}

export const families = [4, 6] as const;
/** Connections may still be on other nodes. After this time kube-proxy's nodes forget an idle one too. */
const afterUseMs = 24 * 3_600_000;
/** Heartbeats must not wait for thousands of Services. */
const maxTurnMs = 10;
/** Nor does an election wait long for a slow kernel. After a restart other speakers still answer for this node for 2 s. */
const maxElectionWaitsMs = { join: 100, restart: 1500 } as const;
/** After the reload of a firewall nothing is forwarded until the next look. */
const periodsMs = { look: 250, filter: 2000, renew: 20_000 } as const;
type Timer = "evacuation" | "balancing" | keyof typeof periodsMs;

export class ConnectionForwarder {
  readonly #options: ForwarderOptions;
  readonly trials: ForwardingTrials;
  readonly #nodes = new Map<string, ForwardingNode>();
  /** A family gets its table with its first address. */
  readonly #tables = new Map<Family, ForwardingTable>();
  /** The addresses in the tables, by Service. */
  readonly #covered = new Map<string, readonly IpAddress[]>();
  readonly #balanced = new Set<string>();
  /** The Services with the policy Local that are balanced, or whose connections are kept. */
  readonly #local = new Set<string>();
  /** Services whose ports are to be written. */
  readonly #waiting = new Set<string>();
  readonly #starting = new StartingNodes();
  readonly #startTimers = new NamedTimers((service) => this.endpointsChanged(service));
  readonly #timers = new NamedTimers<Timer>((name) => this.#onTimer(name));
  /** Why tables exist, besides the flag. Each reason ends a day after its last use. */
  readonly #reasons = new Set<"evacuation" | "balancing">();
  readonly #arrivedMs: Map<string, number>;
  #subnets: Surroundings["subnets"] = [];
  /** Those with an address in a network of the node. */
  #interfaces: readonly Pick<NetworkInterface, "name" | "index" | "addresses" | "subnets">[] = [];
  #linksUp: ReadonlySet<string> = new Set();
  #members: Pick<Surroundings, "alive" | "speakers" | "balancers" | "absent">;
  /** The nodes of this one's subnets, for which the ports were written. */
  readonly #near = new Map<Family, ReadonlySet<string>>();
  /** The families whose table or one of whose paths has failed. */
  readonly #failing = new Set<Family>();
  #filtered: SecondEntry | undefined;
  #isFilterDue = false;
  #hasIpvs = false;
  #isStarted = false;
  #arePathsDue = false;
  #nextTurn: NodeJS.Immediate | undefined;
  /** The writes that the kernel does not have yet. */
  #writes = 0;
  /** Each is called when the kernel has a write with all ports that began later. */
  readonly #onWhole: (() => void)[] = [];

  constructor(options: ForwarderOptions) {
    this.#options = options;
    this.#arrivedMs = new Map(options.arrivedMs);
    const balancers = options.hasGossip ? new Balancers([]) : undefined;
    this.#members = { alive: undefined, speakers: undefined, balancers, absent: new Set() };
    this.trials = new ForwardingTrials({
      ...options,
      around: () => this.around,
      onNews: () => this.#pathsChanged(),
    });
  }

  get tables(): ReadonlyMap<Family, ForwardingTable> {
    return this.#tables;
  }

  get balanced(): ReadonlySet<string> {
    return this.#balanced;
  }

  /** By address: when it last came to this node without forwarding. */
  get arrivedMs(): ReadonlyMap<string, number> {
    return this.#arrivedMs;
  }

  /** Strict `rp_filter` of this node drops what others forward for this balanced address. */
  get filtered(): SecondEntry | undefined {
    return this.#filtered;
  }

  get coversAll(): boolean {
    return this.#options.keepsConnections || this.#reasons.has("evacuation");
  }

  /** An evacuation alone leaves no rules behind, as its user has asked for none. */
  get isLasting(): boolean {
    return this.#options.keepsConnections || this.#reasons.has("balancing");
  }

  get isWritten(): boolean {
    return this.#isStarted && this.#nextTurn === undefined && this.#writes === 0;
  }

  get around(): Omit<Surroundings, "interfaces" | "needsProofs"> {
    const [self, nodes] = [this.#options.nodeName, this.#nodes];
    return { self, nodes, subnets: this.#subnets, ...this.#members };
  }

  /** All objects are known. A table of an earlier speaker is replaced, or removed if nothing needs it. */
  start(): void {
    this.#isStarted = true;
    this.allChanged();
    for (const family of families) {
      const table = { family, name: this.#tableName };
      if (!this.#tables.has(family) && hasNftTable(table)) removeNftTable(table);
    }
    this.#pathsChanged();
    this.#write();
  }

  allChanged(): void {
    for (const service of this.#options.services.keys()) this.serviceChanged(service);
  }

  serviceChanged(service: string): void {
    if (!this.#isStarted) return;
    const { services, isBalanced } = this.#options;
    const ips = services.get(service)?.ips ?? [];
    this.#setBalanced(service, ips.length > 0 && isBalanced(service));
    // The connections of a Service that is no longer balanced are still on other nodes.
    const isCovered = this.coversAll || this.#balanced.has(service) || this.#covered.has(service);
    if (isCovered) this.#cover(service, ips);
    this.#setLocal(service);
  }

  #setLocal(service: string): void {
    const isLocal = this.#options.services.get(service)?.view.externalTrafficPolicy === "Local";
    const isKept = this.#options.keepsConnections || this.#balanced.has(service);
    if (this.#local.delete(service) || (isLocal && isKept)) this.#queue(service);
    if (isLocal && isKept) this.#local.add(service);
  }

  endpointsChanged(service: string): void {
    if (this.#local.has(service)) this.#queue(service);
  }

  setNode(name: string, object: Node | undefined): void {
    const [before, now] = [this.#nodes.get(name), object && forwardingNode(object)];
    if (now === undefined) this.#nodes.delete(name);
    else this.#nodes.set(name, now);
    // The kubelet's heartbeats change nothing of this.
    if (isSameValue(before, now)) return;
    if (now?.isLeaving && !before?.isLeaving) this.#beginEvacuation();
    else if (before?.isLeaving && !now?.isLeaving) this.#endEvacuation();
    this.#pathsChanged();
  }

  setInterfaces({ all, arp, ndp, asking }: InterfacePlan): void {
    const texts = new Set([...arp, ...ndp].flatMap(({ subnets = [] }) => subnets));
    const subnets = [...texts].flatMap((text) => parsePrefix(text) ?? []);
    const indexes = new Set(asking.map(({ index }) => index));
    const own = all.filter(({ index }) => indexes.has(index));
    const up = clientInterfaces(
      own.filter(({ operState }) => operState === "up"),
      undefined,
    );
    // Clients may come back to this node before it has met the nodes that served them meanwhile.
    const hasReturned = up.some((name) => !this.#linksUp.has(name));
    if (hasReturned) for (const table of this.#tables.values()) table.hold();
    this.#linksUp = new Set(up);
    const interfaces = own.map(({ name, index, addresses, subnets: its = [] }) => ({
      name,
      index,
      addresses,
      subnets: its,
    }));
    const now = [subnets, interfaces, all.some(({ name }) => name === "kube-ipvs0")] as const;
    if (!hasReturned && isSameValue(now, [this.#subnets, this.#interfaces, this.#hasIpvs])) return;
    const hadIpvs = this.#hasIpvs;
    [this.#subnets, this.#interfaces, this.#hasIpvs] = now;
    if (this.#hasIpvs !== hadIpvs) this.#rewrite(this.#tables.keys());
    this.#pathsChanged();
  }

  /**
   * Returns what the election is to wait for. A node that has joined may have connections of addresses that now come here, and
   * without the path to it their segments would be reset. Those of a dead node are lost in any case.
   */
  setMembers({
    alive,
    speakers,
    forwarding,
    absent,
  }: Pick<RingMembers, "alive" | "speakers" | "forwarding" | "absent">): Promise<void> | undefined {
    const hasJoined = !alive.isSubsetOf(this.#members.alive ?? new Set());
    this.#members = { alive, speakers, absent, balancers: new Balancers(alive, forwarding) };
    this.#arePathsDue = true;
    if (!this.#isStarted) return undefined;
    const isRestart = this.#tables.values().some(({ isInherited }) => isInherited);
    const isAwaited = hasJoined && this.#tables.size > 0;
    const written = isAwaited && new Promise<void>((resolve) => this.#onWhole.push(resolve));
    this.#write();
    return written
      ? within(maxElectionWaitsMs[isRestart ? "restart" : "join"], written)
      : undefined;
  }

  moved({ ips, from, to }: AddressMove): void {
    if (to !== this.#options.nodeName) return;
    for (const address of ips) {
      if (!this.coversAll) this.#arrivedMs.set(address, monotonicMs());
      this.#tables.get(familyOfText(address))?.setFormerOwner(address, from);
    }
    if (this.#tables.size > 0) this.#schedule();
  }

  /** `isRemoved`: lasting tables end too. */
  close(isRemoved: boolean): void {
    this.#isStarted = false;
    clearImmediate(this.#nextTurn);
    this.#timers.cancelAll();
    this.#startTimers.cancelAll();
    this.#closeTables([...this.#tables.keys()], isRemoved);
  }

  get #tableName(): string {
    return tableName("forwarding", this.#options.services);
  }

  get #kind(): TableKind {
    return { isLasting: this.isLasting, hasIpvs: this.#hasIpvs };
  }

  #rewrite(rewritten: Iterable<Family>): void {
    for (const family of rewritten) {
      this.#tables.get(family)!.rewrite(this.#kind);
      this.#near.delete(family);
    }
    this.#pathsChanged();
  }

  #setBalanced(service: string, isBalanced: boolean): void {
    if (!isBalanced && !this.#balanced.delete(service)) return;
    this.#isFilterDue = true;
    this.#queue(service);
    if (isBalanced) {
      this.#balanced.add(service);
      this.#timers.cancel("balancing");
      this.#setReason("balancing", true);
    } else if (this.#balanced.size === 0) this.#timers.set("balancing", afterUseMs);
  }

  /** Each evacuation tries the tables again that the kernel has refused. */
  #beginEvacuation(): void {
    this.#timers.cancel("evacuation");
    this.trials.clear();
    this.#setReason("evacuation", true);
    this.#retryFailed();
    this.allChanged();
  }

  #endEvacuation(): void {
    for (const service of this.#balanced) this.#queue(service);
    const isAny = this.#nodes.values().some(({ isLeaving }) => isLeaving);
    if (!isAny) this.#timers.set("evacuation", afterUseMs);
  }

  #setReason(reason: "evacuation" | "balancing", holds: boolean): void {
    if (this.#reasons.has(reason) === holds) return;
    const wasLasting = this.isLasting;
    if (holds) this.#reasons.add(reason);
    else this.#reasons.delete(reason);
    this.#options.logger.info({ op: "forward", msg: reasonTexts[reason][holds ? 0 : 1] });
    if (!this.coversAll && !this.isLasting) this.#closeTables([...this.#tables.keys()], true);
    if (this.isLasting !== wasLasting) this.#rewrite(this.#tables.keys());
    if (!holds && !this.coversAll)
      for (const service of this.#covered.keys())
        if (!this.#balanced.has(service)) this.#cover(service, []);
    this.#pathsChanged();
  }

  #onTimer(name: Timer): void {
    if (name === "evacuation" || name === "balancing") return this.#setReason(name, false);
    if (name === "renew") this.#retryFailed();
    for (const [family, table] of this.#tables) {
      if (name === "renew") table.renewLease();
      if (!table.isLost) continue;
      const msg = `another program has removed or replaced the table ${this.#tableName} of nftables: writing it again`;
      this.#options.logger.warn({ op: "forward", msg });
      this.#rewrite([family]);
    }
    // No event says that a sysctl has changed.
    if (name === "renew" || (name === "filter" && this.#filtered)) {
      this.#isFilterDue = true;
      this.#schedule();
    }
    if (this.isLasting) this.#timers.set(name, periodsMs[name]);
  }

  #retryFailed(): void {
    const failed = families.filter((family) => this.#tables.get(family)?.failure);
    if (failed.length === 0) return;
    this.#closeTables(failed, true);
    this.allChanged();
  }

  #closeTables(closed: readonly Family[], isRemoved: boolean): void {
    for (const family of closed) {
      this.#tables.get(family)?.close(isRemoved);
      this.#tables.delete(family);
      this.#near.delete(family);
    }
    for (const [service, ips] of this.#covered)
      this.#covered.set(
        service,
        ips.filter(({ family }) => !closed.includes(family)),
      );
  }

  #cover(service: string, ips: readonly IpAddress[]): void {
    const before = this.#covered.get(service) ?? [];
    if (ips.length > 0) this.#covered.set(service, ips);
    else this.#covered.delete(service);
    if (isSameValue(before, ips)) return;
    for (const ip of ips) this.#tableOf(ip.family).addAddress(ip);
    for (const ip of before) this.#tables.get(ip.family)?.removeAddress(ip);
    this.#schedule();
  }

  #tableOf(family: Family): ForwardingTable {
    const known = this.#tables.get(family);
    if (known !== undefined) return known;
    const { services } = this.#options;
    const probeTarget = () => portsToTry(services, this.#covered.keys(), family).next().value;
    const own = {
      family,
      name: this.#tableName,
      probeTarget,
      onChange: () => this.#pathsChanged(),
    };
    const table = new ForwardingTable({ ...this.#options, ...own }, this.#kind);
    this.#tables.set(family, table);
    this.#pathsChanged();
    return table;
  }

  #queue(service: string): void {
    this.#waiting.add(service);
    this.#schedule();
  }

  #pathsChanged(): void {
    this.#arePathsDue = true;
    this.#schedule();
  }

  #schedule(): void {
    if (!this.#isStarted) return;
    this.#nextTurn ??= setImmediate(() => {
      this.#nextTurn = undefined;
      this.#write(maxTurnMs);
    });
  }

  #write(forServicesMs = 0): void {
    if (this.#arePathsDue) this.#writePaths();
    if (this.#isFilterDue) this.#checkFilter();
    const endMs = monotonicMs() + forServicesMs;
    for (const service of forServicesMs > 0 ? this.#waiting : []) {
      this.#writePorts(service);
      if (monotonicMs() >= endMs) break;
    }
    const isWhole = this.#waiting.size === 0;
    if (!isWhole) this.#schedule();
    const areMembersKnown = this.#members.alive !== undefined || !this.#options.hasGossip;
    const commits = this.#tables.values().map((table) => table.commit(isWhole && areMembersKnown));
    const waiting = isWhole ? this.#onWhole.splice(0) : [];
    this.#writes++;
    void Promise.all(commits).then(() => {
      this.#writes--;
      if (this.#isStarted) this.#report(isWhole);
      for (const resolve of waiting) resolve();
    });
    if (this.isLasting)
      for (const [name, ms] of Object.entries(periodsMs)) this.#timers.setOnce(name as Timer, ms);
  }

  #report(isWhole: boolean): void {
    const { around } = this;
    const reports = [...this.#tables].flatMap(([family, table]) => {
      const report = table.report(around, isWhole);
      const isFiltered = report?.state !== "incapable" && this.#filtered?.address.family === family;
      return report ? { ...report, ...(isFiltered && { state: "failing" as const }) } : [];
    });
    this.#options.onWritten(forwardingText(reports));
  }

  /** Linux has `rp_filter` for IPv4 only. */
  #checkFilter(): void {
    this.#isFilterDue = false;
    const own = this.#tables.get(4)?.subnet;
    const addresses = this.#balanced.values().flatMap((one) => this.#covered.get(one) ?? []);
    const found =
      own && secondEntry(addresses, own, this.#interfaces, defaultRouteOf(4)?.interfaceIndex);
    this.#filtered = found && readRpFilter(found.forwardedOn) === 1 ? found : undefined;
  }

  #writePaths(): void {
    this.#arePathsDue = false;
    this.#isFilterDue = true;
    const { around } = this;
    const isEvacuating = this.#reasons.has("evacuation");
    const interfaces = clientInterfaces(this.#interfaces, this.#nodes.get(around.self));
    for (const [family, table] of this.#tables) {
      // Segments that the firewall drops would leave their clients waiting. Without forwarding they are reset at once.
      const needsProofs = !isEvacuating || this.trials.obstacles.get(family)?.isCertain === true;
      table.setSurroundings({ ...around, interfaces, needsProofs });
      const hasFailed =
        table.failure !== undefined || table.proofs.nodesThatAre("failed").length > 0;
      // An earlier trial may be older than the cause.
      if (hasFailed && !this.#failing.has(family)) void this.trials.try(family);
      else if (isEvacuating) this.trials.tryOnce(family);
      if (hasFailed) this.#failing.add(family);
      else this.#failing.delete(family);
      const near = new Set([around.self, ...subnetPeers(around, family)]);
      const before = this.#near.get(family);
      this.#near.set(family, near);
      if (before?.symmetricDifference(near).size !== 0)
        for (const service of this.#local) this.#queue(service);
    }
  }

  #writePorts(service: string): void {
    const { services, nodeName: self } = this.#options;
    this.#waiting.delete(service);
    const known = this.#local.has(service) ? services.get(service) : undefined;
    const [slices, { absent }] = [services.slicesOf(service), this.#members];
    const isBalanced = this.#balanced.has(service);
    const starting = this.#starting.of(service, slices, monotonicMs(), absent);
    if (!isBalanced) this.#starting.forget(service);
    else if (starting.size > 0) this.#startTimers.setOnce(service, kubeProxyDelayMs + 10);
    const isLeaving = (node: string): boolean => this.#nodes.get(node)?.isLeaving === true;
    for (const [family, table] of this.#tables) {
      const near = this.#near.get(family)!;
      const places = { family, self, near, starting, absent, isLeaving };
      const ports = known && !table.failure ? portChoices(known, slices, places) : [];
      table.ports.set(service, isBalanced ? ports : []);
      // A client outside of the source ranges gets no pod either, and is not to visit all nodes.
      table.localPorts.set(service, known?.view.sourceRanges.length === 0 ? ports : []);
    }
  }
}

const reasonTexts = {
  evacuation: [
    "a node is evacuated: open connections are forwarded to their nodes",
    "the last evacuation ended a day ago",
  ],
  balancing: [
    "a Service is balanced: its packets are forwarded to the nodes with its pods",
    "the last Service was balanced a day ago",
  ],
} as const;
