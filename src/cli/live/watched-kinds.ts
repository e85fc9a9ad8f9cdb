/** The objects that a live view watches, and what it cannot show without each kind. */
import type { Kind } from "../../model/kube/index.ts";

export interface LiveKind {
  readonly kind: Kind;
  /** Completes "..., so". */
  readonly effect: string;
  readonly fieldSelector?: string;
}

const noConfig = "the configuration is not known";
const noOwners = "owners are taken from events";
const noEvents = "moves, dead nodes and lost sessions show late or not at all";

export const watchedKinds: readonly LiveKind[] = [
  { kind: "Service", effect: "no Services are shown" },
  { kind: "Node", effect: "no nodes and sessions are shown" },
  { kind: "EndpointSlice", effect: "endpoints are not checked" },
  { kind: "Pod", effect: "speakers are not checked" },
  { kind: "DaemonSet", effect: "only Services without a loadBalancerClass are shown" },
  { kind: "ConfigMap", effect: "the history has only the last hour" },
  { kind: "IPAddressPool", effect: noConfig },
  { kind: "L2Advertisement", effect: noConfig },
  { kind: "BGPAdvertisement", effect: noConfig },
  { kind: "BGPPeer", effect: noConfig },
  { kind: "BFDProfile", effect: noConfig },
  { kind: "Community", effect: noConfig },
  { kind: "ServiceL2Status", effect: noOwners },
  { kind: "ServiceBGPStatus", effect: noOwners },
  { kind: "Event", effect: noEvents, fieldSelector: "source=metallb-controller" },
  { kind: "Event", effect: noEvents, fieldSelector: "source=metallb-speaker" },
];
