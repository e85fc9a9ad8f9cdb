/** The types of all fields of the configuration, which the webhooks check first (WH-8). */

import { isRecord, misfitsOf, type Shape } from "../../base/index.ts";
import type { ConfigKind } from "../config/index.ts";
import type { UncheckedObject } from "./untrusted-json.ts";

const texts: Shape = ["string"];
const textMap: Shape = { "*": "string" };
const selector: Shape = {
  matchLabels: textMap,
  matchExpressions: [{ key: "string", operator: "string", values: texts }],
};
const selectors: Shape = [selector];

const metadata: Shape = {
  name: "string",
  generateName: "string",
  namespace: "string",
  labels: textMap,
  annotations: textMap,
};

const specs: Readonly<Record<ConfigKind, Shape>> = {
  IPAddressPool: {
    addresses: texts,
    autoAssign: "boolean",
    avoidBuggyIPs: "boolean",
    serviceAllocation: {
      priority: "number",
      namespaces: texts,
      namespaceSelectors: selectors,
      serviceSelectors: selectors,
    },
  },
  L2Advertisement: {
    ipAddressPools: texts,
    ipAddressPoolSelectors: selectors,
    nodeSelectors: selectors,
    interfaces: texts,
    serviceSelectors: selectors,
    preferredNodeSelectors: [{ weight: "number", preference: selector }],
  },
  BGPAdvertisement: {
    aggregationLength: "number",
    aggregationLengthV6: "number",
    localPref: "number",
    communities: texts,
    ipAddressPools: texts,
    ipAddressPoolSelectors: selectors,
    nodeSelectors: selectors,
    serviceSelectors: selectors,
    peers: texts,
  },
  BGPPeer: {
    myASN: "number",
    peerASN: "number",
    dynamicASN: "string",
    localASN: "number",
    peerAddress: "string",
    interface: "string",
    sourceAddress: "string",
    peerPort: "number",
    holdTime: "string",
    keepaliveTime: "string",
    connectTime: "string",
    routerID: "string",
    nodeSelectors: selectors,
    password: "string",
    passwordSecret: { name: "string", namespace: "string" },
    bfdProfile: "string",
    enableGracefulRestart: "boolean",
    ebgpMultiHop: "boolean",
    vrf: "string",
    disableMP: "boolean",
    dualStackAddressFamily: "boolean",
  },
  BFDProfile: {
    receiveInterval: "number",
    transmitInterval: "number",
    detectMultiplier: "number",
    echoInterval: "number",
    echoMode: "boolean",
    passiveMode: "boolean",
    minimumTtl: "number",
  },
  Community: { communities: [{ name: "string", value: "string" }] },
};

/**
 * The first field with a wrong type, as `spec.addresses[0]: must be text`; undefined if there is none. Unknown fields are
 * ignored.
 */
export function shapeFault(kind: ConfigKind, object: UncheckedObject): string | undefined {
  if (!isRecord(object.metadata)) return "metadata: must be an object";
  // Go's decoder takes null for any type.
  const misfit = misfitsOf({ metadata, spec: specs[kind] }, object).find(
    ({ value }) => value !== null,
  );
  return misfit && `${misfit.path}: must be ${words[misfit.wanted] ?? `a ${misfit.wanted}`}`;
}

const words: Readonly<Record<string, string>> = { string: "text", object: "an object" };
