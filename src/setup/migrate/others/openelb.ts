/** OpenELB (MIG-44). Pools keep the names of the Eips, which Services have in annotations. */
import { fieldAt, textsAt, type JsonObject } from "../../../base/index.ts";
import { metadataOf } from "../../../inspect/manifests/index.ts";
import {
  type Conversion,
  type ConversionInput,
  numberOf,
  ofKind,
  secondsOf,
  wordAt,
  wordsAt,
} from "./conversion.ts";
import { entryOf } from "./entries.ts";

export function convertOpenElb({ objects }: ConversionInput, conversion: Conversion): void {
  const eips = ofKind(objects, "Eip");
  const hasDefault = eips.some(isDefault);
  for (const eip of eips) convertEip(eip, hasDefault, conversion);
  const own = ofKind(objects, "BgpConf").find((object) => metadataOf(object).name === "default");
  if (own !== undefined) conversion.leaveRest(own, own["spec"], ["as", "listenPort", "routerId"]);
  for (const peer of ofKind(objects, "BgpPeer")) convertPeer(peer, own, conversion);
}

function isDefault(eip: JsonObject): boolean {
  return (
    wordAt(eip, "metadata", "annotations", "eip.openelb.kubesphere.io/is-default-eip") === "true"
  );
}

/** Where no Eip is the default, earlier releases take any. */
function convertEip(object: JsonObject, hasDefault: boolean, conversion: Conversion): void {
  const { spec } = object;
  const { name } = metadataOf(object);
  const matchLabels = textsAt(spec, "namespaceSelector");
  const namespaceSelectors = Object.keys(matchLabels).length > 0 ? [{ matchLabels }] : [];
  const namespaces = wordsAt(spec, "namespaces");
  const isScoped = !isDefault(object) && namespaces.length + namespaceSelectors.length > 0;
  // There 0 comes first, and here last.
  const priority = Math.max(0, Number(fieldAt(spec, "priority")) || 0) + 1;
  conversion.pools.push({
    name,
    entries: [entryOf(wordAt(spec, "address"))],
    autoAssign: fieldAt(spec, "disable") !== true && (isDefault(object) || isScoped || !hasDefault),
    ...(isScoped && {
      namespaces: new Set(namespaces),
      allocation: { namespaceSelectors, priority },
    }),
  });
  const nic = wordAt(spec, "interface");
  const interfaces = nic === "" || nic.includes(":") ? [] : [nic];
  if (/^(?:layer2|vip)$/.test(wordAt(spec, "protocol")))
    conversion.add(
      "L2Advertisement",
      name,
      { ipAddressPools: [name], interfaces },
      { "metallb-ts/subnet-aware": "true" },
    );
  else conversion.add("BGPAdvertisement", name, { ipAddressPools: [name] });
  conversion.leaveRest(object, spec, [
    "address",
    "protocol",
    "interface",
    "disable",
    "priority",
    "namespaces",
    "namespaceSelector",
  ]);
}

function convertPeer(
  object: JsonObject,
  own: JsonObject | undefined,
  conversion: Conversion,
): void {
  const { spec } = object;
  const conf = fieldAt(spec, "conf");
  const myASN = numberOf(fieldAt(conf, "localAs") || fieldAt(own, "spec", "as"));
  if (!myASN)
    return conversion.remark(
      object,
      'not carried over, as the BgpConf "default" with the AS number is not in the input',
    );
  const selector = fieldAt(spec, "nodeSelector");
  conversion.add("BGPPeer", metadataOf(object).name, {
    myASN,
    peerASN: numberOf(fieldAt(conf, "peerAs")),
    peerAddress: wordAt(conf, "neighborAddress"),
    peerPort: fieldAt(spec, "transport", "remotePort"),
    password: fieldAt(conf, "authPassword"),
    ebgpMultiHop: fieldAt(spec, "ebgpMultihop", "enabled"),
    enableGracefulRestart: fieldAt(spec, "gracefulRestart", "enabled"),
    holdTime: secondsOf(fieldAt(spec, "timers", "config", "holdTime")),
    keepaliveTime: secondsOf(fieldAt(spec, "timers", "config", "keepaliveInterval")),
    nodeSelectors: selector ? [selector] : [],
  });
  conversion.leaveRest(object, conf, [
    "localAs",
    "peerAs",
    "neighborAddress",
    "authPassword",
    "description",
  ]);
  conversion.leaveRest(object, fieldAt(spec, "transport"), ["remotePort"]);
  conversion.leaveRest(object, spec, [
    "conf",
    "transport",
    "ebgpMultihop",
    "gracefulRestart",
    "timers",
    "nodeSelector",
  ]);
}
