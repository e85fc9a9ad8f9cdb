/** The data that `metallb plan -o json` prints. It is stable, so scripts can rely on it. */
import type { Finding } from "../../model/config/index.ts";
import type { NodeShare } from "../../model/speaker-api/index.ts";
import type { DhcpPlan } from "./dhcp-plan.ts";
import type { ProtocolDecisions } from "./protocol-decisions.ts";

export interface Plan {
  /** By `namespace/name`. Contains only Services of type LoadBalancer. */
  readonly services: Readonly<Record<string, ServicePlan>>;
  /** By name. Only if the input has no Nodes. */
  readonly pools?: Readonly<Record<string, PoolPlan>>;
  readonly findings: readonly PlanFinding[];
}

export interface PoolPlan {
  /** Its addresses would be announced by layer 2. */
  readonly layer2: boolean;
  /** The BGP peers that would get routes to them. */
  readonly peers: readonly string[];
}

export interface PlanFinding extends Finding {
  readonly file?: string;
}

export interface ServicePlan {
  /** In the order of the Service's status. */
  readonly ips: readonly string[];
  readonly pool: string | null;
  /** The reason why it has these addresses or none. */
  readonly reason: string;
  /** Present if its address comes from DHCP. */
  readonly dhcp?: DhcpPlan;
  /** By address. */
  readonly l2: Readonly<Record<string, Layer2Plan>>;
  /** By node, then peer. */
  readonly bgp: readonly BgpPlan[];
  /** Present if the Service is balanced: the nodes that serve it while balancing is on, if all are in one subnet. */
  readonly shares?: readonly NodeShare[];
  /** Present if the speakers run with `--answer-ping`; in an explanation also if they are known not to. */
  readonly ping?: PingPlan;
  /** Present if the Service asks for egress. `reason` has the addresses and limits, or says why it is off. */
  readonly egress?: { readonly isOn: boolean; readonly reason: string };
  /** Present if advertisements of its pool name routers for its answers, in the order in which they count. */
  readonly gateways?: readonly PlannedGateway[];
  /** The decisions of nodes by other protocols, by the name of the protocol; absent if the speakers have no others. */
  readonly protocols?: ProtocolDecisions;
  /** Why no node announces its addresses, and the fix; absent if one does, or if the addresses are not MetalLB's. */
  readonly unannounced?: string;
  /** Present if nodes announce the Service, and clients still cannot reach one of its addresses. */
  readonly addressFaults?: readonly PlannedAddressFault[];
}

export interface PlannedAddressFault {
  readonly ip: string;
  /** True: it is announced, and no endpoint has its family. */
  readonly isAnnounced: boolean;
  /** The cause and its fix. */
  readonly message: string;
}

export interface PingPlan {
  readonly answers: boolean;
  readonly reason: string;
}

export interface PlannedGateway {
  readonly address: string;
  /** Its kind and name. */
  readonly advertisement: string;
}

export interface Layer2Plan {
  /** The owner; null if no node announces the address. */
  readonly node: string | null;
  /** Sorted; empty means all interfaces. */
  readonly interfaces: readonly string[];
  /** Eligible nodes by rank, then the others by name. */
  readonly candidates: readonly CandidatePlan[];
}

export interface CandidatePlan {
  readonly node: string;
  readonly eligible: boolean;
  readonly reason: string;
  /** 1 for the owner; null if the node is not eligible. */
  readonly rank: number | null;
  /**
   * The interfaces as the node's speaker reports them, such as `eth0:192.168.1.0/24`, `eth1!carrier`; absent without a
   * report.
   */
  readonly links?: readonly string[];
}

export interface BgpPlan {
  readonly node: string;
  readonly peer: string;
  readonly prefix: string;
  /** `A:B` */
  readonly communities: readonly string[];
  /** `A:B:C` */
  readonly largeCommunities: readonly string[];
  readonly localPref: number;
  /** How many more times the node repeats its AS number. This and the next two are absent if they are not sent. */
  readonly prepends?: number;
  readonly med?: number;
  /** The node's ready endpoints, sent as link bandwidth. */
  readonly weight?: number;
  /** The address of the node in the session; null if only the running session knows it. */
  readonly nextHop: string | null;
}
