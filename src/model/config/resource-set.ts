/** All objects from which a configuration by custom resources is compiled. */
import type {
  BFDProfile,
  BGPAdvertisement,
  BGPPeer,
  Community,
  IPAddressPool,
  L2Advertisement,
  Labels,
  Secret,
} from "../kube/index.ts";

/** The kinds of the API group `metallb.io` that hold configuration. */
export type ConfigKind =
  | "IPAddressPool"
  | "L2Advertisement"
  | "BGPAdvertisement"
  | "BGPPeer"
  | "BFDProfile"
  | "Community";

/** All custom resources are in MetalLB's namespace (CRD-2). The order of the lists does not matter (CFG-1). */
export interface ResourceSet {
  readonly pools: readonly IPAddressPool[];
  readonly l2Advertisements: readonly L2Advertisement[];
  readonly bgpAdvertisements: readonly BGPAdvertisement[];
  /** Objects of the version v1beta2. */
  readonly peers: readonly BGPPeer[];
  readonly bfdProfiles: readonly BFDProfile[];
  readonly communities: readonly Community[];
  /** Labels of all namespaces of the cluster, by name. */
  readonly namespaces: ReadonlyMap<string, Labels>;
  /** Labels of all nodes of the cluster, by name. */
  readonly nodes: ReadonlyMap<string, Labels>;
  /** Secrets by name. */
  readonly secrets: ReadonlyMap<string, Secret>;
  /** The text under key `extras` of the ConfigMap `bgpextras`. */
  readonly bgpExtras?: string;
}

export const emptyResourceSet: ResourceSet = {
  pools: [],
  l2Advertisements: [],
  bgpAdvertisements: [],
  peers: [],
  bfdProfiles: [],
  communities: [],
  namespaces: new Map(),
  nodes: new Map(),
  secrets: new Map(),
};

/**
 * The resources for the check of a webhook, without references to objects that may be created later (WH-4). The given
 * resources are not changed.
 */
export function withoutTransient(resources: ResourceSet): ResourceSet {
  return {
    ...resources,
    peers: resources.peers.map(withoutReferences),
    bgpAdvertisements: resources.bgpAdvertisements.map(withoutAliases),
  };
}

function withoutReferences(peer: BGPPeer): BGPPeer {
  const { bfdProfile: _profile, passwordSecret: _secret, ...spec } = peer?.spec ?? {};
  return { ...peer, spec };
}

/** Removes communities without a colon, as they may be aliases that are defined later. */
function withoutAliases(advertisement: BGPAdvertisement): BGPAdvertisement {
  const { communities } = advertisement?.spec ?? {};
  if (!Array.isArray(communities)) return advertisement;
  const literals = communities.filter((text) => typeof text !== "string" || text.includes(":"));
  return { ...advertisement, spec: { ...advertisement.spec, communities: literals } };
}
