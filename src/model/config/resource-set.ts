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

/** The kinds of the API group `metallb.io` that hold configuration, and the list of a `ResourceSet` for each. */
export const resourceLists = {
  IPAddressPool: "pools",
  L2Advertisement: "l2Advertisements",
  BGPAdvertisement: "bgpAdvertisements",
  BGPPeer: "peers",
  BFDProfile: "bfdProfiles",
  Community: "communities",
} as const satisfies Record<string, keyof ResourceSet>;

export type ConfigKind = keyof typeof resourceLists;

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

/** The six lists of a set, each with the objects that `objectsOf` returns for its kind. The compiler checks their shape. */
export function listsByKind(
  objectsOf: (kind: ConfigKind) => readonly unknown[],
): Pick<ResourceSet, (typeof resourceLists)[ConfigKind]> {
  const lists = Object.entries(resourceLists).map(([kind, list]) => [
    list,
    objectsOf(kind as ConfigKind),
  ]);
  return Object.fromEntries(lists);
}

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
