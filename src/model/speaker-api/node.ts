/** The page `/node` of a speaker: the setup of its node, and which other speakers it reaches. */
import type { Generation } from "../config/index.ts";
import type { NodeNetwork } from "../../protocols/layer2/index.ts";

export interface NodePage {
  /** The name of the node. */
  readonly self: string;
  /** The node's clock, in milliseconds since 1970. */
  readonly clockMs: number;
  /** As in METALLB_BGP_TYPE. */
  readonly bgpType: string;
  /** The BGPPeers without a session, if the speaker has the sessions itself. */
  readonly peersDown?: readonly string[];
  readonly network: NodeNetwork;
  /** Absent if the speakers do not use gossip. */
  readonly gossip?: GossipSetup;
  /** Absent before the speaker has accepted a configuration, and in older speakers. */
  readonly config?: ReportedConfig;
  /** Absent in older speakers. */
  readonly unavailable?: readonly UnavailableFeature[];
  /** Present while the node is evacuated. */
  readonly evacuatedSince?: string;
}

/** A feature that the speaker was asked to use, and cannot. */
export interface UnavailableFeature {
  readonly feature: string;
  readonly problem: string;
  readonly fix: string;
}

/** The part of the configuration that the checks of a node need. It has no secrets. */
export interface ReportedConfig {
  readonly namespace: string;
  readonly generation: Generation;
  readonly pools: readonly ReportedPool[];
  /** Those that select the node. */
  readonly peers: readonly {
    readonly name: string;
    readonly address?: string;
    readonly vrf?: string;
    readonly group?: string;
  }[];
}

/** An absent list of interfaces or peers stands for all. */
export interface ReportedPool {
  readonly name: string;
  readonly prefixes: readonly string[];
  readonly l2Advertisements: readonly {
    readonly name: string;
    readonly selectsNode: boolean;
    readonly interfaces?: readonly string[];
  }[];
  readonly bgpAdvertisements: readonly { readonly peers?: readonly string[] }[];
}

export interface GossipSetup {
  /** The address and port that other speakers use. */
  readonly address: string;
  readonly port: number;
  /** Equal for equal secrets. */
  readonly keyMark: string;
  /** All other speakers that have a pod. */
  readonly speakers: readonly SpeakerReach[];
}

export interface SpeakerReach {
  readonly address: string;
  /** Whether it answers this speaker directly. */
  readonly udp: boolean;
  readonly tcp: boolean;
}

/** The page if the value has its shape. The speaker may have another version. */
export function asNodePage(value: unknown): NodePage | undefined {
  const page = (value ?? {}) as Partial<NodePage>;
  const { self, clockMs, network } = page;
  const isPage =
    typeof self === "string" &&
    typeof clockMs === "number" &&
    Array.isArray(network?.interfaces) &&
    Array.isArray(network.defaultRoutes) &&
    hasOptionalParts(page);
  return isPage ? (page as NodePage) : undefined;
}

function hasOptionalParts({ gossip, config, unavailable = [] }: Partial<NodePage>): boolean {
  return (
    Array.isArray(unavailable) &&
    (config === undefined || (Array.isArray(config?.pools) && Array.isArray(config.peers))) &&
    (gossip === undefined || Array.isArray(gossip.speakers))
  );
}
