/** The table of one address family: its addresses and balanced ports, the paths to the neighbours, and their proofs. */
import {
  type Balancers,
  type PathReport,
  type PathState,
  subnetTag,
} from "../../announce/balancing/index.ts";
import {
  hasOriginalNftTable,
  isConntrackLoose,
  type NetfilterProblem,
  NftTable,
} from "../../platform/linux/index.ts";
import { holds, NamedTimers } from "../../platform/process/index.ts";
import {
  type Family,
  formatAddress,
  type IpAddress,
  type Prefix,
} from "../../protocols/ip/index.ts";
import {
  type AddressAndPort,
  addressElement,
  forwardingRules,
  forwardingTable,
  neighborRules,
  nodeNumber,
  probeRules,
  timedKeys,
} from "../../protocols/netfilter/index.ts";
import { BalancedPorts } from "./balanced-ports.ts";
import {
  type Neighborhood,
  nearNodes,
  neighborsIn,
  ownSubnet,
  roundOf,
  subnetPeers,
} from "./forwarding-path.ts";
import { LocalPorts } from "./local-ports.ts";
import { PathProver } from "./path-prover.ts";

export interface ForwardingTableOptions {
  readonly family: Family;
  readonly nodeName: string;
  /** That of the table. */
  readonly name: string;
  /** How long the rules of a lasting table count without the speaker. */
  readonly leaseMs: number;
  readonly probeTarget: () => AddressAndPort | undefined;
  /** The table has failed, or its paths are to be written again. */
  readonly onChange: () => void;
}

export interface Surroundings extends Neighborhood {
  /** Undefined: gossip is off. */
  readonly balancers: Balancers | undefined;
  /** The nodes whose rules count without their speaker. */
  readonly absent: ReadonlySet<string>;
  /** The interfaces by which clients arrive. */
  readonly interfaces: readonly string[];
  /** During an evacuation segments go to nodes without a proof too, as those may have other speakers. */
  readonly needsProofs: boolean;
}

export interface TableKind {
  readonly isLasting: boolean;
  /** kube-proxy is in IPVS mode. */
  readonly hasIpvs: boolean;
}

/** A node that has fallen silent stays in the round until all others hold segments back. */
const lingerMs = 500;

export class ForwardingTable {
  readonly #options: ForwardingTableOptions;
  readonly #table: NftTable;
  readonly #prover: PathProver;
  #ports: BalancedPorts;
  #localPorts: LocalPorts;
  #kind: TableKind;
  /** The kernel has a table that works, which this one replaces when it is complete. */
  #awaitsAll: boolean;
  /** By address: the number of Services that have it, and the node from which it came here. */
  readonly #addresses = new Map<string, { ip: IpAddress; users: number; formerOwner?: string }>();
  /** The nodes that have chains. These are never deleted, and cost nothing while they are empty. */
  readonly #chained = new Set<string>();
  /** The nodes of the last round, with those that linger. */
  #round: ReadonlyMap<string, IpAddress> = new Map();
  readonly #timers = new NamedTimers<"linger">(() => {
    this.#round = new Map();
    this.#options.onChange();
  });
  #subnet: Prefix | undefined;
  #living = "";
  #probed = "";
  /** An earlier speaker has left the table, and the first members are not known yet. Its proofs still count. */
  #isInherited: boolean;
  #wasReady: boolean;

  constructor(options: ForwardingTableOptions, kind: TableKind) {
    const { nodeName, onChange } = options;
    this.#options = options;
    this.#kind = kind;
    this.#isInherited = kind.isLasting && hasOriginalNftTable(options);
    this.#wasReady = this.#awaitsAll = this.#isInherited;
    this.#table = new NftTable(forwardingTable(options, this.#kind), onChange);
    this.#ports = new BalancedPorts(this.#table, nodeName);
    this.#localPorts = new LocalPorts(this.#table);
    this.#prover = new PathProver({ ...options, target: options.probeTarget });
    this.renewLease();
  }

  get ports(): BalancedPorts {
    return this.#ports;
  }

  get localPorts(): LocalPorts {
    return this.#localPorts;
  }

  get failure(): NetfilterProblem | undefined {
    return this.#table.failure;
  }

  get isLost(): boolean {
    return this.#table.isLost;
  }

  get isInherited(): boolean {
    return this.#isInherited;
  }

  get subnet(): Prefix | undefined {
    return this.#subnet;
  }

  get proofs(): PathProver["proofs"] {
    return this.#prover.proofs;
  }

  /** Begins anew with the addresses. The caller sets the surroundings and all ports again. */
  rewrite(kind: TableKind): void {
    this.#kind = kind;
    this.#awaitsAll = !this.isLost;
    this.#table.reset(forwardingTable(this.#options, this.#kind));
    for (const { ip, formerOwner } of this.#addresses.values()) {
      this.#table.setElement("addresses", addressElement(ip));
      if (formerOwner) this.#table.setElement("former-owners", addressElement(ip, formerOwner));
    }
    this.#ports = new BalancedPorts(this.#table, this.#options.nodeName);
    this.#localPorts = new LocalPorts(this.#table);
    this.renewLease();
  }

  addAddress(ip: IpAddress): void {
    const known = this.#addresses.get(formatAddress(ip)) ?? { ip, users: 0 };
    this.#addresses.set(formatAddress(ip), known);
    if (known.users++ === 0) this.#table.setElement("addresses", addressElement(ip));
  }

  removeAddress(ip: IpAddress): void {
    if (--this.#addresses.get(formatAddress(ip))!.users > 0) return;
    this.#addresses.delete(formatAddress(ip));
    for (const set of ["addresses", "former-owners"])
      this.#table.deleteElement(set, addressElement(ip));
  }

  /** In a large cluster it spares a segment the round of all nodes. */
  setFormerOwner(address: string, node: string): void {
    const known = this.#addresses.get(address);
    if (known === undefined || !this.#chained.has(node)) return;
    known.formerOwner = node;
    this.#table.setElement("former-owners", addressElement(known.ip, node));
  }

  renewLease(): void {
    const { family, leaseMs } = this.#options;
    if (this.#isLasting) this.#table.setTimed("lease", timedKeys("lease", family), leaseMs);
  }

  /** Segments that no node knows are dropped for a while: their node may be back in a moment (FWD-4). */
  hold(): void {
    const keys = timedKeys("hold", this.#options.family);
    if (this.#isLasting) this.#table.setTimed("hold", keys, holds.unknownSegmentMs);
  }

  setSurroundings(around: Surroundings): void {
    const { family, nodeName } = this.#options;
    this.#subnet = ownSubnet(around, family);
    const [near, living] = [nearNodes(around, family), neighborsIn(around, family)];
    const names = [nodeName, ...living.keys()].sort().join();
    if (names !== this.#living) this.hold();
    this.#living = names;
    this.#prove(around, living);
    const proved = new Set(this.proofs.nodesThatAre("proved"));
    const failed = new Set(this.proofs.nodesThatAre("failed"));
    const isUsable = (node: string): boolean =>
      proved.has(node) || (!around.needsProofs && !failed.has(node));
    const usable = new Map([...living].filter(([node]) => isUsable(node)));
    const { path, paths } = roundOf(around, usable, this.#withLingering(around, usable));
    for (const node of near.keys()) this.#chained.add(node);
    for (const node of this.#chained) {
      const state = { isProved: proved.has(node), isAbsent: around.absent.has(node) };
      this.#table.setRules(neighborRules(node, paths.get(node), state));
    }
    const numbered = [...near].map(([node, address]) => [nodeNumber(node), address] as const);
    const isOn = this.#subnet && around.balancers?.isOn(nodeName, subnetTag(this.#subnet));
    const setup = { family, path, ...this.#kind, isLoose: isConntrackLoose() };
    this.#table.setRules({
      ...forwardingRules({ ...setup, interfaces: around.interfaces, isBalancing: isOn === true }),
      probe: probeRules(family, this.#isLasting ? numbered : []),
    });
  }

  /** What the other speakers are to know. `isWhole`: all balanced ports are written. */
  report(around: Neighborhood, isWhole: boolean): PathReport | undefined {
    if (this.#subnet === undefined || !this.#isLasting) return undefined;
    // A node that joins later is not waited for: it gets no packets until its path is proved.
    this.#wasReady ||= isWhole && this.#hasProvedAll(around);
    return { subnet: subnetTag(this.#subnet), state: this.#state };
  }

  /** The table of an earlier speaker stays in force until this one can replace all of it. */
  async commit(isComplete: boolean): Promise<void> {
    if (this.#awaitsAll && !isComplete) return;
    this.#awaitsAll = this.#isInherited = false;
    await this.#table.commit();
  }

  close(isRemoved: boolean): void {
    this.#timers.cancelAll();
    this.#prover.close();
    if (isRemoved) this.#table.remove();
    else this.#table.close();
  }

  get #isLasting(): boolean {
    return this.#kind.isLasting;
  }

  #hasProvedAll(around: Neighborhood): boolean {
    const { alive } = around;
    const proved = new Set(this.proofs.nodesThatAre("proved"));
    const peers = subnetPeers(around, this.#options.family);
    return alive !== undefined && peers.every((node) => proved.has(node) || !alive.has(node));
  }

  get #state(): PathState {
    if (this.failure) return "incapable";
    if (this.proofs.nodesThatAre("failed").length > 0) return "failing";
    return this.#wasReady ? "ready" : "proving";
  }

  /** Only nodes that report their rules are probed. Without gossip that is not known. */
  #prove({ balancers }: Surroundings, living: ReadonlyMap<string, IpAddress>): void {
    const tag = this.#subnet && subnetTag(this.#subnet);
    const stateOf = (node: string) => (balancers && tag ? balancers.stateOf(node, tag) : "proving");
    const mayProbe = this.#isLasting && !this.failure && tag !== undefined;
    const nodes = [...living].filter(
      ([node]) => mayProbe && (stateOf(node) ?? "incapable") !== "incapable",
    );
    const text = `${this.#living} ${nodes.map(([node, ip]) => `${node}=${formatAddress(ip)}`).join()}`;
    if (text === this.#probed) return;
    this.#probed = text;
    const isProved = (node: string): boolean => this.#isInherited && stateOf(node) === "ready";
    this.#prover.setNeighbors(
      nodes.map(([node]) => node),
      isProved,
    );
  }

  /** MetalLB's own speakers forward nothing, so the round leaves them out. */
  #withLingering(
    { speakers }: Surroundings,
    usable: ReadonlyMap<string, IpAddress>,
  ): ReadonlyMap<string, IpAddress> {
    const members = new Map([...usable].filter(([node]) => speakers?.has(node) ?? true));
    const hasLeft = this.#round.keys().some((node) => !members.has(node));
    if (hasLeft && this.#isLasting) this.#timers.setOnce("linger", lingerMs);
    return (this.#round = this.#isLasting ? new Map([...this.#round, ...members]) : members);
  }
}
