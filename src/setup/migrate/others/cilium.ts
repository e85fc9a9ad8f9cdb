/** Cilium: LB IPAM and L2 announcements (MIG-42). */
import { fieldAt, listAt, type JsonObject } from "../../../base/index.ts";
import { otherAnnotations } from "../../../model/config/index.ts";
import { type LabelSelector, matchesLabels } from "../../../model/kube/index.ts";
import { formatAddress } from "../../../protocols/ip/index.ts";
import { metadataOf } from "../../../inspect/manifests/index.ts";
import { convertCiliumBgp } from "./cilium-bgp.ts";
import { selectorList, serviceSelectorsOf, splitSelector } from "./cilium-selectors.ts";
import {
  type Conversion,
  type ConversionInput,
  ofKind,
  type ConvertedPool,
  sameKey,
  wordAt,
  wordsAt,
} from "./conversion.ts";
import { addressedService } from "./addressed-service.ts";
import { entryOf, entryRange, tableOf, withoutEnds } from "./entries.ts";

export function convertCilium(input: ConversionInput, conversion: Conversion): void {
  for (const pool of ofKind(input.objects, "CiliumLoadBalancerIPPool"))
    convertPool(pool, conversion);
  joinFamilies(conversion);
  limitSharing(input, conversion);
  const hasKeys = input.services.some(
    ({ metadata }) => otherAnnotations(metadata.annotations ?? {}, "sharing").length > 0,
  );
  for (const policy of ofKind(input.objects, "CiliumL2AnnouncementPolicy"))
    convertPolicy(policy, { ...input, hasKeys }, conversion);
  convertCiliumBgp(input.objects, conversion);
}

function convertPool(object: JsonObject, conversion: Conversion): void {
  const { spec } = object;
  const allows = fieldAt(spec, "allowFirstLastIPs");
  // `cidrs` is the former name. YAML reads an unquoted No as false.
  const entries = [...listAt(spec, "blocks"), ...listAt(spec, "cidrs")].map((block) => {
    const [cidr, start, stop] = [
      wordAt(block, "cidr"),
      wordAt(block, "start"),
      wordAt(block, "stop"),
    ];
    if (cidr !== "") return allows === "No" || allows === false ? withoutEnds(cidr) : cidr;
    return stop === "" ? entryOf(start) : `${start}-${stop}`;
  });
  const { hasNames, ...allocation } = splitSelector(fieldAt(spec, "serviceSelector"));
  if (hasNames)
    conversion.remark(
      object,
      "Services cannot be selected by name, so the pool serves those that ask for an address of it or have one in metallb-ts/reserved",
    );
  const autoAssign = fieldAt(spec, "disabled") !== true && !hasNames;
  conversion.pools.push({ name: metadataOf(object).name, entries, autoAssign, allocation });
  conversion.leaveRest(object, spec, [
    "blocks",
    "cidrs",
    "allowFirstLastIPs",
    "serviceSelector",
    "disabled",
  ]);
}

/** Cilium takes the two addresses of a dual-stack Service from any pools, and MetalLB from one. */
function joinFamilies(conversion: Conversion): void {
  const { pools } = conversion;
  const countV6 = ({ entries }: ConvertedPool): number =>
    entries.filter((entry) => entry.includes(":")).length;
  const keyOf = ({ autoAssign, allocation }: ConvertedPool): string =>
    sameKey([autoAssign, allocation as JsonObject]);
  const filled = pools.filter(({ entries }) => entries.length > 0);
  const partners = Map.groupBy(filled.filter((pool) => countV6(pool) === 0).toReversed(), keyOf);
  const joined = new Set<ConvertedPool>();
  for (const v6 of filled.filter((pool) => countV6(pool) === pool.entries.length)) {
    const v4 = partners.get(keyOf(v6))?.pop();
    if (v4 === undefined) continue;
    v4.entries = [...v4.entries, ...v6.entries];
    joined.add(v6);
    conversion.remark(
      `pool ${v6.name}`,
      `joined with ${v4.name}, as a dual-stack Service takes both addresses from one pool`,
    );
  }
  for (const pool of pools.splice(0)) if (!joined.has(pool)) pools.push(pool);
}

const crossNamespaceKeys = [
  "lbipam.cilium.io/sharing-cross-namespace",
  "io.cilium/lb-ipam-sharing-cross-namespace",
];

/**
 * Cilium's keys work within a namespace, unless both Services allow more. A pool can only allow all or none. Files may not show
 * every Service, so the limit is set only by what a cluster shows.
 */
function limitSharing({ services }: ConversionInput, conversion: Conversion): void {
  const all = services.map(addressedService);
  const crossing = all.filter(({ view }) =>
    crossNamespaceKeys.some((key) => view.annotations[key]),
  );
  const isOfCluster = all.some(({ shown }) => shown.length > 0);
  const hasKeys = all.some(({ view }) => otherAnnotations(view.annotations, "sharing").length > 0);
  const mayCrossAny = crossing.some(({ addresses }) => addresses.length === 0);
  const crossed = tableOf(
    crossing.flatMap(({ addresses }) => addresses.map(formatAddress).map(entryOf)),
  );
  for (const pool of conversion.pools) {
    const isCrossed =
      mayCrossAny ||
      pool.entries.map(entryRange).some((range) => range && crossed.overlapping(range).length > 0);
    if (isOfCluster && !isCrossed) pool.annotations = { "metallb-ts/sharing": "namespace" };
    else if (hasKeys)
      conversion.remark(
        `pool ${pool.name}`,
        "a Service of any namespace can join an address by its sharing key; if no namespaces need to share, add metallb-ts/sharing: namespace",
      );
  }
}

/** Empty unless the regular expression only lists names, as `eth0`, `^eth0$` and `^(eth0|eno1)$` do. */
function namesIn(pattern: string): readonly string[] {
  const listed =
    /^\^?([\w-]+)\$$/.exec(pattern) ??
    /^\^\(([\w|-]+)\)\$$/.exec(pattern) ??
    /^([\w-]+\d)$/.exec(pattern);
  return listed?.[1]?.split("|") ?? [];
}

function convertPolicy(
  object: JsonObject,
  { services, hasKeys }: ConversionInput & { readonly hasKeys: boolean },
  conversion: Conversion,
): void {
  const { spec } = object;
  if (fieldAt(spec, "externalIPs") === true)
    conversion.remark(
      object,
      "not carried over: externalIPs; speakers announce only the addresses of pools",
    );
  if (fieldAt(spec, "loadBalancerIPs") !== true) return;
  const patterns = wordsAt(spec, "interfaces");
  const names = patterns.map(namesIn);
  const areNames = names.every((some) => some.length > 0);
  if (!areNames)
    conversion.remark(
      object,
      `interfaces are names here, not patterns (${patterns.join(", ")}), so speakers answer on every interface`,
    );
  const selectors = serviceSelectorsOf(object, fieldAt(spec, "serviceSelector"), conversion);
  // No speaker announces a shared address by an advertisement with selectors (L2-37).
  const isInTheWay =
    selectors.length > 0 &&
    hasKeys &&
    services.every(({ metadata }) =>
      matchesLabels(selectors[0] as LabelSelector, metadata.labels ?? {}),
    );
  if (isInTheWay)
    conversion.remark(
      object,
      "not carried over: serviceSelector, which selects every Service and would silence shared addresses",
    );
  conversion.add("L2Advertisement", metadataOf(object).name, {
    nodeSelectors: selectorList(fieldAt(spec, "nodeSelector")),
    serviceSelectors: isInTheWay ? [] : selectors,
    interfaces: areNames ? names.flat() : [],
  });
  conversion.leaveRest(object, spec, [
    "externalIPs",
    "loadBalancerIPs",
    "interfaces",
    "serviceSelector",
    "nodeSelector",
  ]);
}
