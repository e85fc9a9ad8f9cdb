/** Cilium's BGP control plane, in both of its APIs (MIG-42). */
import {
  fieldAt,
  listAt,
  textsAt,
  formatJson,
  type Json,
  type JsonObject,
} from "../../../base/index.ts";
import { formatCommunity } from "../../../model/compiler/index.ts";
import { matchesLabels } from "../../../model/kube/index.ts";
import { metadataOf } from "../../../inspect/manifests/index.ts";
import { selectorList, serviceSelectorsOf } from "./cilium-selectors.ts";
import {
  type Conversion,
  type SpecFields,
  numberOf,
  ofKind,
  secondsOf,
  onlySet,
  wordAt,
  wordsAt,
} from "./conversion.ts";

interface Context {
  readonly byKind: ReadonlyMap<Json | undefined, readonly JsonObject[]>;
  readonly peerConfigs: ReadonlyMap<string, JsonObject>;
  /** For each family in the pools, whether it is IPv6. */
  readonly poolsAreV6: ReadonlySet<boolean>;
  readonly conversion: Conversion;
  /** The object that has the peer. */
  readonly object: JsonObject;
}

export function convertCiliumBgp(objects: readonly JsonObject[], conversion: Conversion): void {
  const configs = ofKind(objects, "CiliumBGPPeerConfig").toReversed();
  const shared = {
    conversion,
    byKind: Map.groupBy(objects, ({ kind }) => kind),
    peerConfigs: new Map(configs.map((config) => [metadataOf(config).name, config])),
    poolsAreV6: new Set(
      conversion.pools.flatMap(({ entries }) => entries.map((entry) => entry.includes(":"))),
    ),
  };
  for (const object of ofKind(objects, "CiliumBGPClusterConfig")) {
    for (const instance of listAt(object, "spec", "bgpInstances"))
      for (const peer of listAt(instance, "peers"))
        convertPeer(instance, peer, { ...shared, object });
  }
  for (const object of ofKind(objects, "CiliumBGPPeeringPolicy")) {
    for (const router of listAt(object, "spec", "virtualRouters"))
      for (const peer of listAt(router, "neighbors"))
        convertNeighbor(router, peer, { ...shared, object });
  }
  for (const object of ofKind(objects, "CiliumBGPNodeConfigOverride"))
    conversion.remark(
      object,
      "not carried over: settings of one node; write a BGPPeer with nodeSelectors",
    );
}

function selects(selector: Json | undefined, object: JsonObject): boolean {
  const [only = {}] = selectorList(selector);
  return matchesLabels(only, textsAt(object, "metadata", "labels"));
}

/** The fields that both APIs have. `settings` has the timers. */
function sessionOf(
  router: Json,
  peer: Json,
  { settings, families }: { settings: Json | undefined; families: readonly Json[] },
  { object, poolsAreV6 }: Context,
): SpecFields {
  const peerASN = numberOf(fieldAt(peer, "peerASN"));
  const isV6 = wordAt(peer, "peerAddress").includes(":");
  const carriesOther =
    families.length === 0 ||
    families.some((family) => wordAt(family, "afi") === (isV6 ? "ipv4" : "ipv6"));
  return {
    myASN: numberOf(fieldAt(router, "localASN")),
    ...(peerASN ? { peerASN } : { dynamicASN: "external" }),
    peerAddress: wordAt(peer, "peerAddress").replace(/\/\d+$/, ""),
    nodeSelectors: selectorList(fieldAt(object, "spec", "nodeSelector")),
    holdTime: secondsOf(fieldAt(settings, "holdTimeSeconds")),
    keepaliveTime: secondsOf(fieldAt(settings, "keepAliveTimeSeconds")),
    connectTime: secondsOf(fieldAt(settings, "connectRetryTimeSeconds")),
    dualStackAddressFamily: carriesOther && poolsAreV6.has(!isV6),
  };
}

function optionsOf(config: Json | undefined, { object, conversion }: Context): SpecFields {
  const name = wordAt(config, "authSecretRef");
  if (name !== "")
    conversion.remark(
      object,
      `create the Secret ${name} in MetalLB's namespace, with the type kubernetes.io/basic-auth and the key password`,
    );
  return {
    passwordSecret: onlySet({ name }),
    enableGracefulRestart: fieldAt(config, "gracefulRestart", "enabled") === true,
    ebgpMultiHop: Number(fieldAt(config, "ebgpMultihop") ?? fieldAt(config, "eBGPMultihopTTL")) > 1,
  };
}

const sharedSession =
  "a router takes one session from each node, so keep Cilium's BGP for Services too, or give the speakers another source address";

function convertPeer(instance: Json, peer: Json, context: Context): void {
  const { byKind, peerConfigs, conversion, object } = context;
  if (wordAt(peer, "peerAddress") === "")
    return conversion.remark(
      object,
      `not carried over: peer ${wordAt(peer, "name")}, which has no peerAddress; write a BGPPeer`,
    );
  const reference = wordAt(peer, "peerConfigRef", "name");
  const config = peerConfigs.get(reference)?.["spec"];
  if (config === undefined)
    conversion.remark(
      object,
      `no CiliumBGPPeerConfig "${reference}" is in the input, so nothing is advertised to ${wordAt(peer, "name")}`,
    );
  const spec = {
    ...sessionOf(
      instance,
      peer,
      { settings: fieldAt(config, "timers"), families: listAt(config, "families") },
      context,
    ),
    ...optionsOf(config, context),
    peerPort: fieldAt(config, "transport", "peerPort"),
    bfdProfile: bfdProfileOf(reference, fieldAt(config, "bfd"), conversion),
  };
  const name = conversion.add("BGPPeer", wordAt(peer, "name"), spec, {
    "metallb-ts/source": fieldAt(config, "transport", "sourceInterface"),
  });
  conversion.leaveRest(object, peer, ["name", "peerAddress", "peerASN", "peerConfigRef"]);
  const selectors = listAt(config, "families").flatMap(
    (family) => fieldAt(family, "advertisements") ?? [],
  );
  for (const advertisement of byKind.get("CiliumBGPAdvertisement") ?? []) {
    if (!selectors.some((selector) => selects(selector, advertisement))) continue;
    for (const entry of listAt(advertisement, "spec", "advertisements"))
      convertAdvertisement(entry, name, { ...context, object: advertisement });
  }
}

function bfdProfileOf(
  name: string,
  bfd: Json | undefined,
  conversion: Conversion,
): string | undefined {
  if (fieldAt(bfd, "enabled") !== true) return undefined;
  return conversion.add("BFDProfile", name, {
    transmitInterval: fieldAt(bfd, "transmitIntervalMilliseconds") ?? 100,
    receiveInterval: fieldAt(bfd, "receiveIntervalMilliseconds") ?? 100,
    detectMultiplier: fieldAt(bfd, "detectionMultiplier") ?? 3,
  });
}

function convertAdvertisement(entry: Json, peer: string, { object, conversion }: Context): void {
  const type = wordAt(entry, "advertisementType");
  const routes = type === "Service" ? wordsAt(entry, "service", "addresses") : [type];
  const others = routes.filter((route) => route !== "LoadBalancerIP");
  if (others.length > 0)
    conversion.remark(
      object,
      `speakers do not advertise ${others.join(", ")}. If you need these routes: ${sharedSession}`,
    );
  const selector = fieldAt(entry, "selector");
  // Without a selector Cilium advertises no Service.
  if (others.length === routes.length || !selector) return;
  const serviceSelectors = serviceSelectorsOf(object, selector, conversion);
  const lengths = onlySet({
    aggregationLength: fieldAt(entry, "service", "aggregationLengthIPv4"),
    aggregationLengthV6: fieldAt(entry, "service", "aggregationLengthIPv6"),
  });
  if (serviceSelectors.length > 0) conversion.leaveRest(object, lengths, []);
  conversion.add("BGPAdvertisement", `${metadataOf(object).name}-${peer}`, {
    peers: [peer],
    ...(serviceSelectors.length > 0 ? { serviceSelectors } : lengths),
    ...attributesOf([fieldAt(entry, "attributes") ?? {}]),
  });
}

function convertNeighbor(router: Json, neighbor: Json, context: Context): void {
  const { byKind, conversion, object } = context;
  const spec = {
    ...sessionOf(
      router,
      neighbor,
      { settings: neighbor, families: listAt(neighbor, "families") },
      context,
    ),
    ...optionsOf(neighbor, context),
    peerPort: fieldAt(neighbor, "peerPort"),
  };
  const peer = conversion.add(
    "BGPPeer",
    `${metadataOf(object).name}-${wordAt(neighbor, "peerAddress").replace(/\/\d+$/, "")}`,
    spec,
  );
  if (fieldAt(router, "exportPodCIDR") === true || fieldAt(router, "podIPPoolSelector"))
    conversion.remark(
      object,
      `speakers do not advertise the networks of pods. If you need these routes: ${sharedSession}`,
    );
  const selector = fieldAt(router, "serviceSelector");
  if (!selector) return;
  const serviceSelectors = serviceSelectorsOf(object, selector, conversion);
  const ofPools = listAt(neighbor, "advertisedPathAttributes").filter(
    (entry) => wordAt(entry, "selectorType") === "CiliumLoadBalancerIPPool",
  );
  const attributesFor = (pool: JsonObject) =>
    attributesOf(ofPools.filter((entry) => selects(fieldAt(entry, "selector"), pool)));
  const groups = Map.groupBy(byKind.get("CiliumLoadBalancerIPPool") ?? [], (pool) =>
    formatJson(attributesFor(pool)),
  );
  for (const pools of groups.values()) {
    const ipAddressPools = pools.map((pool) => metadataOf(pool).name);
    conversion.add("BGPAdvertisement", peer, {
      peers: [peer],
      ipAddressPools,
      serviceSelectors,
      ...attributesFor(pools[0]!),
    });
  }
}

/** The low halves of the communities 65535:N, by Cilium's names. */
const wellKnown = new Map([
  ...[
    "planned-shut",
    "accept-own",
    "route-filter-translated-v4",
    "route-filter-v4",
    "route-filter-translated-v6",
    "route-filter-v6",
    "llgr-stale",
    "no-llgr",
  ].map((name, index) => [name, index] as const),
  ["blackhole", 666],
  ...["no-export", "no-advertise", "no-export-subconfed", "no-peer"].map(
    (name, index) => [name, 65281 + index] as const,
  ),
]);

function attributesOf(all: readonly Json[]): JsonObject {
  const named = (list: string): readonly string[] =>
    all.flatMap((entry) => wordsAt(entry, "communities", list));
  const communities = new Set([
    ...named("standard").map((text) => (/^\d+$/.test(text) ? formatCommunity(Number(text)) : text)),
    ...named("wellKnown").map((name) =>
      wellKnown.has(name) ? `65535:${wellKnown.get(name)}` : name === "internet" ? "0:0" : name,
    ),
    ...named("large").map((text) => `large:${text}`),
  ]);
  const localPref = all.map((entry) => fieldAt(entry, "localPreference")).findLast(Boolean);
  return onlySet({ communities: [...communities], localPref });
}
