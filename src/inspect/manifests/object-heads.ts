/** Tells by the head of an object whether a check, a plan or a conversion reads more of it (REPO-13). */
import type { JsonObject } from "../../base/index.ts";
import { nearestName } from "../../model/config/index.ts";
import { otherProductOf } from "./other-products.ts";

export interface ObjectHead extends JsonObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
}

/** Any other kind without a group is read, as it may be a misspelt one. */
const plainCoreKinds =
  /^(?:Pod(?:Template)?|Event|ConfigMap|Secret|ServiceAccount|PersistentVolume(?:Claim)?|ReplicationController|ResourceQuota|LimitRange)$/;
const readKinds =
  /^(?:DaemonSet|EndpointSlice|Gateway|Kustomization|Application\w*|Helm\w+)$|Secret|Password|Vault|List$/;

/** An API server stores no larger ConfigMap or Secret. */
const maxDataBytes = 2 ** 20;

/** `text` is the whole object as it is written. */
export function isReadWhole(head: ObjectHead, text: string): boolean {
  const { apiVersion, kind, metadata } = head;
  const [group = "", version] = apiVersion.split("/");
  const isUsedKind = version === undefined ? !plainCoreKinds.test(kind) : readKinds.test(kind) || isGroupOfInterest(group);
  if (isUsedKind || otherProductOf(head) !== undefined) return true;
  switch (kind) {
    case "CustomResourceDefinition":
      return false;
    case "ConfigMap":
      return isUsedConfigMap(metadata.name, text);
    case "Secret":
      return mayBeOfPeer(text);
    case "Event":
      return text.includes("IPAddressPool");
    default:
      return text.includes("containers") && /metallb|kube-vip|\bspeaker\b/i.test(text);
  }
}

function isUsedConfigMap(name: string, text: string): boolean {
  if (/address-pools|peer-asn|protectAddressesInUse|(?:cidr|range)-global/.test(text)) return true;
  if (text.length > maxDataBytes) return false;
  return /^(?:config|bgpextras)$|kube-?vip/.test(name) || text.includes("values.yaml");
}

/** A small one may lack its password by mistake. */
function mayBeOfPeer(text: string): boolean {
  return text.length <= 4096 || (text.length <= maxDataBytes && text.includes("password"));
}

function isGroupOfInterest(group: string): boolean {
  return /metallb|^helm\.cattle\.io$/.test(group) || nearestName(group, ["metallb.io"]) !== undefined;
}
