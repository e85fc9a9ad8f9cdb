/**
 * Decides for which addresses this node forwards packets, and what the table of each family contains. All addresses
 * count with `--keep-connections` and during an evacuation, and otherwise those of balanced Services (FWD-1).
 */
import { isSameValue } from "../../base/index.ts";
import type { Node } from "../../model/kube/index.ts";
import type { ForwardingObstacle } from "../../model/speaker-api/index.ts";
import { familyOfText, type Family, type IpAddress } from "../../protocols/ip/index.ts";
import type { InterfacePlan } from "../../protocols/layer2/index.ts";
import { ownerMaps } from "../../protocols/netfilter/index.ts";
import { Balancers, forwardingText } from "../balancing/index.ts";
import { FamilyPlan, type Surroundings, type TableKind } from "./family-plan.ts";
import type {
  ForwardingCommand,
  ForwardingEvent,
  ForwardingOptions,
  ForwardingTimer,
} from "./forwarding-messages.ts";
import {
  type ForwardingNode,
  clientInterfaces,
  type SecondEntry,
  secondEntry,
  subnetPeers,
} from "./forwarding-path.ts";
import { MemberNodes } from "./member-nodes.ts";
import { linkChange, nodeLinks, noLinks } from "./node-links.ts";
import { PortQueue } from "./port-queue.ts";

type EventOf<Kind> = ForwardingEvent & { readonly kind: Kind };

/** Connections may still be on other nodes. After this time kube-proxy's nodes forget an idle one too. */
const afterUseMs = 24 * 3_600_000;
/** An election does not wait long for a slow kernel. After a restart other speakers still answer for this node for 2 s. */
const maxElectionWaitsMs = { join: 100, restart: 1500 } as const;
/** No event says that a sysctl has changed, or that the kernel would now accept a table. */
const periodsMs = { filter: 2000, retry: 20_000 } as const;
/** The events of a review at rest, which need not look at all balanced addresses again. */
const keepsSecondEntry: ReadonlySet<ForwardingEvent["kind"]> = new Set([
  "timer",
  "write-paths",
  "commit",
]);

export class ForwardingPlan {
  readonly #options: ForwardingOptions;
  readonly #commands: ForwardingCommand[] = [];
  /** The result of the last trial. A family is absent until its first one. */
  readonly #obstacles = new Map<Family, ForwardingObstacle | undefined>();
  readonly #nodes = new MemberNodes();
  /** A family gets its table with its first address. */
  readonly #tables = new Map<Family, FamilyPlan>();
  /** The addresses in the tables, by Service. */
  readonly #covered = new Map<string, readonly IpAddress[]>();
  readonly #balanced = new Set<string>();
  readonly #ports: PortQueue;
  /** By Service: its last owners, the latest first. */
  readonly #owners = new Map<string, readonly string[]>();
  /** Why tables exist, besides the flag. Each reason ends a day after its last use. */
  readonly #reasons = new Set<"evacuation" | "balancing">();
  readonly #arrivedMs: Map<string, number>;
  #links = noLinks;
  #members: Pick<Surroundings, "alive" | "speakers" | "balancers" | "absent">;
  #withoutKubeProxy: ReadonlySet<string> = new Set();
  /** The families whose table or one of whose paths has failed. */
  readonly #failing = new Set<Family>();
  #filtered: SecondEntry | undefined;
  /** The last search, with the interface of the default route at that time. */
  #second: { index: number | undefined; found: SecondEntry | undefined } | undefined;
  #portBlocks: Surroundings["portBlocks"];
  #isStarted = false;
  /** What the next write is to do, besides the ports. */
  readonly #due = new Set<"paths" | "filter" | "commit">();

  constructor(options: ForwardingOptions) {
    this.#options = options;
    this.#arrivedMs = new Map(options.arrivedMs);
    this.#ports = new PortQueue(options, {
      tables: this.#tables,
      covered: this.#covered,
      balanced: this.#balanced,
      emit: (command) => this.#emit(command),
    });
    const balancers = options.hasGossip ? new Balancers([]) : undefined;
    this.#members = { alive: undefined, speakers: undefined, balancers, absent: new Set() };
  }

  get tables(): ReadonlyMap<Family, FamilyPlan> {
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

  get obstacles(): ReadonlyMap<Family, ForwardingObstacle | undefined> {
    return this.#obstacles;
  }

  /** The Services whose addresses are in the tables. */
  get covered(): Iterable<string> {
    return this.#covered.keys();
  }

  get isStarted(): boolean {
    return this.#isStarted;
  }

  get needsWrite(): boolean {
    return this.#isStarted && (this.#due.size > 0 || this.hasWaitingPorts);
  }

  get hasWaitingPorts(): boolean {
    return this.#ports.isWaiting;
  }

  get around(): Omit<Surroundings, "interfaces" | "needsProofs"> {
    const self = this.#options.nodeName;
    const nodes = this.#nodes.all;
    const portBlocks = this.#members.balancers?.lacksPortBlocks ? undefined : this.#portBlocks;
    return { self, nodes, subnets: this.#links.subnets, portBlocks, ...this.#members };
  }

  /** The text for the gossip, once the kernel has a write. */
  report(hadAllPorts: boolean): string {
    const { around } = this;
    const reports = [...this.#tables].flatMap(([family, table]) => {
      const report = table.report(around, hadAllPorts);
      const isFiltered = report?.state !== "incapable" && this.#filtered?.address.family === family;
      return report ? { ...report, ...(isFiltered && { state: "failing" as const }) } : [];
    });
    return forwardingText(reports);
  }

  // oxlint-disable-next-line complexity -- one case for each event
  handle(event: ForwardingEvent, nowMs: number): ForwardingCommand[] {
    if (!keepsSecondEntry.has(event.kind)) this.#second = undefined;
    if (event.kind === "ready") this.#start();
    if (event.kind === "config-changed") this.#allChanged();
    if (event.kind === "service") this.#serviceChanged(event.key);
    if (event.kind === "endpoints") this.#ports.endpointsChanged(event.key);
    if (event.kind === "node") this.#setNode(event.name, event.node);
    if (event.kind === "interfaces") this.#setInterfaces(event.plan);
    if (event.kind === "members") this.#setMembers(event);
    if (event.kind === "owner-changed" && event.owned)
      this.#noteOwner(event.service, event.owned.owner);
    if (event.kind === "moved") this.#moved(event, nowMs);
    if (event.kind === "timer") this.#onTimer(event.name);
    if (event.kind === "port-blocks") this.#portBlocks = event.nodes;
    if (event.kind === "proofs" || event.kind === "port-blocks") this.#due.add("paths");
    if (event.kind === "tried") this.#tried(event);
    if (event.kind === "table-lost" || event.kind === "table-failed") this.#tableEnded(event);
    if (event.kind === "write-paths" && this.#due.delete("paths")) this.#writePaths();
    if (event.kind === "write-paths" && this.#due.delete("filter")) this.#checkFilter();
    if (event.kind === "write-ports") this.#writeNextPorts(nowMs);
    if (event.kind === "commit") this.#commit();
    return this.#commands.splice(0);
  }

  #emit(command: ForwardingCommand): void {
    this.#commands.push(command);
  }

  /** The first write replaces a table of an earlier speaker, or removes it if nothing needs it. */
  #start(): void {
    this.#isStarted = true;
    this.#allChanged();
    this.#due.add("paths");
    this.#emit({ kind: "write-now" });
  }

  #allChanged(): void {
    for (const service of this.#options.services.keys()) this.#serviceChanged(service);
  }

  #serviceChanged(service: string): void {
    if (!this.#isStarted) return;
    const { services, isBalanced } = this.#options;
    const ips = services.get(service)?.ips ?? [];
    if (ips.length === 0) this.#owners.delete(service);
    this.#setBalanced(service, ips.length > 0 && isBalanced(service));
    // The connections of a Service that is no longer balanced are still on other nodes.
    const isCovered = this.coversAll || this.#balanced.has(service) || this.#covered.has(service);
    if (isCovered) this.#cover(service, ips);
    this.#ports.serviceChanged(service);
  }

  #setNode(name: string, object: Node | undefined): void {
    const before = this.#nodes.all.get(name);
    this.#nodes.set(name, object);
    this.#nodeChanged(before, this.#nodes.all.get(name));
  }

  #nodeChanged(before: ForwardingNode | undefined, now: ForwardingNode | undefined): void {
    // The kubelet's heartbeats change nothing of this.
    if (isSameValue(before, now)) return;
    if (now?.isLeaving && !before?.isLeaving) this.#beginEvacuation();
    else if (before?.isLeaving && !now?.isLeaving) this.#endEvacuation();
    this.#due.add("paths");
  }

  #setInterfaces(plan: InterfacePlan): void {
    const before = this.#links;
    this.#links = nodeLinks(plan);
    const change = linkChange(before, this.#links);
    // Clients may come back to this node before it has met the nodes that served them meanwhile.
    if (change === "returned") for (const table of this.#tables.values()) table.hold();
    if (this.#links.hasIpvs !== before.hasIpvs) this.#rewriteAll();
    if (change !== undefined) this.#due.add("paths");
  }

  /**
   * The election waits for the path to a node that has joined. That node may have connections of addresses that now come
   * here, and without the path their segments would be reset. A node that leaves lingers in the round, so nothing waits
   * for it. One with MetalLB's speaker never was in the round, and only the hold saves its connections (SETUP-9).
   */
  #setMembers({ alive, speakers, forwarding, absent, abilities }: EventOf<"members">): void {
    const down = new Set(alive.values().filter((node) => abilities?.get(node)?.isKubeProxyDown));
    if (down.symmetricDifference(this.#withoutKubeProxy).size > 0) this.#ports.add(this.#balanced);
    this.#withoutKubeProxy = down;
    const before = this.#members.alive ?? new Set<string>();
    const hasJoined = !alive.isSubsetOf(before);
    const hasMetallbLeft = !before.difference(alive).isSubsetOf(this.#members.speakers ?? before);
    this.#members = { alive, speakers, absent, balancers: new Balancers(alive, forwarding) };
    for (const node of this.#nodes.setAlive(alive)) this.#nodeChanged(node, undefined);
    this.#due.add("paths");
    if (!this.#isStarted) return;
    const isRestart = this.#tables.values().some(({ isInherited }) => isInherited);
    const isAwaited = (hasJoined || hasMetallbLeft) && this.#tables.size > 0;
    const awaitMs = maxElectionWaitsMs[isRestart ? "restart" : "join"];
    this.#emit({ kind: "write-now", ...(isAwaited && { awaitMs }) });
  }

  #noteOwner(service: string, owner: string): void {
    const earlier = (this.#owners.get(service) ?? []).filter((node) => node !== owner);
    this.#owners.set(service, [owner, ...earlier.slice(0, ownerMaps.length)]);
  }

  #moved({ move: { service = "", ips, from, to } }: EventOf<"moved">, nowMs: number): void {
    if (to !== this.#options.nodeName) return;
    const owners = [...new Set([from, ...(this.#owners.get(service) ?? [])])];
    for (const address of ips) {
      if (!this.coversAll) this.#arrivedMs.set(address, nowMs);
      this.#tables.get(familyOfText(address))?.setFormerOwners(address, owners);
    }
    if (this.#tables.size > 0) this.#due.add("commit");
  }

  #tried({ family, obstacle }: EventOf<"tried">): void {
    // Writing without need would keep `/draining` from ever showing that all is written.
    if (obstacle?.problem !== this.#obstacles.get(family)?.problem) this.#due.add("paths");
    this.#obstacles.set(family, obstacle);
  }

  #tableEnded(event: EventOf<"table-lost" | "table-failed">): void {
    const table = this.#tables.get(event.family);
    if (table === undefined) return;
    this.#due.add("paths");
    if (event.kind === "table-failed") return void (table.failure = event.problem);
    const msg = `another program has removed or replaced the table ${this.#options.tableName} of nftables: writing it again`;
    this.#emit({ kind: "log", level: "warn", msg });
    table.rewrite(this.#kind, true);
  }

  get #kind(): TableKind {
    return { isLasting: this.isLasting, hasIpvs: this.#links.hasIpvs };
  }

  #rewriteAll(): void {
    for (const table of this.#tables.values()) table.rewrite(this.#kind, false);
  }

  #setBalanced(service: string, isBalanced: boolean): void {
    if (!isBalanced && !this.#balanced.delete(service)) return;
    this.#due.add("filter");
    this.#ports.add([service]);
    if (isBalanced) {
      this.#balanced.add(service);
      this.#emit({ kind: "cancel-timer", name: "balancing" });
      this.#setReason("balancing", true);
    } else if (this.#balanced.size === 0) this.#startTimer("balancing", afterUseMs);
  }

  /** Each evacuation tries the tables again that the kernel has refused. */
  #beginEvacuation(): void {
    this.#emit({ kind: "cancel-timer", name: "evacuation" });
    this.#obstacles.clear();
    this.#setReason("evacuation", true);
    this.#retryFailed();
    this.#allChanged();
  }

  #endEvacuation(): void {
    this.#ports.add(this.#balanced);
    const isAny = this.#nodes.all.values().some(({ isLeaving }) => isLeaving);
    if (!isAny) this.#startTimer("evacuation", afterUseMs);
  }

  #setReason(reason: "evacuation" | "balancing", holds: boolean): void {
    if (this.#reasons.has(reason) === holds) return;
    const wasLasting = this.isLasting;
    if (holds) this.#reasons.add(reason);
    else this.#reasons.delete(reason);
    this.#emit({ kind: "log", level: "info", msg: reasonTexts[reason][holds ? 0 : 1] });
    if (!this.coversAll && !this.isLasting) this.#closeTables([...this.#tables.keys()]);
    if (this.isLasting !== wasLasting) this.#rewriteAll();
    if (!holds && !this.coversAll)
      for (const service of this.#covered.keys())
        if (!this.#balanced.has(service)) this.#cover(service, []);
    this.#due.add("paths");
  }

  #startTimer(name: ForwardingTimer, ms: number): void {
    this.#emit({ kind: "start-timer", name, ms });
  }

  #onTimer(name: ForwardingTimer): void {
    if (name === "evacuation" || name === "balancing") return this.#setReason(name, false);
    for (const [family, table] of this.#tables) {
      if (name === `linger-${family}`) table.endLingering();
      if (name === `moved-${family}`) table.ageMoves();
    }
    if (name.startsWith("linger")) return void this.#due.add("paths");
    if (name.startsWith("moved")) return void this.#due.add("commit");
    if (name === "retry") this.#retryFailed();
    if (name === "retry" || this.#filtered) this.#due.add("filter");
  }

  #retryFailed(): void {
    const failed = [...this.#tables].flatMap(([family, { failure }]) => (failure ? family : []));
    if (failed.length === 0) return;
    this.#closeTables(failed);
    this.#allChanged();
  }

  #closeTables(closed: readonly Family[]): void {
    for (const family of closed) {
      this.#tables.delete(family);
      this.#emit({ kind: "stop-probes", family });
    }
    for (const [service, ips] of this.#covered)
      this.#covered.set(
        service,
        ips.filter(({ family }) => !closed.includes(family)),
      );
    this.#due.add("commit");
  }

  #cover(service: string, ips: readonly IpAddress[]): void {
    const before = this.#covered.get(service) ?? [];
    if (ips.length > 0) this.#covered.set(service, ips);
    else this.#covered.delete(service);
    if (isSameValue(before, ips)) return;
    for (const ip of ips) this.#tableOf(ip.family).addAddress(ip);
    for (const ip of before) this.#tables.get(ip.family)?.removeAddress(ip);
    this.#due.add("commit");
  }

  #tableOf(family: Family): FamilyPlan {
    const known = this.#tables.get(family);
    if (known !== undefined) return known;
    const emit = (command: ForwardingCommand): void => this.#emit(command);
    const table = new FamilyPlan({ ...this.#options, family, emit }, this.#kind);
    this.#tables.set(family, table);
    this.#due.add("paths");
    return table;
  }

  #commit(): void {
    this.#due.delete("commit");
    const areMembersKnown = this.#members.alive !== undefined || !this.#options.hasGossip;
    for (const table of this.#tables.values())
      table.commit(!this.hasWaitingPorts && areMembersKnown);
    for (const family of [4, 6] as const)
      if (!this.#tables.has(family)) this.#emit({ kind: "set-table", family, table: undefined });
    const hasFailure = this.#tables.values().some(({ failure }) => failure !== undefined);
    if (this.isLasting && (hasFailure || this.#balanced.size > 0))
      this.#startTimer("retry", periodsMs.retry);
    if (this.isLasting && this.#filtered) this.#startTimer("filter", periodsMs.filter);
  }

  /** Linux has `rp_filter` for IPv4 only. */
  #checkFilter(): void {
    const { kernel } = this.#options;
    const own = this.#tables.get(4)?.subnet;
    const index = own && kernel.defaultInterfaceIndex();
    if (this.#second === undefined || this.#second.index !== index) {
      const addresses = this.#balanced.values().flatMap((key) => this.#covered.get(key) ?? []);
      this.#second = {
        index,
        found: own && secondEntry(addresses, own, this.#links.interfaces, index),
      };
    }
    const { found } = this.#second;
    this.#filtered = found && kernel.rpFilter(found.forwardedOn) === 1 ? found : undefined;
  }

  #writePaths(): void {
    this.#second = undefined;
    this.#due.add("filter");
    const { around } = this;
    const isEvacuating = this.#reasons.has("evacuation");
    const interfaces = clientInterfaces(this.#links.interfaces, around.nodes.get(around.self));
    for (const [family, table] of this.#tables) {
      // Segments that the firewall drops would leave their clients waiting. Without forwarding they are reset at once.
      const needsProofs = !isEvacuating || this.#obstacles.get(family)?.isCertain === true;
      table.setSurroundings({ ...around, interfaces, needsProofs });
      this.#tryIfDue(family, table);
      const near = new Set([around.self, ...subnetPeers(around, family)]);
      if (table.near?.symmetricDifference(near).size !== 0) this.#ports.addAll();
      table.near = near;
    }
  }

  /** A new failure gets a new trial, as an earlier one may be older than the cause. */
  #tryIfDue(family: Family, { failure, proofs }: FamilyPlan): void {
    const hasFailed = failure !== undefined || proofs.nodesThatAre("failed").length > 0;
    const isUntried = this.#reasons.has("evacuation") && !this.#obstacles.has(family);
    if (isUntried || (hasFailed && !this.#failing.has(family))) this.#emit({ kind: "try", family });
    if (hasFailed) this.#failing.add(family);
    else this.#failing.delete(family);
  }

  #writeNextPorts(nowMs: number): void {
    const isLeaving = (node: string): boolean =>
      this.#nodes.all.get(node)?.isLeaving === true || this.#withoutKubeProxy.has(node);
    this.#ports.writeNext({ ...this.#kind, nowMs, absent: this.#members.absent, isLeaving });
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
