/** Egress: which pods of this node get their Service's address as source, and why others do not. */
export { type EgressNode, type EgressPlan, type EgressService, planEgress } from "./egress-plan.ts";
export { EgressRoutes } from "./egress-routes.ts";
export {
  addressesField,
  publishedAddresses,
  addressesText,
  listedAddresses,
} from "./node-addresses.ts";
export { PodMacs } from "./pod-macs.ts";
export { blocksByAge, type PortClaim, PortClaims, type PortRequest } from "./port-claims.ts";
export { listedPods, type NodePod, nodePodOf } from "./service-pods.ts";
export { changedPods, hasChangedSource, staleFlows } from "./stale-flows.ts";
