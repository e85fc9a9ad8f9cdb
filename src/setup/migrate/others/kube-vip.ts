/** kube-vip: pools are in the ConfigMap of its cloud provider, and the rest in the variables of its pods (MIG-41). */
import { fieldAt, listAt, textsAt, type JsonObject } from "../../../base/index.ts";
import { asksForDhcp } from "../../../ipam/assignment/index.ts";
import { formatAddress, parseAddress } from "../../../protocols/ip/index.ts";
import { kubeVipContainers, variableIn } from "../../../inspect/manifests/index.ts";
import {
  type Conversion,
  type ConversionInput,
  numberOf,
  ofKind,
  secondsOf,
  wordAt,
  wordsAt,
} from "./conversion.ts";
import { entryOf, entryRange, without, withoutEnds } from "./entries.ts";
import { addressedService } from "./addressed-service.ts";

type Settings = Readonly<Record<string, string>>;

/** As Go reads a boolean. */
const isOn = (text = ""): boolean => /^(?:1|t|true)$/i.test(text);

/** Of kube-vip, and of its cloud provider. */
const classVariables = ["lb_class_name", "KUBEVIP_CUSTOM_LOADBALANCERCLASS_NAME"];

interface Instance {
  readonly object: JsonObject;
  readonly env: Settings;
  /** Variables and flags whose values are not in the object. */
  readonly unread: readonly string[];
}

function instancesOf(objects: readonly JsonObject[]): readonly Instance[] {
  return objects.flatMap((object) =>
    kubeVipContainers(object).map((container) => {
      const variables = listAt(container, "env");
      const env = Object.fromEntries(
        variables.map((entry) => [wordAt(entry, "name"), wordAt(entry, "value")]),
      );
      const unread = [
        ...variables
          .filter(
            (entry) => fieldAt(entry, "valueFrom") && !fieldAt(entry, "valueFrom", "fieldRef"),
          )
          .map((entry) => wordAt(entry, "name")),
        ...(listAt(container, "envFrom").length > 0 ? ["envFrom"] : []),
        ...wordsAt(container, "args").flatMap((word) => /^--[a-zA-Z]+/.exec(word)?.[0] ?? []),
      ];
      const hasFlag = unread.includes("--services");
      return { object, env: hasFlag ? { ...env, svc_enable: "true" } : env, unread };
    }),
  );
}

/** Many run it for the address of the control plane only. */
export function kubeVipServesServices(objects: readonly JsonObject[]): boolean {
  return (
    ofKind(objects, "ConfigMap").length > 0 ||
    instancesOf(objects).some(({ env }) => isOn(env["svc_enable"]))
  );
}

export function convertKubeVip(input: ConversionInput, conversion: Conversion): void {
  const instances = instancesOf(input.objects);
  const [configMap] = ofKind(input.objects, "ConfigMap");
  const data = textsAt(configMap, "data");
  if (configMap !== undefined) convertPools(configMap, conversion);
  for (const { object, env } of instances) {
    for (const name of classVariables.map((variable) => env[variable]))
      if (name && name !== "kube-vip.io/kube-vip-class") conversion.classes.add(name);
    const address = env["address"] || env["vip_address"];
    if (!isOn(env["cp_enable"]) || !address) continue;
    conversion.excluded.set(address, "the address of the control plane");
    const text = `it also holds ${address} for the control plane: keep it running, with svc_enable "false", or replace it by the pod of metallb manifest control-plane`;
    conversion.remark(object["kind"] === "Pod" ? "kube-vip" : object, text);
  }
  addDhcpPool(input, data, conversion);
  const serving = instances.filter(({ env }) => isOn(env["svc_enable"]));
  if (serving.length === 0) {
    conversion.remark("kube-vip", "no pod with svc_enable is in the input, so layer 2 is assumed");
    conversion.add("L2Advertisement", "kube-vip", {});
  }
  const named = [
    ...Object.entries(data).flatMap(([key, value]) => (key.startsWith("interface-") ? value : [])),
    ...input.services.flatMap(
      ({ metadata }) => metadata.annotations?.["kube-vip.io/serviceInterface"] ?? [],
    ),
  ];
  for (const instance of serving) convertInstance(instance, named, conversion);
}

const dhcpEntry = "0.0.0.0/32";

/** A namespace takes the first of these keys that exists: its CIDRs, the global CIDRs, its ranges, the global ranges. */
function convertPools(configMap: JsonObject, conversion: Conversion): void {
  const data = textsAt(configMap, "data");
  const keys = Object.keys(data).filter((key) => /^(?:cidr|range)-/.test(key));
  const skipsEnds = data["skip-end-ips-in-cidr"] === "true";
  // Where pools overlap, the earlier one keeps the addresses.
  for (const key of keys.toSorted(
    (a, b) => Number(a.endsWith("-global")) - Number(b.endsWith("-global")),
  )) {
    const scope = key.replace(/^\w+-/, "");
    const entries = data[key]!.split(",")
      .map((entry) => entry.trim())
      .filter((entry) => entry !== "" && entry !== dhcpEntry);
    if (entries.length === 0) continue;
    const isRange = key.startsWith("range-");
    const isShadowed = isRange && ["cidr-global", `cidr-${scope}`].some((other) => other in data);
    conversion.pools.push({
      name: `kube-vip-${isRange && `cidr-${scope}` in data ? key : scope}`,
      entries: entries.map((entry) =>
        skipsEnds && /^[\d.]+\//.test(entry) ? withoutEnds(entry) : entryOf(entry),
      ),
      autoAssign: !isShadowed,
      avoidBuggyIPs: true,
      ...(scope !== "global" && { namespaces: new Set([scope]) }),
    });
  }
  if (Object.entries(data).some(([key, value]) => key.startsWith("allow-share-") && isOn(value)))
    conversion.remark(
      configMap,
      "allow-share: a new Service shares an address only if it asks for that address",
    );
  const carried = Object.keys(data).filter((key) =>
    /^(?:cidr|range|interface|allow-share|skip-end)-/.test(key),
  );
  conversion.leaveRest(configMap, data, carried);
}

/** kube-vip takes whatever the server offers. A pool needs the server's range, so the /24 around a known address is assumed. */
function addDhcpPool(
  { services, nodeAddresses }: ConversionInput,
  data: Settings,
  conversion: Conversion,
): void {
  const scopes = Object.keys(data)
    .filter((key) => data[key] === dhcpEntry)
    .map((key) => key.replace(/^\w+-/, ""));
  const asking = services.map(addressedService).filter(({ asked }) => asksForDhcp(asked));
  if (scopes.length + asking.length === 0) return;
  const taken = conversion.pools.flatMap(({ entries }) => entries);
  const known = [
    ...asking.flatMap(({ shown }) => shown),
    ...nodeAddresses,
    ...conversion.excluded.keys(),
    ...taken,
  ];
  const network = known.map((text) => /^\d+\.\d+\.\d+\./.exec(text)?.[0]).find(Boolean);
  const fixed = services
    .map(addressedService)
    .filter(({ asked }) => !asksForDhcp(asked))
    .flatMap(({ addresses }) => addresses.map(formatAddress).map(entryOf));
  const holes = [...taken, ...fixed, ...[...conversion.excluded.keys()].map(entryOf)];
  const range = without([`${network}1-${network}254`], holes);
  const own = [`${network}0/32`];
  if (!range.some(entryRange) || without(own, taken).length === 0)
    return conversion.remark(
      "DHCP",
      'not carried over, as the range of the server is not known: add a pool with metallb-ts/dhcp: "true" and metallb-ts/migrated-from: kube-vip',
    );
  conversion.pools.push({
    name: "kube-vip-dhcp",
    entries: own,
    autoAssign: scopes.length > 0,
    avoidBuggyIPs: true,
    annotations: { "metallb-ts/dhcp": "true", "metallb-ts/dhcp-range": range.join(",") },
  });
  conversion.remark(
    "DHCP",
    `the server is assumed to give addresses of ${network}0/24. Leases get new MAC addresses, so it may give other addresses: metallb plan shows the MAC addresses, for reservations at the server`,
  );
}

function convertInstance(
  { object, env, unread }: Instance,
  named: readonly string[],
  conversion: Conversion,
): void {
  if (unread.length > 0) conversion.remark(object, `not read: ${unread.join(", ")}`);
  const pod = fieldAt(object, "spec", "template", "spec");
  const matchLabels = textsAt(pod, "nodeSelector");
  const terms = listAt(
    pod,
    "affinity",
    "nodeAffinity",
    "requiredDuringSchedulingIgnoredDuringExecution",
    "nodeSelectorTerms",
  );
  const isEverywhere =
    object["kind"] === "DaemonSet" && terms.length + Object.keys(matchLabels).length === 0;
  if (!isEverywhere)
    conversion.remark(
      "kube-vip",
      "it may run on some nodes only, and all nodes with a speaker announce: add nodeSelectors if some must not",
    );
  const mode = ["vip_routingtable", "vip_wireguard"].find((name) => isOn(env[name]));
  if (mode !== undefined)
    return conversion.remark(
      object,
      `not carried over: ${mode}; add a BGPPeer and an advertisement`,
    );
  if (isOn(env["bgp_enable"])) convertPeers(object, env, conversion);
  const own = env["vip_servicesinterface"] || env["vip_interface"] || "";
  if (!isOn(env["bgp_enable"]) || isOn(env["vip_arp"]))
    addLayer2([own, ...named], isEverywhere, conversion);
}

/** If it runs on some nodes only, the others may have other names for their interfaces. An empty name stands for any. */
function addLayer2(names: readonly string[], isEverywhere: boolean, conversion: Conversion): void {
  const interfaces = new Set(names);
  const isCarried = isEverywhere && !interfaces.has("") && !interfaces.has("auto");
  interfaces.delete("");
  if (interfaces.size > 0 && !isCarried)
    conversion.remark(
      "kube-vip",
      `speakers answer on every interface, not only on ${[...interfaces].join(", ")}: add interfaces to the L2Advertisement if all nodes have these names`,
    );
  conversion.add(
    "L2Advertisement",
    "kube-vip",
    { interfaces: isCarried ? [...interfaces] : [] },
    { "metallb-ts/subnet-aware": "true" },
  );
}

/** An entry of `bgp_peers` is `ADDRESS:AS:PASSWORD:MULTIHOP:PORT:OPTIONS`, with an IPv6 address in brackets. */
function peerFields(entry: string): readonly string[] {
  // Earlier releases have the options after a slash.
  const [own = "", options] = entry.trim().split(/\/(?=mpbgp_)/);
  const [, v6, rest = own] = /^\[(.*?)\](.*)/.exec(own) ?? [];
  const [v4 = "", asn = "", password = "", multihop = "", port = "", ...more] = rest.split(":");
  return [v6 ?? v4, asn, password, multihop, port, options ?? more.join("")];
}

function isReadable([
  address = "",
  asn = "",
  ,
  multihop = "",
  port = "",
]: readonly string[]): boolean {
  const fits = (text: string, pattern: RegExp): boolean => pattern.test(text) || !!variableIn(text);
  return (
    address === "unnumbered" ||
    !!variableIn(address) ||
    (parseAddress(address) !== undefined &&
      fits(asn, /^\d+$/) &&
      fits(multihop, /^(?:[01tf]|true|false)?$/i) &&
      fits(port, /^\d*$/))
  );
}

function convertPeers(object: JsonObject, env: Settings, conversion: Conversion): void {
  const listed = (env["bgp_peers"] ?? "").split(",").filter(Boolean).map(peerFields);
  // A piece of a password may stand in any field of a malformed entry, and errors quote fields.
  if (!listed.every(isReadable))
    return conversion.remark(
      object,
      "not carried over: bgp_peers, as an entry is not ADDRESS:AS:PASSWORD:MULTIHOP:PORT; add a BGPPeer and a BGPAdvertisement",
    );
  const single = [
    env["bgp_peeraddress"],
    env["bgp_peeras"] || "65000",
    env["bgp_peerpass"],
    env["bgp_multihop"],
  ];
  const peers = [...listed, ...(single[0] ? [single] : [])].flatMap(
    ([peerAddress = "", asn, password, multihop, port, more]) => {
      if (peerAddress === "unnumbered" || more)
        conversion.remark(
          object,
          "not carried over: unnumbered peers, and next hops and BFD in bgp_peers",
        );
      if (peerAddress === "unnumbered") return [];
      const spec = {
        myASN: numberOf(env["bgp_as"] || "65000"),
        peerASN: numberOf(asn),
        peerAddress,
        peerPort: numberOf(port),
        password,
        ebgpMultiHop: isOn(multihop),
        holdTime: secondsOf(env["bgp_hold_time"]),
        keepaliveTime: secondsOf(env["bgp_keepalive_interval"]),
        dualStackAddressFamily:
          Boolean(env["mpbgp_nexthop"]) || /mpbgp_nexthop=\w/.test(more ?? ""),
      };
      return conversion.add("BGPPeer", `kube-vip-${peerAddress}`, spec, {
        "metallb-ts/source": env["bgp_sourceif"],
      });
    },
  );
  if (env["mpbgp_ipv4"] || env["mpbgp_ipv6"])
    conversion.remark(
      object,
      "not carried over: mpbgp_ipv4 and mpbgp_ipv6; the next hop of the other family is an address of the session's interface",
    );
  if (env["bgp_sourceip"])
    conversion.remark(
      object,
      "not carried over: bgp_sourceip; write metallb-ts/source on the BGPPeer",
    );
  if (peers.length === 0)
    conversion.remark(object, "it uses BGP, and its peers are not in the input: add a BGPPeer");
  conversion.add("BGPAdvertisement", "kube-vip", { peers });
}
